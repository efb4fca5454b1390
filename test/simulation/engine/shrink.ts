/**
 * Shrinks a failing configuration while it still violates the same rule.
 *
 * The search greedily removes the time after the failure, kinds of faults, lowered limits, nodes, and half of the fault
 * phase. Each change alters all subsequent random numbers, so it is tried with several seeds.
 */
import { LIMIT_RANGES, type LimitName } from "../configuration/limits.ts";
import { withNodes } from "../configuration/profiles.ts";
import { type Outcome, simulate } from "./simulate.ts";
import { FAULT_KINDS, type Swarm } from "../configuration/swarm.ts";
import { NO_WORKLOAD } from "../configuration/workload.ts";

type ShrinkStep = (swarm: Swarm) => Swarm | null;

/** Each step returns null if it cannot reduce the configuration further. */
const STEPS: readonly ShrinkStep[] = [
  ...FAULT_KINDS.map((fault): ShrinkStep => (swarm) => {
    if (swarm.every[fault] === undefined) return null;
    const { [fault]: _, ...every } = swarm.every;
    return { ...swarm, every };
  }),
  ...(Object.keys(LIMIT_RANGES) as LimitName[]).map((name): ShrinkStep => (swarm) => {
    if (swarm.limits[name] === undefined) return null;
    const { [name]: _, ...limits } = swarm.limits;
    return { ...swarm, limits };
  }),
  ...(["loss", "duplicate", "replay", "longDelay"] as const).map(
    (key): ShrinkStep =>
      (swarm) =>
        swarm.link[key] === 0 ? null : { ...swarm, link: { ...swarm.link, [key]: 0 } },
  ),
  ...(
    [
      "followUpFault",
      "crashInStep",
      "pauseInStep",
      "diskFault",
      "dnsFault",
      "apiFault",
      "lateTimerMs",
      "diskMs",
      "reconfigure",
      "history",
      "wallErrorMs",
      "residualDamage",
      "residualIneligible",
      "drainTimeoutMs",
      "bootstrapFault",
      "dueTimeFault",
      "processes",
      "lockClients",
      "shareClients",
      "maxLocks",
      "maxJobs",
      "tokenHeadroom",
      "tombstoneHeartbeats",
      "operatorEveryMs",
      "raiseEveryMs",
      "slowEpisodes",
      "failedResignation",
    ] as const
  ).map(
    (key): ShrinkStep =>
      (swarm) =>
        swarm[key] === 0 ? null : { ...swarm, [key]: 0 },
  ),
  ...(
    ["burstLocks", "hasNestedLocks", "hasStream", "permits", "partitions", "hotPod", "disturbsFaultPhase"] as const
  ).map(
    (key): ShrinkStep =>
      (swarm) =>
        swarm.workload[key] === NO_WORKLOAD[key]
          ? null
          : { ...swarm, workload: { ...swarm.workload, [key]: NO_WORKLOAD[key] } },
  ),
  (swarm) => (swarm.riskyMoments.length === 0 ? null : { ...swarm, riskyMoments: [] }),
  (swarm) => (swarm.templates.length <= 1 ? null : { ...swarm, templates: swarm.templates.slice(0, 1) }),
  (swarm) => (swarm.start === "formed" ? null : { ...swarm, start: "formed" }),
  (swarm) => (swarm.rates === "exact" ? null : { ...swarm, rates: "exact" }),
  (swarm) => (swarm.link.ordered ? null : { ...swarm, link: { ...swarm.link, ordered: true } }),
  (swarm) => (swarm.nodes.length === swarm.replicas ? null : { ...swarm, nodes: swarm.nodes.slice(0, swarm.replicas) }),
  (swarm) => (swarm.nodes.length <= 3 ? null : withNodes(swarm, 3)),
  (swarm) => (swarm.faultPhaseMs < 2 * swarm.unitMs ? null : { ...swarm, faultPhaseMs: swarm.faultPhaseMs / 2 }),
];

/**
 * @param seedsEach the number of seeds to try for each step
 * @param onProgress called with each smaller failure
 */
export function shrink(failed: Outcome, seedsEach: number, onProgress: (outcome: Outcome) => void): Outcome {
  const rule = failed.violation?.rule;
  const { swarm } = failed;
  const failedInFaultPhase = failed.simulatedMs < swarm.faultPhaseMs;
  const seed = failed.seed;
  let best = failedInFaultPhase
    ? simulate(seed, () => ({ ...swarm, faultPhaseMs: Math.ceil(failed.simulatedMs) + 1 }))
    : simulate(seed, () => swarm);
  if (best.violation?.rule !== rule || best.events > failed.events) best = failed;
  for (let again = true; again;) {
    again = false;
    for (const step of STEPS) {
      const smaller = step(best.swarm);
      const found = smaller === null ? null : firstFailure(rule, smaller, best.seed, seedsEach);
      // A simpler configuration that takes more events to fail is no easier to debug.
      if (found === null || found.events > failed.events) continue;
      best = found;
      again = true;
      onProgress(best);
    }
  }
  return best;
}

function firstFailure(rule: string | undefined, swarm: Swarm, seed: number, count: number): Outcome | null {
  for (let next = seed; next < seed + count; next += 1) {
    const outcome = simulate(next, () => swarm);
    if (outcome.violation?.rule === rule) return outcome;
  }
  return null;
}
