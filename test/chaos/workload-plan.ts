/** The named locks and the partitioned set that every pod's application contends for. */

export const NAMED_LOCKS = {
  /** Short holds, with two contenders in each pod. */
  queue: "queue",
  /** Holds that outlast a lease, so that they must be renewed across failovers. */
  long: "long",
  /** Has both waiters that wait indefinitely and waiters that time out or disconnect. */
  impatient: "impatient",
  /** Try-locks with a keep time, as a scheduled job uses them. */
  job: "job",
} as const;

export const SHARED_SET = "orders";

/** Two partitions for each pod and one more, so that the shares cannot all be equal. */
export function partitionNames(pods: number): readonly string[] {
  return Array.from({ length: 2 * pods + 1 }, (_, number) => `${SHARED_SET}/${number}`);
}

/** The smallest burst exceeds the 256 rows of one peer message, and the largest fills more than three messages. */
export const MIN_BURST_LOCKS = 300;
export const MAX_BURST_LOCKS = 900;

export function burstNames(size: number): readonly string[] {
  return Array.from({ length: size }, (_, number) => `burst/${number}`);
}

/** The outcome of a request, apart from the claims that it produced. */
export type Outcome = "released" | "lost" | "kept" | "try-refused" | "timed-out" | "disconnected" | "requested-back";

/** A run in which one of these never happened has not exercised the workload. The others depend on the faults. */
export const REQUIRED_OUTCOMES: readonly Outcome[] = ["released", "kept", "try-refused", "timed-out", "disconnected"];

/** The sidecar's default bound on the error of a clock's rate. */
export const CLOCK_DRIFT = 0.1;
