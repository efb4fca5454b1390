/**
 * How long the group lease lasts where no setting says so: by what a loss costs. A group that can lose a voter heals by
 * itself and gets a long one, which outlasts the API server's outages; where the loss of one voter stops the lock, a
 * new group is wanted soon (docs/internals/group-lease.md#how-long).
 */
import type { MonotonicMs } from "../../base/types.ts";
import type { Configuration } from "../../raft/entry.ts";

/** Three voters or more. Kubernetes itself leaves the pods of an unreachable node alone for as long. */
const MAJORITY_MS = 300_000;
/** One voter with a standby: the API server is the third voice, as it is for client-go. */
const STANDBY_MS = 15_000;
/**
 * One pod or two, that vote. The lock outlasts an outage of the API server of a minute, and a new group is there within
 * two when all are lost at once. Of two voters, one goes on without waiting for it.
 */
const FEW_MS = 110_000;
/** A size counts once it has lasted for so long: a rolling update has a pod too many for a moment. */
const SETTLED_MS = 60_000;

/** A new group has one member. */
export const NEW_GROUP_MS = FEW_MS;
/** What a pod goes by that knows no group, nor an object that says how long to wait. */
export const UNKNOWN_GROUP_MS = MAJORITY_MS;

export class GroupLeaseDuration {
  readonly #fixedMs: number | null;
  #currentMs: number;
  #next: { readonly ms: number; readonly since: MonotonicMs } | null = null;

  /** @param fixedMs of the setting; null: by the size of the group */
  constructor(fixedMs: number | null, configuration: Configuration) {
    this.#fixedMs = fixedMs;
    this.#currentMs = durationOf(configuration);
  }

  /** To be asked regularly. */
  of(configuration: Configuration, now: MonotonicMs): number {
    if (this.#fixedMs !== null) return this.#fixedMs;
    const ms = durationOf(configuration);
    if (ms === this.#currentMs) this.#next = null;
    else if (this.#next?.ms !== ms) this.#next = { ms, since: now };
    else if (now - this.#next.since >= SETTLED_MS) {
      this.#currentMs = ms;
      this.#next = null;
    }
    return this.#currentMs;
  }
}

function durationOf({ voters, learners }: Configuration): number {
  if (voters.length >= 3) return MAJORITY_MS;
  return voters.length + learners.length === 2 && learners.length === 1 ? STANDBY_MS : FEW_MS;
}
