/**
 * Compares promises and waits with a reference model of rules L2 to L7 (docs/internals/lease.md) that sees only a
 * node's inputs and effects. A group of one is not covered, because it makes no promises to other nodes.
 */
import type { MemberId, Term } from "../../../src/base/types.ts";
import { majoritySize } from "../../../src/core/lease/majority.ts";
import type { Input } from "../../../src/core/raft/effect.ts";
import type { Handover, VoteReply } from "../../../src/core/raft/message.ts";
import { isMemberOf } from "../../../src/core/raft/entry.ts";
import { type Append, isAppend } from "./appends.ts";
import type { ObservedStep } from "./checks.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import { check, ROUNDING_MS } from "./violation.ts";

/** The election through which this node leads, or is trying to lead, a term. */
interface Campaign {
  readonly term: Term;
  readonly voters: readonly MemberId[];
  /** The promise expiry of each voter that granted its vote, on this node's CLOCK_MONOTONIC. */
  readonly promisedUntil: Map<MemberId, number>;
}

interface Model {
  /** The expiry of this node's own promise, on its CLOCK_MONOTONIC. */
  deadline: number;
  round: { readonly term: Term; readonly number: number } | null;
  campaign: Campaign | null;
}

export class PromiseChecks {
  readonly #models = new WeakMap<NodeProcess, Model>();

  /**
   * After a restart, the longest promise that the previous process may have made counts from now (L4). A node that
   * bootstraps a group without restarting knows its exact promise, which a pledge may extend (R3).
   */
  onCoreStart(sidecar: NodeProcess): void {
    const { largestPromiseMs } = sidecar.machine.disk.hardState;
    const before = largestPromiseMs > 0 ? this.#models.get(sidecar) : undefined;
    const isRestart = !sidecar.node.replicas.isInTransition;
    const deadline = before?.deadline ?? sidecar.clock.monotonic() + (isRestart ? largestPromiseMs : 0);
    const extended = before === undefined ? deadline : Math.max(deadline, sidecar.core?.promise.until ?? 0);
    this.#models.set(sidecar, { deadline: extended, round: null, campaign: null });
  }

  /** A node that was removed, or whose group has ended, carries no promise into a group that it bootstraps later. */
  onLeaveGroup(sidecar: NodeProcess): void {
    this.#models.delete(sidecar);
  }

  /** The expiry of the node's promise, on its CLOCK_MONOTONIC; null if the node is not in a group. */
  deadlineOf(sidecar: NodeProcess): number | null {
    return this.#models.get(sidecar)?.deadline ?? null;
  }

  onStep(sidecar: NodeProcess, step: ObservedStep): void {
    const model = this.#models.get(sidecar);
    if (model === undefined) return;
    const { position } = sidecar.machine;
    const { input, effects, before, view, now } = step;
    const self = sidecar.node.self?.id;
    if (self === undefined) return;
    if (view.term !== before?.term) this.#onNewTerm(model, self, step);
    else if (input.kind === "message" && input.message.kind === "handover") this.#onHandover(model, self, step);
    else this.#onVoteReply(model, step);
    for (const { to, message } of effects.send) {
      if (message.kind === "voteReply") this.#checkReply(position, model, message, now.monotonicMs);
      // The final message to a removed member reuses the last round number and opens no round.
      if (isAppend(message) && isMemberOf(view.configuration, to.id)) this.#onRound(model, message, now.monotonicMs);
      if (message.kind === "handover") this.#checkHandover(sidecar, model, message, view.commitIndex, now.monotonicMs);
      if (message.kind === "appendReply" && message.accepted) this.#onAccept(model, input, now.monotonicMs);
    }
    if (effects.events.some(({ kind }) => kind === "holding")) this.#checkWait(sidecar, model, step, "wait", "holds");
    const ownChange = effects.persist?.entries.some(({ kind, term }) => kind === "config" && term === view.term);
    if (ownChange === true && view.role === "leader") {
      this.#checkWait(sidecar, model, step, "change", "changes the members");
    }
  }

