/**
 * One pod of a healthy group fails, while every other pod works under a mutex, a share and a job. No client library
 * may have to stop that work. docs/internals/named-locks.md states the settings and the known limits.
 */
import { DEFAULT_TIMING, scaledTiming } from "../configuration/scenario.ts";
import type { Counters } from "../configuration/swarm.ts";
import type { Machine } from "../engine/machine.ts";
import { FeatureWorld } from "../engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../engine/ports/memory-group-lease.ts";
import { Prng } from "../engine/prng.ts";
import { check } from "../invariants/violation.ts";
import { LibraryWork, pollingHolder, sessionHolder } from "../workloads/library-work.ts";

/** The simulator derives its redial backoff from this unit, which gives that of a real sidecar. */
const UNIT_MS = 8_000;
const SYNC_MS = 2;
/** By then, the entry that accompanies a handover or a rise of the lease is committed, and the grants are renewed. */
const FIRST_COMMIT_MS = 12;
/** Selects a random sequence that is independent of the world's. */
const TRIAL_STREAM = 2 ** 49;
/** In leases. The leader survives each stall only because of the one before, and the last stretches it fully. */
const STALLS = [0.4, 0.85];
/** The factor of a rollout from 2 s to 5 s. */
const LONGER_LEASE = 2.5;
const LONGEST_LEASE_MS = 15_000;

/** What has happened just before the failure. It concerns the *newcomer*, the pod that has joined last. */
const HISTORIES = ["nothing", "a handover", "a stretched handover", "a longer lease"] as const;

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
  /**
   * In a handover, the newcomer becomes the leader, and it has not seen the stalls of a stretched predecessor. With a
   * longer lease, it requests its first named lock.
   */
  readonly history: (typeof HISTORIES)[number];
  /** The time from the start of that event until the failure. */
  readonly delayMs: number;
  /** The role that the victim has after the event. */
  readonly victim: "leader" | "follower";
  readonly failure: keyof typeof FAILURES;
  /** How long after its failure the pod returns, or null if it stays down. */
  readonly returnMs: number | null;
}

/** The moments at which docs/internals/named-locks.md allows a failure to stop the work of healthy pods. */
export type KnownLimit =
  | "the leader fails while it raises its lease"
  | "a pair's leader fails while it hands over"
  | "a successor is cut off while it takes over"
  | "a pair's leader returns while its group is replaced"
  | "the leader wakes during the election";

export interface Result {
  /** The least time that remained until a library in a healthy pod would have stopped its work. Negative if one did. */
  readonly leastMarginMs: number;
  readonly knownLimit: KnownLimit | null;
}

/** Plays the seed's trial, and throws a `Violation` if work is stopped. Must be called outside of microtasks. */
export function checkHealthyHolders(seed: number, counters: Counters): void {
  const trial = drawTrial(seed);
  const { leastMarginMs, knownLimit } = playTrial(trial);
  const detail = (): string => `a healthy pod's work stops in ${JSON.stringify(trial)}`;
  check(leastMarginMs >= 0 || knownLimit !== null, "healthy holder", detail);
  counters.healthyHolderChecked += 1;
}

export function drawTrial(seed: number): Trial {
  const prng = new Prng(seed + TRIAL_STREAM);
  const pods = prng.pick([2, 2, 3, 3, 5]);
  const history = prng.pick(HISTORIES);
  const longestMs = history === "a longer lease" ? LONGEST_LEASE_MS / LONGER_LEASE : LONGEST_LEASE_MS;
  const leaseMs = pods === 2 ? prng.pick([2_000, 5_000]) : 100 * Math.round(prng.logUniform(2_000, longestMs) / 100);
  const victim = prng.happens(0.75) ? "leader" : "follower";
  const failure = prng.pick(Object.keys(FAILURES) as Trial["failure"][]);
  const returnMs = prng.happens(0.9) ? prng.between(0, 1.5 * leaseMs) : null;

  // The steps of a handover and of a rise of the lease take milliseconds, and the promises behind them last for leases.
  const delayMs = prng.happens(0.3) ? prng.logUniform(0.1, 50) : prng.between(0, 2 * leaseMs);
  return { seed, pods, leaseMs, apiMs: prng.between(0, 200), history, delayMs, victim, failure, returnMs };
}

