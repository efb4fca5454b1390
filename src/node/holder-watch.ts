/**
 * Tracks the holder of the default lock as observed by this node, for log events, metrics and `/history`.
 *
 * Invariants: each tenure is reported once, and the total time without a holder never decreases.
 */
import type { FencingToken, LogIndex, MonotonicMs, Now } from "../base/types.ts";
import type { Tenure } from "../core/lease/register.ts";
import type { Core } from "../core/raft/core.ts";
import type { ChangeCause, PastTenure } from "../ports/application.ts";
import type { NodeEvent } from "../ports/observer.ts";

export type TenureSeen = Omit<Extract<NodeEvent, { readonly kind: "tenureSeen" }>, "kind">;

/** Why the current tenure began. Null if this node has just joined, or an older version took part in the handover. */
export function causeOfChange(core: Core, current: Tenure, now: Now): ChangeCause | null {
  const previous = core.view(now).history.find(({ claim }) => claim < current.claim);
  if (previous === undefined) return core.handoverCause ?? "bootstrap";
  if (!core.wasReleased(previous.claim)) return "failover";
  return core.handoverCause ?? (previous.term === current.term ? null : "election");
}

export class HolderWatch {
  readonly #maxHistory: number;
  #current: Tenure | null = null;
  #last: Tenure | null = null;
  #vacantSince: MonotonicMs;
  /** Keyed by the log index of the claim, oldest first. */
  readonly #seen = new Map<
    LogIndex,
    { readonly first: MonotonicMs; last: MonotonicMs; readonly cause: ChangeCause | null }
  >();
  /** The tokens that this node has lost involuntarily, newest first. */
  #lapsed: readonly FencingToken[] = [];
  #leaderlessMs = 0;

  constructor(startedAt: MonotonicMs, maxHistory: number) {
    this.#maxHistory = maxHistory;
    this.#vacantSince = startedAt;
  }

  /**
   * Returns the current tenure the first time that it is observed, and otherwise null.
   *
   * @param released Whether the previously observed tenure ended with a release, which makes this change a handover.
   */
  update(
    current: Tenure | null,
    released: boolean,
    now: MonotonicMs,
    cause: ChangeCause | null = null,
  ): TenureSeen | null {
    const previous = this.#current;
    this.#current = current;
    if (previous !== null && current === null) this.#vacantSince = now;
    if (current === null) return null;

    const gapMs = previous === null ? now - this.#vacantSince : 0;
    if (previous === null) {
      this.#leaderlessMs += gapMs;
      this.#vacantSince = now;
    }

    const seen = this.#seen.get(current.claim);
    if (seen !== undefined) {
      seen.last = now;
      return null;
    }
    this.#seen.set(current.claim, { first: now, last: now, cause });
    for (const claim of this.#seen.keys()) if (this.#seen.size > this.#maxHistory) this.#seen.delete(claim);

    const first = this.#last === null;
    this.#last = current;
    const leaderlessMs = first ? null : gapMs;
    return { holder: current.holder.name, token: current.token, leaderlessMs, handover: released, cause };
  }

  /** The most recently observed tenure, which may have ended. */
  get last(): Tenure | null {
    return this.#last;
  }

  seenAgo(claim: LogIndex, now: MonotonicMs): Pick<PastTenure, "firstSeenMs" | "lastSeenMs"> {
    const seen = this.#seen.get(claim);
    if (seen === undefined) return { firstSeenMs: null, lastSeenMs: null };
    return { firstSeenMs: Math.round(now - seen.first), lastSeenMs: Math.round(now - seen.last) };
  }

  causeOf(claim: LogIndex): ChangeCause | null {
    return this.#seen.get(claim)?.cause ?? null;
  }

  recordLapse(token: FencingToken): void {
    this.#lapsed = [token, ...this.#lapsed].slice(0, this.#maxHistory);
  }

  hasLapsed(token: FencingToken): boolean {
    return this.#lapsed.includes(token);
  }

  /** How long the lock has been without a known holder, or 0 while there is one. */
  vacantMs(now: MonotonicMs): number {
    return this.#current === null ? now - this.#vacantSince : 0;
  }

  /** The total time without a known holder up to `now`. */
  leaderlessMs(now: MonotonicMs): number {
    return this.#leaderlessMs + this.vacantMs(now);
  }
}
