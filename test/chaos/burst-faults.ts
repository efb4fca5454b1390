/**
 * Bursts: the application of one pod requests hundreds of named locks at once, more than fit into one peer message. All
 * bursts use the same names, so the oracle compares their holders and tokens across bursts and pods.
 */
import { machineMs } from "../../demo/machine-clock.ts";
import type { Executors, FaultContext, Injection } from "./executor.ts";
import type { Pod } from "./pod.ts";
import { within } from "./wait.ts";
import { MAX_BURST_LOCKS, MIN_BURST_LOCKS } from "./workload-plan.ts";

/** Covers the slowest fault that can overlap with a burst: an invalid certificate isolates a pod for up to 30 s. */
const TIMEOUT_MS = 60_000;

function burstIn(pod: Pod, { testbed, fault }: FaultContext): Promise<Injection> {
  const { workload } = testbed;
  if (workload === null) throw new Error("named locks are disabled");
  const size = Math.round(MIN_BURST_LOCKS + fault.detail * (MAX_BURST_LOCKS - MIN_BURST_LOCKS));
  const startedMs = machineMs();
  const hasEnded = pod.burst(size, fault.forMs);
  const heal = async (): Promise<string | null> => {
    await within(TIMEOUT_MS, () => hasEnded() || testbed.hasFailed);
    const held = workload.burstLocksHeld(pod.name, startedMs);
    const result = `${held} of ${size} locks were acquired`;
    if (!hasEnded() && !testbed.hasFailed) {
      testbed.timeouts.push(`a burst in ${pod.name} has not ended after ${TIMEOUT_MS} ms: ${result}`);
    }
    return held < MIN_BURST_LOCKS ? null : result;
  };
  return Promise.resolve({ targets: [pod], heal });
}

function burstInLeader(context: FaultContext): Promise<Injection> {
  const { holder } = context.testbed;
  if (holder === null) throw new Error("there is no holder");
  return burstIn(holder, context);
}

export const BURST_FAULTS: Executors = {
  burst: (context) => burstIn(context.pod, context),
  "burst-leader": burstInLeader,
};
