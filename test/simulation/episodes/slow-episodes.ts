/**
 * Measures the time without a leader while the disks, the API server or the nodes are slow. The bounds apply to
 * the default settings, and docs/reference/failures.md gives the highest for each condition.
 */
import { present } from "../../../src/base/assert.ts";
import { isVoter } from "../faults/disturbances.ts";
import type { Environment } from "../engine/environment.ts";
import { checkRecovery, describeNodes, ticketOwners, waitUntil } from "../invariants/liveness.ts";
import type { Machine } from "../engine/machine.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import { slowDownApi, slowDownDisks, starve, type Undo } from "../faults/slow-faults.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";

const STEP_MS = 50;
/** Stalls reach their full length after this time. A sudden one can end a lease that is not yet stretched. */
const ONSET_MS = 10_000;
/** A handover takes a few milliseconds, which the measurement can round up to a step. */
const TOLERANCE_MS = 2 * STEP_MS;
/** For how long the group is observed after the longest permitted gap, to detect that it loses its leader again. */
const OBSERVED_MS = 15_000;
/** Enough for a stretched lease to shrink, for lost members to be evicted, and for the tickets to be published. */
const SETTLE_MS = 250_000;
/** Makes a promotion, and the listing of a ticket after it, long enough for a failure to interrupt them. */
const PROMOTION_SYNC_MS = 100;
const RECURRING_STALL_MS = 1_500;

function slowDisks({ machines, prng }: Environment, syncMs: number): Undo {
  return slowDownDisks(machines, () => syncMs * prng.between(0.8, 1));
}

/** Keyed by the rows of the documented table. */
export const CONDITIONS = {
  "Disk syncs take 0.9 s": (env) => slowDisks(env, 900),
  "Disk syncs take 1.5 s": (env) => slowDisks(env, 1_500),
  "API writes take 3 s": (env) => slowDownApi(env, { writeMs: 3_000 }),
  "30% of API requests are throttled": (env) => slowDownApi(env, { throttled: 0.3, retryAfterMs: 1_000 }),
  "All nodes stall for up to 1 s": (env) => starve(env, env.machines, 1_000, ONSET_MS),
} as const satisfies Record<string, (env: Environment) => Undo>;
export type Condition = keyof typeof CONDITIONS;
const STALLS: Condition = "All nodes stall for up to 1 s";

interface Victims {
  readonly leader: Machine;
  /** Any other voter. */
  readonly follower: Machine;
}

export const FAILURES = {
  None: () => undefined,
  "A follower pauses for 1 s": ({ follower }: Pick<Victims, "follower">, { scheduler }) => {
    follower.pause();
    scheduler.after(1_000, () => follower.resume());
  },
  "A follower dies": ({ follower }) => follower.crash(),
  "The leader resigns": ({ leader }) => leader.requests.resign(null),
  "The leader dies": ({ leader }) => leader.crash(),
  "A majority dies": ({ follower }, { machines }) => {
    for (const machine of machines) if (machine !== follower) machine.crash();
  },
} as const satisfies Record<string, (victims: Victims, env: Environment) => void>;
export type Failure = keyof typeof FAILURES;

/** The longest time without a leader in seconds, in the order of `CONDITIONS`. */
type Bounds = Readonly<Partial<Record<Failure, readonly number[]>>>;

export const BOUNDS: { readonly larger: Bounds; readonly pair: Bounds } = {
  larger: {
    None: [0, 0, 0, 0, 0],
    "A follower pauses for 1 s": [0, 0, 0, 0, 0],
    "A follower dies": [0, 0, 3, 3, 3],
    "The leader resigns": [10, 21, 0, 0, 4],
    "The leader dies": [10, 21, 8, 8, 20],
    "A majority dies": [17, 21, 15, 20, 20],
  },
  pair: {
    None: [0, 0, 0, 0, 0],
    "A follower pauses for 1 s": [0, 0, 0, 0, 0],
    "A follower dies": [0, 0, 7, 7, 15],
    "The leader resigns": [10, 15, 0, 0, 4],
    "The leader dies": [10, 15, 10, 12, 20],
  },
};

export function boundMsOf(pods: number, condition: Condition, failure: Failure): number | null {
  const seconds = BOUNDS[pods === 2 ? "pair" : "larger"][failure]?.[Object.keys(CONDITIONS).indexOf(condition)] ?? null;
  return seconds === null ? null : 1_000 * seconds;
}

