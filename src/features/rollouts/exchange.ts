/**
 * Spreads the verdicts within one group. A member sends its list to the Raft leader until the leader's list includes
 * it. The leader sends its own list to all members, together with the pods of each revision and the current trial.
 */
import { MAX_REVISION_PODS } from "../../base/limits.ts";
import type { Member, MemberId, MonotonicMs, Now } from "../../base/types.ts";
import type { LeaseTiming } from "../../core/lease/timing.ts";
import type { Core } from "../../core/raft/core.ts";
import type { CoreView } from "../../core/raft/view.ts";
import type { Transport } from "../../ports/transport.ts";
import type { TrialStatus, VerdictsMessage } from "./api.ts";
import type { Revisions } from "./revisions.ts";
import { findRecord, mergeLists, type Presence } from "./rules/verdicts.ts";

/** The leader repeats an unchanged message, which replaces a lost one. */
const REPEAT_INTERVAL_MS = 10_000;

export interface VerdictExchangeOptions {
  readonly core: Core;
  readonly self: Member;
  readonly timing: LeaseTiming;
  readonly revisions: Revisions;
  readonly transport: Pick<Transport, "send">;
}

export class VerdictExchange {
  readonly #options: VerdictExchangeOptions;
  /** The last message to all members, or null unless this pod is the Raft leader. */
  #broadcast: { readonly message: VerdictsMessage; readonly text: string; readonly atMs: number } | null = null;
  /** The leadership in which this pod has had verdicts to spread, and since when. */
  #leading: { readonly electedAt: MonotonicMs | null; readonly sinceMs: number; isComplete: boolean } | null = null;
  #received: { readonly from: MemberId; readonly text: string; readonly hasView: boolean } | null = null;
  #sentAtMs = -Infinity;

  constructor(options: VerdictExchangeOptions) {
    this.#options = options;
  }

  onMessage(from: Member, { records, view }: VerdictsMessage, now: Now): void {
    const { core, revisions, transport } = this.#options;
    const isFromLeader = core.lockView(now).leader === from.id;
    revisions.merge(records, isFromLeader ? view : undefined);
    const text = JSON.stringify(mergeLists([], records));
    if (isFromLeader) this.#received = { from: from.id, text, hasView: view !== undefined };
    else if (this.#broadcast !== null && core.lockView(now).role === "leader")
      transport.send(from, this.#broadcast.message);
  }

  update(view: CoreView, trial: TrialStatus | null, now: Now): void {
    if (view.role === "leader") return this.#lead(view, trial, now.monotonicMs);
    const { core, revisions, timing, transport } = this.#options;
    const { records } = revisions;
    const leader = core.members.find(({ id }) => id === view.leader);
    const received = this.#received;
    this.#broadcast = null;
    const isKnown = received?.from === view.leader && received.hasView && received.text === JSON.stringify(records);
    if (leader === undefined || isKnown || now.monotonicMs - this.#sentAtMs < timing.heartbeatIntervalMs) return;
    this.#sentAtMs = now.monotonicMs;
    transport.send(leader, { kind: "verdicts", records });
  }

  #lead(view: CoreView, trial: TrialStatus | null, nowMs: number): void {
    const { revisions, transport } = this.#options;
    this.#received = null;
    const rollout = this.#isComplete(view, nowMs) ? { presence: this.#presence(view), trial } : undefined;
    revisions.merge([], rollout);
    const message: VerdictsMessage = {
      kind: "verdicts",
      records: revisions.records,
      ...(rollout && { view: rollout }),
    };
    const text = JSON.stringify(message);
    if (text === this.#broadcast?.text && nowMs - this.#broadcast.atMs < REPEAT_INTERVAL_MS) return;
    this.#broadcast = { message, text, atMs: nowMs };
    for (const { member } of view.peers) transport.send(member, message);
  }

  /** An incomplete view would make a new pod ready, so the members get one lease duration to report their revisions. */
  #isComplete({ leaderSeenAt, peers }: CoreView, nowMs: number): boolean {
    const { revisions, timing } = this.#options;
    if (this.#leading?.electedAt !== leaderSeenAt)
      this.#leading = { electedAt: leaderSeenAt, sinceMs: nowMs, isComplete: false };
    this.#leading.isComplete ||=
      nowMs - this.#leading.sinceMs >= timing.leaseDurationMs ||
      peers.every(({ revision }) => findRecord(revisions.records, revision) !== undefined);
    return this.#leading.isComplete;
  }

  #presence(view: CoreView): readonly Presence[] {
    const { revisions, self } = this.#options;
    const all = [{ member: self, revision: revisions.revision, leaving: view.leaving }, ...view.peers];
    return revisions.records.flatMap(({ revision, pod: judge }) => {
      const names = all.filter((pod) => pod.revision === revision && !pod.leaving).map(({ member }) => member.name);
      // The pod that reached the verdict is always listed, because its absence starts another trial.
      const ranked = new Set([...names.filter((name) => name === judge), ...names.toSorted()]);
      return ranked.size === 0 ? [] : { revision, pods: [...ranked].slice(0, MAX_REVISION_PODS).toSorted() };
    });
  }
}
