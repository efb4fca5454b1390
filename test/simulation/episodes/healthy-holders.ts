/**
 * One pod of a healthy group fails, while every other pod works under a mutex, a share and a job. No client library
 * may have to stop that work. docs/internals/failures.md states for which settings this holds.
 */
import { present } from "../../../src/base/assert.ts";
import { namedLockTtlMs, usableLeaseMs } from "../../../src/core/lease/timing.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import type { Counters } from "../configuration/swarm.ts";
import { featuresOf } from "../engine/features.ts";
import type { Machine } from "../engine/machine.ts";
import { FeatureWorld } from "../engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../engine/ports/memory-group-lease.ts";
import { Prng } from "../engine/prng.ts";
import { check } from "../invariants/violation.ts";
import { JobClient } from "../workloads/job-client.ts";
import { SCHEDULE_START_MS } from "../workloads/job-schedule.ts";

const SHARE_SIZE = 2;
/** The libraries stop the work when this part of a lock's usable lease is left. */
const STOP_FRACTION = 1 / 4;
/** The simulator derives its redial backoff from this unit, which gives that of a real sidecar. */
const UNIT_MS = 8_000;
const SYNC_MS = 2;
const HOUR_MS = 3_600_000;
/** Selects a random sequence that is independent of the world's. */
const TRIAL_STREAM = 2 ** 49;

interface Failure {
  readonly begin: (machine: Machine, world: FeatureWorld) => void;
  readonly end: (machine: Machine, world: FeatureWorld) => void;
}

const FAILURES = {
  crashes: { begin: (machine) => machine.crash(), end: (machine) => machine.start() },
  "loses its disk": { begin: (machine) => machine.deletePod(), end: (machine) => machine.start() },
  pauses: { begin: (machine) => machine.pause(), end: (machine) => machine.resume() },
  // If only the link between two voters fails, neither has failed, and the leader continues.
  "loses its network": {
    begin: (machine, world) => {
      world.isolate(machine.position);
      machine.apiTiming = UNREACHABLE;
    },
    end: (machine, world) => {
      world.heal();
      machine.apiTiming = IMMEDIATE;
    },
  },
} as const satisfies Record<string, Failure>;

export interface Trial {
  readonly seed: number;
  readonly pods: number;
  readonly leaseMs: number;
  /** The duration of a request to the API server. */
  readonly apiMs: number;
  readonly victim: "leader" | "follower";
  readonly failure: keyof typeof FAILURES;
  /** How long after its failure the pod returns, or null if it stays down. */
  readonly returnMs: number | null;
}

/** Plays the seed's trial, and throws a `Violation` if work is stopped. Must be called outside of microtasks. */
export function checkHealthyHolders(seed: number, counters: Counters): void {
  const trial = drawTrial(seed);
  check(leastMarginMs(trial) >= 0, "healthy holder", () => `a healthy pod's work stops in ${JSON.stringify(trial)}`);
  counters.healthyHolderChecked += 1;
}

export function drawTrial(seed: number): Trial {
  const prng = new Prng(seed + TRIAL_STREAM);
  const pods = prng.pick([2, 2, 3, 3, 5]);
  const leaseMs = pods === 2 ? prng.pick([2_000, 5_000]) : 100 * Math.round(prng.logUniform(20, 150));
  const victim = prng.happens(0.75) ? "leader" : "follower";
  const failure = prng.pick(Object.keys(FAILURES) as Trial["failure"][]);

  // A leader that kept running stretches its lease when it returns. That prolongs the failover beyond a grant if it
  // returns during a pair's bootstrap write, or wakes from a pause between the PreVote and the vote of a larger group.
  const mayProlongFailover = failure === "pauses" || (failure === "loses its network" && pods === 2);
  const mayReturn = victim === "follower" || !mayProlongFailover;
  const returnMs = mayReturn && prng.happens(0.9) ? prng.between(0, 1.5 * leaseMs) : null;
  return { seed, pods, leaseMs, apiMs: prng.between(0, 200), victim, failure, returnMs };
}

/**
 * Returns the least time that remained until a library in a healthy pod would have stopped its work, which is negative
 * if one did. Must be called outside of microtasks.
 */