/** Must be called outside of microtasks. */
export function playTrial(trial: Trial): Result {
  const { pods, leaseMs, history, returnMs } = trial;
  const world = settledGroup(trial);
  const { env } = world;
  const [founder, newcomer] = [world.machine(world.leader()), world.machine(pods - 1)];
  const [leader, follower] = hasHandover(trial) ? [newcomer, founder] : [founder, world.machine(world.follower())];
  const victim = trial.victim === "leader" ? leader : follower;
  const healthy = env.machines.filter((machine) => machine !== victim);

  const work: LibraryWork[] = [];
  const startWork = (machine: Machine): void => {
    const holders = [sessionHolder(`session-${machine.position}`), pollingHolder];
    work.push(...holders.map((holder) => new LibraryWork(machine, env, holder)));
  };
  const newWork = (prefix: string): readonly LibraryWork[] =>
    healthy.map((machine) => new LibraryWork(machine, env, sessionHolder(`${prefix}-${machine.position}`)));
  for (const machine of env.machines) if (history !== "a longer lease" || machine !== newcomer) startWork(machine);
  untilStarted(world, "the work starts", work);
  run(world, env.prng.between(0.5, 1) * leaseMs);

  if (hasHandover(trial)) world.after(0, () => founder.requests.resign(newcomer.name));
  else if (history === "a longer lease") startWork(newcomer);
  // These locks have no grant of the predecessor to fall back on (L13).
  if (hasHandover(trial) && trial.delayMs > FIRST_COMMIT_MS)
    world.after(FIRST_COMMIT_MS, () => work.push(...newWork("handover")));
  run(world, trial.delayMs);

  const { begin, end } = FAILURES[trial.failure];
  const knownLimit = watchKnownLimits(world, trial, victim);
  for (const each of work) if (each.machine === victim) each.cancel();
  world.after(0, () => begin(victim, world));
  if (returnMs !== null) world.after(returnMs, () => end(victim, world));
  const stretch = history === "nothing" || history === "a handover" ? 1 : (DEFAULT_TIMING.maxLeaseStretch ?? 1);
  run(world, (returnMs ?? 2 * leaseMs) + 3.5 * stretch * leaseMs);

  untilStarted(world, "new work starts after the failure", newWork("later"));
  const margins = work.filter(({ machine }) => machine !== victim).map(({ leastMarginMs }) => leastMarginMs);
  return { leastMarginMs: Math.min(...margins), knownLimit: knownLimit() };
}

function hasHandover({ history }: Trial): boolean {
  return history === "a handover" || history === "a stretched handover";
}

/** The limit that a failure meets if it precedes the first commit of the trial's event. */
function limitOfFirstCommit(trial: Trial): KnownLimit | null {
  const { pods, history, delayMs, victim, failure, returnMs } = trial;
  if (delayMs >= FIRST_COMMIT_MS || history === "nothing") return null;
  if (!hasHandover(trial)) return victim === "leader" ? "the leader fails while it raises its lease" : null;
  if (victim === "follower") return pods === 2 ? "a pair's leader fails while it hands over" : null;
  return failure === "loses its network" && returnMs !== null ? "a successor is cut off while it takes over" : null;
}

/** Call this just before the failure. The returned function names the limit that the trial has met, if any. */
function watchKnownLimits(world: FeatureWorld, trial: Trial, victim: Machine): () => KnownLimit | null {
  const { pods, failure, returnMs } = trial;
  const others = world.env.machines.filter((machine) => machine !== victim).flatMap(({ sidecar }) => sidecar ?? []);
  let limit = limitOfFirstCommit(trial);
  if (!victim.leads || returnMs === null) return () => limit;

  if (pods === 2) {
    const oldLeader = victim.sidecar;
    const groupId = oldLeader?.node.groupId;
    const isReplacing = (): boolean =>
      world.groupLease.object?.record?.groupId !== groupId || others.some(({ node }) => node.groupLease.isTicketInUse);
    world.onEvent = (position, { kind }) => {
      const isOldGroup = world.machine(position).sidecar === oldLeader && oldLeader?.node.groupId === groupId;
      if (kind === "renewed" && isOldGroup && isReplacing())
        limit = "a pair's leader returns while its group is replaced";
    };
  } else if (failure === "pauses") {
    world.after(returnMs, () => {
      if (others.some(({ lastView }) => lastView?.role === "preCandidate" || lastView?.role === "candidate"))
        limit = "the leader wakes during the election";
    });
  }
  return () => limit;
}

/** A group in which every pod votes and has a published ticket. */
function settledGroup({ seed, pods, leaseMs, apiMs, history }: Trial): FeatureWorld {
  const world = new FeatureWorld(pods, seed, () => ({ unitMs: UNIT_MS }));
  const timing = { ...DEFAULT_TIMING, leaseDurationMs: leaseMs, heartbeatIntervalMs: leaseMs / 5 };
  world.syncMs = () => SYNC_MS;
  const start = (position: number, leaseFactor = 1): void => {
    const machine = world.machine(position);
    world.prepare(position, { timing: scaledTiming(timing, leaseFactor) });
    machine.apiTiming = { requestMs: apiMs / 2, responseMs: apiMs / 2, timeoutMs: 20_000 };
    world.after(0, () => machine.start());
  };

  for (let position = 0; position < pods - 1; position += 1) start(position);
  until(world, "a pod leads", () => world.holders().length === 1);
  run(world, leaseMs);
  for (const leases of history === "a stretched handover" ? STALLS : []) {
    const leader = world.machine(world.leader());
    world.after(0, () => leader.pause());
    world.after(leases * leaseMs, () => leader.resume());
    run(world, 2 * leaseMs);
  }

  start(pods - 1, history === "a longer lease" ? LONGER_LEASE : 1);
  run(world, 2 * leaseMs);
  until(world, "every ticket is published", () => world.groupLease.object?.record?.tickets?.length === pods);
  return world;
}

function run({ env: { scheduler } }: FeatureWorld, durationMs: number): void {
  scheduler.runUntil(scheduler.nowMs + durationMs);
}

function untilStarted(world: FeatureWorld, description: string, work: readonly LibraryWork[]): void {
  until(world, description, () => work.every(({ hasStarted }) => hasStarted));
}

function until(world: FeatureWorld, description: string, isDone: () => boolean): void {
  const endMs = world.clock.nowMs + 120_000;
  while (!isDone()) {
    check(world.clock.nowMs < endMs, "liveness", () => `timed out in a healthy group, waiting until ${description}`);
    run(world, 250);
  }
}
