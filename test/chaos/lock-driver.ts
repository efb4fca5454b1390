/** The workload's interface to its sidecar. All times are in ms on the machine's real CLOCK_MONOTONIC. */

/** One acquisition of a named lock or of a partition. */
export interface Grant {
  readonly lock: string;
  readonly token: number;
  /** Distinguishes the contenders within one pod. */
  readonly client: string;
  status(): Promise<GrantStatus>;
}

export interface GrantStatus {
  /** The application may act until then. */
  readonly untilMs: number;
  /** The sidecar has requested the lock back, to rebalance a share or to drain. */
  readonly wanted: boolean;
}

/** The driver releases the lock when this resolves, and never before. */
export type Work = (grant: Grant) => Promise<void>;

export interface GiveUp {
  readonly afterMs: number;
  /** "timed-out": the waiter stops polling. "disconnected": it closes its connection during a request. */
  readonly outcome: "timed-out" | "disconnected";
}

/** "unknown": the group could not determine the holder in time. */
export type TryResult = "acquired" | "refused" | "unknown";

export interface LockDriver {
  /** Waits in the queue and runs `work` once. Resolves with null, or with the way in which the waiter gave up. */
  acquire(lock: string, work: Work, giveUp?: GiveUp): Promise<GiveUp["outcome"] | null>;
  /** Runs `work` if the lock is free. The lock stays reserved until `keepMs` after the start of this call. */
  tryAcquire(lock: string, keepMs: number, work: Work): Promise<TryResult>;
  /** Runs `work` for each partition that this process is granted. It never resolves. */
  share(set: string, partitions: number, work: Work): Promise<void>;
}