  /**
   * A new leader must wait until the earlier promises of a majority have expired (L5). Its claim may be appended and
   * even committed during the wait; only the moment from which an application may act matters.
   */
  #checkWait(
    sidecar: NodeProcess,
    { campaign }: Model,
    { view, now }: ObservedStep,
    rule: "wait" | "change",
    act: string,
  ): void {
    const subject = `n${sidecar.machine.position} ${act} in t${view.term}`;
    check(
      sidecar.mirror?.termAt(view.commitIndex) === view.term,
      rule,
      () => `${subject} before it has committed anything`,
    );
    check(campaign !== null && campaign.term === view.term, rule, () => `${subject} without a campaign`);
    check(
      isWaitOver(campaign, now.monotonicMs),
      rule,
      () => `${subject} at ${now.monotonicMs}; ${promisesOf(campaign)}`,
    );
  }

  /** Starts tracking a new term in which this node is or briefly was a candidate (L5). */
  #onNewTerm(model: Model, self: MemberId, { view }: ObservedStep): void {
    model.campaign = null;
    if (view.role !== "candidate" && view.role !== "leader") return;
    const voters = view.configuration.voters.map(({ id }) => id);
    model.campaign = { term: view.term, voters, promisedUntil: new Map([[self, model.deadline]]) };
  }

  /** After a handover no wait is needed, because the previous leader has already completed it (L7). */
  #onHandover(model: Model, self: MemberId, { view, now }: ObservedStep): void {
    if (view.role !== "leader") return;
    model.campaign = { term: view.term, voters: [self], promisedUntil: new Map([[self, now.monotonicMs]]) };
  }

  /** Records a granted vote, including one that arrives after the election is won. */
  #onVoteReply({ campaign }: Model, { input, now }: ObservedStep): void {
    if (campaign === null || input.kind !== "message" || input.message.kind !== "voteReply") return;
    const { term, granted, remainingMs } = input.message;
    if (!granted || term !== campaign.term || campaign.promisedUntil.has(input.from.id)) return;
    campaign.promisedUntil.set(input.from.id, now.monotonicMs + remainingMs);
  }

  /** A vote must report exactly the remaining promise (L5). Less is unsafe, and more causes a needless wait. */
  #checkReply(position: number, model: Model, { remainingMs }: VoteReply, nowMs: number): void {
    const expectedMs = Math.max(0, model.deadline - nowMs);
    check(
      Math.abs(remainingMs - expectedMs) <= ROUNDING_MS,
      "promise",
      () => `n${position} reports ${remainingMs} ms of its promise, it has ${expectedMs} ms left`,
    );
  }

  /**
   * The successor neither waits nor needs a commit before its first claim (L7), so the leader must have finished its
   * own wait and committed its whole log.
   */
  #checkHandover(
    { machine, mirror }: NodeProcess,
    model: Model,
    message: Handover,
    committed: number,
    nowMs: number,
  ): void {
    const { campaign } = model;
    const { term, lastIndex } = message;
    const subject = `n${machine.position} hands t${term} over`;
    const waited = campaign?.term === term && isWaitOver(campaign, nowMs);
    check(waited, "handover", () => `${subject} at ${nowMs}; ${promisesOf(campaign)}`);
    const all = mirror?.lastIndex === lastIndex && committed === lastIndex;
    check(
      all,
      "handover",
      () => `${subject} at ${lastIndex}, its log ends at ${mirror?.lastIndex}, ${committed} committed`,
    );
  }

  /** A leader makes a promise to itself when it opens a round (L3). */
  #onRound(model: Model, { term, round, leaseDurationMs }: Append, nowMs: number): void {
    if (model.round !== null && model.round.term === term && round <= model.round.number) return;
    model.round = { term, number: round };
    model.deadline = Math.max(model.deadline, nowMs + leaseDurationMs);
  }

  /** A follower makes a promise when it accepts an append (L2). */
  #onAccept(model: Model, input: Input, nowMs: number): void {
    if (input.kind !== "message" || !isAppend(input.message)) return;
    model.deadline = Math.max(model.deadline, nowMs + input.message.leaseDurationMs);
  }
}

/** Whether the promises of a majority to earlier leaders have expired (L5). */
function isWaitOver(campaign: Campaign | null, nowMs: number): boolean {
  if (campaign === null) return false;
  const { voters, promisedUntil } = campaign;
  const free = voters.filter((id) => (promisedUntil.get(id) ?? Infinity) <= nowMs + ROUNDING_MS);
  return free.length >= majoritySize(voters.length);
}

function promisesOf(campaign: Campaign | null): string {
  const known = [...(campaign?.promisedUntil.values() ?? [])].join(", ");
  return `its ${campaign?.voters.length} voters have promised until ${known}`;
}