export function leastMarginMs(trial: Trial): number {
  const { leaseMs, returnMs } = trial;
  const world = settledGroup(trial);
  const { machines, prng } = world.env;
  const victim = world.machine(trial.victim === "leader" ? world.leader() : world.follower());
  const margins = machines.filter((machine) => machine !== victim).map((machine) => startWork(world, machine, leaseMs));

  const { begin, end } = FAILURES[trial.failure];
  run(world, prng.between(0.5, 1) * leaseMs);
  world.after(0, () => begin(victim, world));
  if (returnMs !== null) world.after(returnMs, () => end(victim, world));
  run(world, (returnMs ?? 2 * leaseMs) + 3.5 * leaseMs);
  return Math.min(...margins.map((marginMs) => marginMs()));
}

/** A group in which every pod votes and has a published ticket. */
function settledGroup({ seed, pods, leaseMs, apiMs }: Trial): FeatureWorld {
  const world = new FeatureWorld(pods, seed, () => ({ unitMs: UNIT_MS }));
  const timing = { ...DEFAULT_TIMING, leaseDurationMs: leaseMs, heartbeatIntervalMs: leaseMs / 5 };
  world.syncMs = () => SYNC_MS;
  for (const machine of world.env.machines) {
    world.prepare(machine.position, { timing });
    machine.apiTiming = { requestMs: apiMs / 2, responseMs: apiMs / 2, timeoutMs: 20_000 };
    world.after(0, () => machine.start());
  }

  run(world, 3 * leaseMs);
  until(world, "every ticket is published", () => world.groupLease.object?.record?.tickets?.length === pods);
  return world;
}

/** Acquires the pod's locks and keeps renewing them. The returned function gives the least margin so far. */
function startWork(world: FeatureWorld, machine: Machine, leaseMs: number): () => number {
  const { sidecar, position } = machine;
  const { locks } = featuresOf(present(sidecar, "the pod is running").node);
  const client = "worker";
  const request = (): readonly { token: number | null; remainingMs: number }[] => {
    const mutex = locks.requestLock({ name: `own-${position}`, client, wants: "lock" }).response;
    const share = locks.requestShare({ wants: "share", set: `set-${position}`, size: SHARE_SIZE, more: true, client });
    const { locks: partitions, remainingMs } = share.response;
    return [mutex, ...partitions.map(({ token }) => ({ token, remainingMs }))].filter(({ token }) => token !== null);
  };

  const dueAt = SCHEDULE_START_MS;
  const job = { lock: `job-${position}`, dueAt, calledAt: dueAt, keepMs: 0, workMs: HOUR_MS, timeoutMs: HOUR_MS };
  let hasStarted = false;
  world.after(0, () => new JobClient(machine, world.env).call({ ...job, onStart: () => (hasStarted = true) }));
  until(world, "the job starts", () => hasStarted);

  const stopTimeMs = STOP_FRACTION * usableLeaseMs(namedLockTtlMs(leaseMs), DEFAULT_TIMING.clockDrift);
  let tokens: readonly (number | null)[] = [];
  let stopAtMs = Infinity;
  let marginMs = Infinity;
  const renew = (): void => {
    const holds = request();
    if (tokens.length === 0 && holds.length === 1 + SHARE_SIZE) tokens = holds.map(({ token }) => token);
    if (tokens.length > 0) {
      const isJobRunning = locks.list().held.some(({ name }) => name === job.lock);
      const isKept = isJobRunning && tokens.every((token, nth) => holds[nth]?.token === token);
      marginMs = Math.min(marginMs, isKept ? stopAtMs - world.clock.nowMs : -Infinity);
      stopAtMs = world.clock.nowMs + Math.min(...holds.map(({ remainingMs }) => remainingMs)) - stopTimeMs;
    }
    world.after(Math.min(250, leaseMs / 20), renew);
  };

  world.after(0, renew);
  until(world, "the locks are granted", () => tokens.length > 0);
  return () => marginMs;
}

function run({ env: { scheduler } }: FeatureWorld, durationMs: number): void {
  scheduler.runUntil(scheduler.nowMs + durationMs);
}

function until(world: FeatureWorld, description: string, isDone: () => boolean): void {
  const endMs = world.clock.nowMs + 120_000;
  while (!isDone()) {
    check(world.clock.nowMs < endMs, "liveness", () => `timed out in a healthy group, waiting until ${description}`);
    run(world, 250);
  }
}