/** Call this when all pods are in one group and no fault is active. The same holds when it returns. */
export function checkSlowEpisodes(world: World): void {
  const { env, swarm, machines } = world;
  for (let episode = 0; episode < swarm.slowEpisodes && machines.length > 1; episode += 1) {
    const condition = env.prng.pick(Object.keys(CONDITIONS) as Condition[]);
    const failure = env.prng.pick(Object.keys(FAILURES) as Failure[]);
    const boundMs = boundMsOf(machines.length, condition, failure);
    if (boundMs === null) continue;
    // The documented times assume exact clocks.
    runSlowEpisode(world, condition, failure, boundMs / (1 - swarm.driftBound));
    env.counters.slowEpisode += 1;
  }
  if (swarm.slowEpisodes > 0 && machines.length > 1) runSickFollower(world, env.prng.logUniform(1_000, 15_000));
  if (swarm.slowEpisodes > 0 && machines.length === 2) runDeathInPromotion(world, env.prng.logUniform(1, 1_000));
  if (swarm.slowEpisodes > 0 && env.prng.happens(0.4)) runRecurringStalls(world);
}

/** The leader stalls three times, each time after a first stretch would have ended. Only two may cost a tenure. */
function runRecurringStalls(world: World): void {
  const { env, scheduler, machines } = world;
  const undos = [slowDownApi(env, {})];
  const stallLeader = (): void => {
    const leader = machines.find(({ leads }) => leads);
    leader?.pause();
    scheduler.after(RECURRING_STALL_MS, () => leader?.resume());
  };
  for (let stalls = 0; stalls < 2; stalls += 1) {
    scheduler.after(0, stallLeader);
    world.runUntil(scheduler.nowMs + env.prng.between(85_000, 95_000));
  }
  const leader = machines.find(({ leads }) => leads);
  check(
    (leader?.sidecar?.lastView?.leaderLeaseMs ?? 0) > 2 * DEFAULT_TIMING.leaseDurationMs,
    "slow faults",
    () => `the lease has shrunk between recurring stalls; ${describeNodes(world)}`,
  );
  scheduler.after(0, stallLeader);
  observe(world, OBSERVED_MS, 0, "the leader stalls for the third time");
  env.counters.stallRecurred += 1;
  recover(world, undos);
}

/** The second voter of a pair loses its seat in a pause, and dies at the given time after its next promotion begins. */
export function runDeathInPromotion(world: World, delayMs: number): void {
  const { env, scheduler, machines } = world;
  const undos = [slowDownApi(env, {})];
  awaitCalm(world);
  const leader = env.prng.pick(machines.filter(({ leads }) => leads));
  const follower = env.prng.pick(machines.filter((machine) => machine !== leader));
  const untilVoters = (count: number): void =>
    waitUntil(world, () => leader.sidecar?.core?.configuration.voters.length === count, {
      untilMs: scheduler.nowMs + OBSERVED_MS,
      stepMs: 1,
      rule: "slow faults",
      missing: `a configuration with ${count} voters`,
    });
  scheduler.after(0, () => {
    undos.push(slowDownDisks([follower], () => PROMOTION_SYNC_MS));
    follower.pause();
  });
  untilVoters(1);
  scheduler.after(0, () => follower.resume());
  untilVoters(2);
  scheduler.after(delayMs, () => follower.crash());
  observe(world, OBSERVED_MS, 0, `the follower dies ${Math.round(delayMs)} ms after the start of its promotion`);
  recover(world, undos);
}

/** A follower with a slow disk pauses once. Its death would not stop the leader, so neither may this. */
export function runSickFollower(world: World, syncMs: number): void {
  const { env, scheduler, machines } = world;
  const undos = [slowDownApi(env, {})];
  awaitCalm(world);
  const follower = env.prng.pick(machines.filter((machine) => !machine.leads && isVoter(machine)));
  scheduler.after(0, () => {
    undos.push(slowDownDisks([follower], () => syncMs));
    FAILURES["A follower pauses for 1 s"]({ follower }, env);
  });
  observe(world, 3 * syncMs + OBSERVED_MS, 0, `the syncs of one follower take ${Math.round(syncMs)} ms`);
  recover(world, undos);
}

