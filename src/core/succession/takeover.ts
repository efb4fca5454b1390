/**
 * Decides when a healthy leader hands over to a better pod: one with a higher priority, or one that can reach the API
 * server while the leader cannot (docs/guides/choosing-the-leader.md). Both rules are optional.
 *
 * A `TakeoverPolicy` lasts for one Raft leadership.
 */
import type { MemberId, Now } from "../../base/types.ts";
import { demandRank } from "../raft/succession.ts";
import type { CoreView, PeerView } from "../raft/view.ts";
import type { Backoff } from "./backoff.ts";
import type { Group } from "./successor.ts";

/** How often a pod that monitors its access to the API server reads the Lease. */
export const API_PROBE_INTERVAL_MS = 5_000;
/** A pod has lost its access after this long without a response, which tolerates one slow or failed probe. */
export const API_LOSS_TIMEOUT_MS = 2 * API_PROBE_INTERVAL_MS;
/**
 * Pods notice a general outage up to a probe interval apart, and one response from an overloaded API server counts as
 * access for the loss timeout. Neither may move the lock.
 */
const API_TAKEOVER_DELAY_MS = API_LOSS_TIMEOUT_MS + API_PROBE_INTERVAL_MS;

export type Preference = Pick<PeerView, "priority" | "hasApiAccess">;

/** An uninterrupted period in which one process of a member has been a better leader than this pod. */
export interface Challenge {
  readonly peer: PeerView;
  readonly cause: "priority" | "api_access";
  readonly sinceMs: number;
}

export class TakeoverPolicy {
  readonly #priorityDelayMs: number | null;
  readonly #backoff: Backoff;
  /** The members from before this leadership. One that outranks this pod has lost the lock or been passed over. */
  readonly #incumbents: ReadonlySet<MemberId>;
  readonly #initialPriority: number;
  #hasOwnPriorityChanged = false;
  /** The first priority that each member reported to this leader, or null once the member has changed it. */
  #priorities = new Map<MemberId, number | null>();
  #challenges = new Map<MemberId, Challenge>();

  constructor(priorityDelayMs: number | null, backoff: Backoff, { peers }: CoreView, self: Preference) {
    this.#priorityDelayMs = priorityDelayMs;
    this.#backoff = backoff;
    this.#incumbents = new Set(peers.map(({ member }) => member.id));
    this.#initialPriority = self.priority;
  }

  /** Samples the state of the members, and returns the takeover that is due, if any. */
  update(group: Group, view: CoreView, self: Preference, now: Now): Challenge | null {
    const nowMs = now.monotonicMs;
    const known = view.peers.filter(({ lastContactAt }) => lastContactAt !== null);
    this.#hasOwnPriorityChanged ||= self.priority !== this.#initialPriority;
    const isUnchanged = ({ member: { id }, priority }: PeerView): boolean =>
      !this.#priorities.has(id) || this.#priorities.get(id) === priority;
    this.#priorities = new Map(known.map((peer) => [peer.member.id, isUnchanged(peer) ? peer.priority : null]));
    const live = known.filter(({ isSilent }) => !isSilent);
    // A leader with less demand than another pod would yield to that pod at once.
    const demand = Math.max(demandRank(view), ...live.map(demandRank));
    const ready = live.filter((peer) => peer.eligible && peer.wantsLock && demandRank(peer) === demand);
    const challenges = ready.flatMap((peer) => this.#challengeOf(peer, self, nowMs) ?? []);
    this.#challenges = new Map(challenges.map((challenge) => [challenge.peer.member.id, challenge]));
    const due = challenges.filter((each) => nowMs - each.sinceMs >= this.#delayMs(each, view.isManual, nowMs));
    if (due.length === 0) return null;
    return group.ranking(now).flatMap(({ id }) => due.filter(({ peer }) => peer.member.id === id))[0] ?? null;
  }

  /** Restarts the pod's delay, so that an attempt that has failed is not repeated at once. */
  onAttempt(name: string | null): void {
    for (const [id, { peer }] of this.#challenges) if (peer.member.name === name) this.#challenges.delete(id);
  }

  #challengeOf(peer: PeerView, self: Preference, nowMs: number): Challenge | null {
    const cause = causeOf(self, peer);
    if (cause === null) return null;
    const previous = this.#challenges.get(peer.member.id);
    const isUninterrupted = previous?.cause === cause && previous.peer.bootId === peer.bootId;
    return { cause, peer, sinceMs: isUninterrupted ? previous.sinceMs : nowMs };
  }

  /** @param isManual An operator made this pod the leader. */
  #delayMs({ peer: { member }, cause }: Challenge, isManual: boolean, nowMs: number): number {
    if (cause === "api_access") return API_TAKEOVER_DELAY_MS;
    const delayMs = this.#priorityDelayMs;
    if (delayMs === null) return Infinity;
    if (this.#hasOwnPriorityChanged || this.#priorities.get(member.id) === null) return delayMs;
    const isNew = !this.#incumbents.has(member.id);
    return isManual && !isNew ? Infinity : this.#backoff.delayMs(delayMs, member.name, isNew, nowMs);
  }
}

function causeOf(self: Preference, peer: PeerView): Challenge["cause"] | null {
  if (peer.hasApiAccess === false) return null;
  if (self.hasApiAccess === false && peer.hasApiAccess === true) return "api_access";
  return peer.priority > self.priority ? "priority" : null;
}
