/**
 * Decides when a healthy leader hands over to a better pod: one with a higher priority, or one that can reach the API
 * server while the leader cannot (docs/guides/choosing-the-leader.md). Both rules are optional.
 *
 * A `TakeoverPolicy` lasts for one Raft leadership. It only selects the target of a regular transfer, so a wrong
 * decision costs a change of leader but never mutual exclusion.
 */
import type { Member, MemberId } from "../../base/types.ts";
import type { PastTenure } from "../../ports/application.ts";
import { bySuccession, type Candidacy, demandRank } from "../../raft/succession.ts";
import type { PeerView } from "../../raft/view.ts";

/** How often a pod that monitors its access to the API server reads the Lease. */
export const API_PROBE_INTERVAL_MS = 5_000;
/** A pod has lost its access after this long without a response, which tolerates one slow or failed probe. */
export const API_LOSS_TIMEOUT_MS = 2 * API_PROBE_INTERVAL_MS;
/**
 * Pods notice a general outage up to a probe interval apart, and one response from an overloaded API server counts as
 * access for the loss timeout. Neither may move the lock.
 */
const API_TAKEOVER_DELAY_MS = API_LOSS_TIMEOUT_MS + API_PROBE_INTERVAL_MS;
/** The largest factor by which the delay of a priority takeover grows while leadership keeps moving. */
const MAX_BACKOFF = 32;
/** How long a change of leader counts, in delays. Long enough for the changes that sustain the largest backoff. */
const BACKOFF_WINDOW_DELAYS = 16 * MAX_BACKOFF;

export interface Takeover {
  readonly target: Member;
  readonly cause: "priority" | "api_access";
}

export interface TakeoverInput {
  readonly self: Omit<Candidacy, "joinOrder">;
  readonly peers: readonly PeerView[];
  /** A member that has not replied for this long is not ready. */
  readonly contactTimeoutMs: number;
  /** Newest first. */
  readonly history: () => readonly PastTenure[];
  readonly nowMs: number;
}

/** An uninterrupted period in which one process of a member has been a better leader than this pod. */
interface Challenge extends Takeover {
  readonly peer: PeerView;
  readonly sinceMs: number;
}

export class TakeoverPolicy {
  readonly #priorityDelayMs: number | null;
  readonly #isManual: boolean;
  readonly #initialPriority: number;
  /**
   * The members whose priority has not changed during this leadership; null until the first reply. If one of them
   * outranks this pod, it has just lost the lock or been passed over, so it does not get the lock back right away.
   */
  readonly #passedOver: Map<MemberId, number | null>;
  #challenges = new Map<MemberId, Challenge>();

  /** @param isManual An operator made this pod the leader. */
  constructor(priorityDelayMs: number | null, isManual: boolean, { self, peers }: TakeoverInput) {
    this.#priorityDelayMs = priorityDelayMs;
    this.#isManual = isManual;
    this.#initialPriority = self.priority;
    this.#passedOver = new Map(peers.map(({ member }) => [member.id, null]));
  }

  /** Samples the state of the members, and returns the takeover that is due, if any. */
  update(input: TakeoverInput): Takeover | null {
    const { self, peers, contactTimeoutMs, nowMs } = input;
    this.#trackPriorities(input);
    const live = peers.filter(({ lastContactAt }) => nowMs - (lastContactAt ?? -Infinity) < contactTimeoutMs);
    // A leader with less demand than another pod would yield to that pod at once; see idle-handover.ts.
    const demand = Math.max(demandRank(self), ...live.map(demandRank));
    const ready = live.filter((peer) => peer.eligible && peer.wantsLock && demandRank(peer) === demand);
    const challenges = ready.flatMap((peer) => this.#challengeOf(peer, input) ?? []);
    this.#challenges = new Map(challenges.map((challenge) => [challenge.target.id, challenge]));
    const due = challenges.filter((challenge) => nowMs - challenge.sinceMs >= this.#delayMs(challenge, input));
    return due.toSorted((a, b) => bySuccession(a.peer, b.peer))[0] ?? null;
  }

  /** Restarts the member's delay, so that an attempt that has failed is not repeated at once. */
  onAttempt({ id }: Member): void {
    this.#challenges.delete(id);
  }

  #trackPriorities({ self, peers }: TakeoverInput): void {
    if (self.priority !== this.#initialPriority) this.#passedOver.clear();
    for (const { member, priority, lastContactAt } of peers) {
      const previous = this.#passedOver.get(member.id);
      if (previous === undefined || lastContactAt === null) continue;
      if (previous === null) this.#passedOver.set(member.id, priority);
      else if (previous !== priority) this.#passedOver.delete(member.id);
    }
  }

  #challengeOf(peer: PeerView, { self, nowMs }: TakeoverInput): Challenge | null {
    const cause = causeOf(self, peer);
    if (cause === null) return null;
    const previous = this.#challenges.get(peer.member.id);
    const isUninterrupted = previous?.cause === cause && previous.peer.bootId === peer.bootId;
    return { target: peer.member, cause, peer, sinceMs: isUninterrupted ? previous.sinceMs : nowMs };
  }

  #delayMs({ target, cause }: Challenge, { history }: TakeoverInput): number {
    if (cause === "api_access") return API_TAKEOVER_DELAY_MS;
    const delayMs = this.#priorityDelayMs;
    if (delayMs === null) return Infinity;
    if (!this.#passedOver.has(target.id)) return delayMs;
    return this.#isManual ? Infinity : delayMs * backoffOf(history(), BACKOFF_WINDOW_DELAYS * delayMs);
  }
}

function causeOf(self: TakeoverInput["self"], peer: PeerView): Takeover["cause"] | null {
  if (peer.hasApiAccess === false) return null;
  if (self.hasApiAccess === false && peer.hasApiAccess === true) return "api_access";
  return peer.priority > self.priority ? "priority" : null;
}

/**
 * Doubles with every two recent changes of leader, such as a takeover and the crash that follows it. The count comes
 * from the replicated history, because each of those changes puts the decision into another pod.
 */
function backoffOf(history: readonly PastTenure[], windowMs: number): number {
  const changes = history.filter(
    ({ id, firstSeenMs }, at) => (firstSeenMs ?? Infinity) < windowMs && id !== (history[at + 1]?.id ?? id),
  );
  return Math.min(2 ** Math.floor(changes.length / 2), MAX_BACKOFF);
}