/** Injects the failure while the condition lasts, and returns the total time without a leader after it. */
export function runSlowEpisode(world: World, condition: Condition, failure: Failure, boundMs: number): number {
  const { env, scheduler, machines } = world;
  const undos = [slowDownApi(env, {})];
  awaitCalm(world);
  const groupOf = (): string | undefined => env.groupLease.object?.record?.groupId;
  const groupId = groupOf();
  const failsInMs = env.prng.between(ONSET_MS, 2 * ONSET_MS);
  scheduler.after(0, () => undos.push(CONDITIONS[condition](env)));
  if (condition === STALLS) observeOnset(world, failsInMs);
  else observe(world, failsInMs, 0, `${condition}; before the failure`);

  scheduler.after(0, () => {
    const leader = machines.find(({ leads }) => leads);
    const follower = env.prng.pickOrUndefined(machines.filter((machine) => machine !== leader && isVoter(machine)));
    if (leader !== undefined && follower !== undefined) FAILURES[failure]({ leader, follower }, env);
  });
  const cause = `${condition}; failure: ${failure}`;
  const withoutLeaderMs = observe(world, boundMs + OBSERVED_MS, boundMs, cause);
  const hasMajority = machines.length > 2 && failure !== "A majority dies";
  check(!hasMajority || groupOf() === groupId, "slow faults", () => `a live majority replaced its group (${cause})`);
  recover(world, undos);
  return withoutLeaderMs;
}

/** Lets stalls build up without a failure, and returns the total time without a leader. */
export function runStallOnset(world: World): number {
  const { env, scheduler } = world;
  const undos = [slowDownApi(env, {})];
  awaitCalm(world);
  scheduler.after(0, () => undos.push(CONDITIONS[STALLS](env)));
  const withoutLeaderMs = observeOnset(world, 2 * ONSET_MS);
  recover(world, undos);
  return withoutLeaderMs;
}

/**
 * Stalls that fall between heartbeats go unobserved, so the lease can lapse while they build up. At worst that costs an
 * election, like the leader's death. Runs for the given time and until there is a leader, and returns the time without.
 */
function observeOnset(world: World, durationMs: number): number {
  const failoverMs = present(boundMsOf(world.machines.length, STALLS, "The leader dies"), "a failover has a bound");
  const cause = `${STALLS}; before the failure`;
  let withoutLeaderMs = observe(world, durationMs, failoverMs, cause);
  while (!hasLeader(world)) withoutLeaderMs = observe(world, STEP_MS, failoverMs, cause, withoutLeaderMs);
  return withoutLeaderMs;
}

function awaitCalm(world: World): void {
  waitUntil(world, () => isCalm(world), {
    untilMs: world.scheduler.nowMs + SETTLE_MS,
    stepMs: DEFAULT_TIMING.leaseDurationMs,
    rule: "slow faults",
    missing: "a calm group with all its tickets",
  });
}

/** Runs for the given time, and returns for how much of it there was no leader, plus `earlierMs`. */
function observe(world: World, durationMs: number, boundMs: number, cause: string, earlierMs = 0): number {
  const { scheduler } = world;
  let withoutLeaderMs = earlierMs;
  for (const endMs = scheduler.nowMs + durationMs; scheduler.nowMs < endMs;) {
    world.runUntil(scheduler.nowMs + STEP_MS);
    if (!hasLeader(world)) withoutLeaderMs += STEP_MS;
    check(
      withoutLeaderMs <= boundMs + TOLERANCE_MS,
      "slow faults",
      () => `no leader for more than ${boundMs} ms (${cause}); ${describeNodes(world)}`,
    );
  }
  return withoutLeaderMs;
}

function recover(world: World, undos: readonly Undo[]): void {
  const { env, scheduler, machines } = world;
  scheduler.after(0, () => {
    for (const undo of undos) undo();
    for (const machine of machines) machine.start();
  });
  world.runUntil(scheduler.nowMs);
  checkRecovery(world, env);
}

/** Whether a sidecar holds the lock. It may be stalled, as long as its lease is valid. */
function hasLeader({ machines }: World): boolean {
  return machines.some(
    ({ sidecar }) => (sidecar?.node.replica?.core.lockView(sidecar.clock.now()).held ?? null) !== null,
  );
}

/** Whether the group has all its voters and their tickets, and no longer remembers any stall. */
function isCalm(world: World): boolean {
  const { env, machines } = world;
  const voters = machines.length === 4 ? 3 : Math.min(machines.length, 5);
  const isAtRest = ({ sidecar }: Machine): boolean =>
    sidecar?.core?.promise.largestMs === DEFAULT_TIMING.leaseDurationMs;
  const isComplete = machines.filter(isVoter).length === voters && ticketOwners(env).length === voters;
  return isComplete && machines.every(isAtRest) && hasLeader(world);
}
