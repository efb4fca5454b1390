/**
 * Chooses the duration of the group lease when none is configured (docs/internals/group-lease.md#default-duration).
 *
 * A group that survives the loss of a voter gets a long lease, which outlasts API server outages. A group that does not
 * gets a short one, so that it is replaced sooner.
 */
import type { MonotonicMs } from "../../base/types.ts";
import type { Configuration } from "../../core/raft/entry.ts";

/** Three or more voters. Kubernetes waits equally long before it evicts the pods of an unreachable node. */
const LARGE_GROUP_MS = 300_000;
/** One voter and one learner. Failover depends on the Lease alone, as with client-go's leader election. */
const VOTER_AND_LEARNER_MS = 15_000;
/**
 * One or two voters. The lock survives an API server outage of one minute, and a new group forms within two minutes if
 * all pods are lost. A surviving voter uses its recovery ticket instead of waiting for this duration.
 */
const SMALL_GROUP_MS = 110_000;
/** A new group size takes effect after this long, because a rolling update changes the size briefly. */
const STABILIZATION_MS = 60_000;

/** A new group has one member. */
export const NEW_GROUP_MS = SMALL_GROUP_MS;
/** Used by a pod that is in no group and has seen no Lease with a duration. */
export const UNKNOWN_GROUP_MS = LARGE_GROUP_MS;

export class GroupLeaseDuration {
  readonly #fixedMs: number | null;
  #currentMs: number;
  #pending: { readonly ms: number; readonly since: MonotonicMs } | null = null;

  /** @param fixedMs The configured duration, or null to choose one by the size of the group. */
  constructor(fixedMs: number | null, configuration: Configuration) {
    this.#fixedMs = fixedMs;
    // A pod that joins one voter is a learner for a moment, which is not yet a stable size.
    this.#currentMs = Math.max(SMALL_GROUP_MS, durationOf(configuration, false));
  }

  /** Call this whenever the members may have changed. */
  update(configuration: Configuration, now: MonotonicMs, hasLocksOnly: boolean): void {
    const ms = durationOf(configuration, hasLocksOnly);
    if (ms !== this.#pending?.ms) {
      this.#currentMs = this.msAt(now);
      this.#pending = { ms, since: now };
    }
  }

  msAt(now: MonotonicMs): number {
    const pending = this.#pending;
    return (
      this.#fixedMs ?? (pending !== null && now - pending.since >= STABILIZATION_MS ? pending.ms : this.#currentMs)
    );
  }
}

function durationOf({ voters, learners }: Configuration, hasLocksOnly: boolean): number {
  if (voters.length >= 3) return LARGE_GROUP_MS;
  // A locks-only pod is no standby, so its arrival must not shorten the API server outage that the leader survives.
  if (hasLocksOnly) return SMALL_GROUP_MS;
  return voters.length + learners.length === 2 && learners.length === 1 ? VOTER_AND_LEARNER_MS : SMALL_GROUP_MS;
}
