/**
 * Tracks the holder of the default lock as observed by this node, for log events, metrics and `/history`.
 *
 * Invariant: each tenure is reported once.
 */
import type { FencingToken, LogIndex, MonotonicMs, Now } from "../base/types.ts";
import type { Tenure } from "../core/lease/register.ts";
import type { Core } from "../core/raft/core.ts";
import type { ChangeCause, PastTenure } from "../ports/application.ts";

/** Why the current tenure began. Null if this node has not learned the cause, as when it has just joined. */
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

  constructor(startedAt: MonotonicMs, maxHistory: number) {
    this.#maxHistory = maxHistory;
    this.#vacantSince = startedAt;
  }

  /** Returns whether the current tenure is observed for the first time. */
  update(current: Tenure | null, now: MonotonicMs, cause: ChangeCause | null = null): boolean {
    if (this.#current !== null && current === null) this.#vacantSince = now;
    this.#current = current;
    if (current === null) return false;

    const seen = this.#seen.get(current.claim);
    if (seen !== undefined) {
      seen.last = now;
      return false;
    }
    this.#seen.set(current.claim, { first: now, last: now, cause });
    for (const claim of this.#seen.keys()) if (this.#seen.size > this.#maxHistory) this.#seen.delete(claim);
    this.#last = current;
    return true;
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
}
