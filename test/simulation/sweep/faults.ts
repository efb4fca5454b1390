/** The faults that the sweep injects at a step. Each hits the pod that takes the step, except for `return`. */
import type { Pod } from "../black-box/pod.ts";
import type { Stage } from "./stage.ts";
import type { Step } from "./steps.ts";

export interface Fault {
  /** The replay continues for at least this long after the injection. */
  readonly durationMs: number;
  appliesTo(step: Step): boolean;
  inject(stage: Stage, pod: Pod): void;
}

const RESTART_MS = 200;
const BRIEF_MS = 3_000;
/** Outlasts the longest lease. */
const LONG_MS = 10_000;

const always = (): boolean => true;
const ifConnected = ({ isCutOff }: Step): boolean => !isCutOff;

function stall(durationMs: number): Fault {
  return { durationMs, appliesTo: always, inject: (stage, pod) => stage.stall(pod, durationMs) };
}

function partition(direction: "inbound" | "outbound" | "both", durationMs: number): Fault {
  return { durationMs, appliesTo: ifConnected, inject: (stage, pod) => stage.partition(pod, direction, durationMs) };
}

function leaseFault(fault: Pod["nextLeaseFault"], durationMs: number): Fault {
  return {
    durationMs,
    appliesTo: (step) => step.kind === "leaseWrite" && ifConnected(step),
    inject: (_, pod) => void (pod.nextLeaseFault = fault),
  };
}

export const FAULTS = {
  // These stretch the default lease a little, stretch it fully, and outlast it.
  "short-stall": stall(600),
  stall: stall(1_500),
  "long-stall": stall(BRIEF_MS),

  // The write in progress is lost at the step that begins it, and kept at the step that has synced it.
  crash: { durationMs: RESTART_MS, appliesTo: always, inject: (stage, pod) => stage.crash(pod, RESTART_MS) },
  eviction: { durationMs: BRIEF_MS, appliesTo: always, inject: (stage, pod) => stage.evict(pod) },

  // The API server stays reachable, except in an isolation, which lasts until all faults end.
  partition: partition("both", BRIEF_MS),
  "inbound-partition": partition("inbound", LONG_MS),
  "outbound-partition": partition("outbound", LONG_MS),
  isolation: { durationMs: BRIEF_MS, appliesTo: ifConnected, inject: (stage, pod) => stage.isolate(pod) },

  // The old holder is reconnected or thawed.
  return: { durationMs: BRIEF_MS, appliesTo: ifConnected, inject: (stage) => stage.bringBack() },

  "slow-sync": {
    durationMs: BRIEF_MS,
    appliesTo: ({ kind }) => kind === "diskWrite",
    inject: (_, pod) => void (pod.nextSyncDelayMs = BRIEF_MS),
  },

  // The write seems to fail, but takes effect, either at once or after its timeout.
  "lost-response": leaseFault("apiResponseLost", BRIEF_MS),
  "late-write": leaseFault("apiLate", LONG_MS),
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;
