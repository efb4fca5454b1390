/**
 * The interface between the runner and the executors that inject faults. `heal` restores the pods to their previous
 * state. The proof of an effect should come from a counter, a status or a trace, not from having issued a command.
 */
import type { FaultKind } from "./kinds.ts";
import type { Pod } from "./pod.ts";
import type { PlannedFault } from "./schedule.ts";
import type { Testbed } from "./testbed.ts";
import { within } from "./wait.ts";

export interface FaultContext {
  readonly testbed: Testbed;
  readonly fault: PlannedFault;
  /** The target pod. For a group-wide fault, this is one of the targets. */
  readonly pod: Pod;
  /** All target pods of a group-wide fault. */
  readonly all: readonly Pod[];
}

export interface Injection {
  /** The affected pods. Defaults to the target pod. */
  readonly targets?: readonly Pod[];
  /** The pods that cannot operate during the fault. Defaults to none. */
  readonly impaired?: readonly Pod[];
  readonly blind?: boolean;
  /** Resolves with evidence that the fault had an effect, or with null if there is none. */
  heal(): Promise<string | null>;
}

/** Rejects if the fault cannot be injected at this moment, in which case it counts as missed. */
export type Executor = (context: FaultContext) => Promise<Injection>;
export type Executors = Partial<Record<FaultKind, Executor>>;

/** Forces handovers until `done` returns true. Each new tenure causes a disk write on every member. */
export async function provokeWrites(testbed: Testbed, timeoutMs: number, done: () => boolean): Promise<boolean> {
  let handOver = Promise.resolve(0);
  let next = 0;
  return within(timeoutMs, () => {
    if (done()) return true;
    const { holder } = testbed;
    if (performance.now() < next || holder === null) return false;
    next = performance.now() + testbed.options.leaseMs / 2;
    handOver = handOver.then(() => holder.resign());
    return false;
  });
}
