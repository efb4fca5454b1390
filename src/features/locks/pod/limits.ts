/** The limits of one pod's named locks. Only `maxLocks` is a user setting. Tests lower the others. */
import { MAX_RELEASES_PER_TURN } from "../../../base/limits.ts";
import { LOCK_LIMITS, type LockLimits } from "../protocol/limits.ts";

export interface PodLockLimits extends LockLimits {
  /** Pairs of a client and a lock or share that one pod tracks. Default: twice `maxLocks`. */
  readonly maxLockRequests: number;
  /** Expired holds that are released in one turn of the event loop. Default: MAX_RELEASES_PER_TURN. */
  readonly maxReleasesPerTurn: number;
}

export function podLockLimits(limits: Partial<PodLockLimits>): PodLockLimits {
  const maxLockRequests = 2 * (limits.maxLocks ?? LOCK_LIMITS.maxLocks);
  return { ...LOCK_LIMITS, maxLockRequests, maxReleasesPerTurn: MAX_RELEASES_PER_TURN, ...limits };
}
