/**
 * Computes the result of a campaign: safety, liveness and resource violations, and statistics. A campaign also fails if
 * no write was accepted, or if a fault kind never had an effect (effects.ts).
 */
import { machineMs } from "../../demo/machine-clock.ts";
import type { ResourceMonitor } from "./resource-monitor.ts";
import { ineffectiveKinds } from "./effects.ts";
import { type Failover, failoversOf, gapsOf } from "./failovers.ts";
import type { FaultKind } from "./kinds.ts";
import { type Bounds, type Liveness, livenessOf } from "./liveness.ts";
import { faultsWithThreeVoters, violationsOfLock } from "./safety.ts";
import type { FaultRecord, Interval } from "./record.ts";
import type { Claim } from "../support/oracle.ts";
import type { Runner } from "./runner.ts";
import type { Testbed } from "./testbed.ts";
import { CLOCK_DRIFT } from "./workload-plan.ts";

export interface Verdict {
  /** Violations of mutual exclusion, token order, fencing or deadlines, and unexpected sidecar exits. */
  readonly safety: readonly string[];
  /** Resource bounds that were exceeded. Load can cause that, because it adds elections and pending requests. */
  readonly other: readonly string[];
  /** Failures that load can cause: a late holder, a fault kind without effect, a workload that was not exercised. */
  readonly timeouts: readonly string[];
  readonly claims: readonly Claim[];
  readonly faults: readonly FaultRecord[];
  readonly failovers: readonly Failover[];
  readonly liveness: Liveness;
  readonly gaps: readonly Interval[];
  readonly runInterval: Interval;
}

/** The lease of a named lock, in lease durations. The oracle does not import it from the code under test. */
const NAMED_LOCK_LEASES = 2.5;
/** The time to detect a dead connection and to reconnect after the maximum backoff. */
const RECONNECT_MS = 3_500;

/**
 * Replacing a crashed holder takes the expiry of the promises on the slowest clock, plus an election. A split vote, or
 * votes left over from an earlier fault, require a second election. The remainder is a margin for a busy machine.
 */
export function boundsOf(leaseMs: number): Bounds {
  return { faultMs: 3 * leaseMs + 1_000, healMs: 3 * leaseMs + RECONNECT_MS, settleMs: RECONNECT_MS };
}

/** Runs the safety checks. They run after every round, so that a campaign stops at the first violation. */
export function safetyOf(testbed: Testbed, runner: Runner): readonly string[] {
  const { violations, defaultLock, workload } = testbed;
  const faults = faultsWithThreeVoters(runner.records, testbed.pods.length);
  const named = [...(workload?.locks ?? [])].flatMap(([lock, history]) =>
    violationsOfLock(history, faults, (pod) => namedLockUsableMs(testbed, pod)).map(
      (violation) => `lock "${lock}": ${violation}`,
    ),
  );
  return [...violations, ...violationsOfLock(defaultLock, faults, (pod) => usableMs(testbed, pod)), ...named];
}

/** The longest time for which one response lets a pod act under the default lock, on the true clock. */
function usableMs({ options, pods }: Testbed, pod: string): number {
  const rate = pods.find(({ name }) => name === pod)?.rate ?? 1;
  return (options.leaseMs * (1 - CLOCK_DRIFT)) / (1 + CLOCK_DRIFT) / rate;
}

export function namedLockUsableMs(testbed: Testbed, pod: string): number {
  return NAMED_LOCK_LEASES * usableMs(testbed, pod);
}

export function verdictOf(
  testbed: Testbed,
  runner: Runner,
  monitor: ResourceMonitor,
  fromMs: number,
  unexercised: readonly string[],
): Verdict {
  const runInterval = { fromMs, toMs: machineMs() };
  const { claims, names, options } = testbed;
  const faults = [...runner.records, ...clockRates(testbed, runInterval)];
  const bounds = boundsOf(options.leaseMs);
  const liveness = livenessOf(names, faults, claims, runInterval, bounds, (interval) => monitor.stalledMs(interval));
  const late = liveness.late.map(
    ({ atMs, tookMs, boundMs, causes }) =>
      `no holder for ${Math.round(tookMs)} ms, bound ${Math.round(boundMs)} ms, ` +
      `at ${Math.round(atMs - testbed.startedMs)} ms: ${causes.join(", ")}`,
  );
  const idle = testbed.ledger.accepted === 0 ? ["no write was accepted, so the campaign verified nothing"] : [];
  return {
    safety: safetyOf(testbed, runner),
    other: monitor.violations(faults.length),
    timeouts: [
      ...testbed.timeouts,
      ...late,
      ...ineffectiveKinds(runner.records).map(neverHadEffect),
      ...idle,
      ...unexercised.map((gap) => `not exercised: ${gap}`),
    ],
    claims,
    faults,
    failovers: failoversOf(claims, faults, RECONNECT_MS),
    liveness,
    gaps: gapsOf(claims, runInterval),
    runInterval,
  };
}

/** Returns one fault record for each pod with a faked clock rate. The rate measured from its log is the proof. */
function clockRates(testbed: Testbed, runInterval: Interval): readonly FaultRecord[] {
  const edge = { fromMs: runInterval.fromMs, toMs: runInterval.fromMs };
  return testbed.pods
    .filter(({ rate }) => rate !== 1)
    .map(({ name, isRateProven, measuredRate }) => {
      const seen = `the log timestamps advance at ${measuredRate?.rate.toFixed(4)} times real time`;
      const proof = isRateProven ? seen : null;
      return {
        round: 0,
        kind: "clock-rate",
        targets: [name],
        impaired: [],
        blind: false,
        injected: edge,
        healed: null,
        proof,
      };
    });
}

export function neverHadEffect(kind: FaultKind): string {
  return `${kind} was injected but never had an effect`;
}
