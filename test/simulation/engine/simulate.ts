/** Runs one seed and returns its outcome. Equal seeds give equal outcomes. */
import { compareWitnesses, drawWitnessSchedule } from "../comparison/witnesses.ts";
import { injectOfferFaults } from "../episodes/election-offers.ts";
import { checkHealthyHolders } from "../episodes/healthy-holders.ts";
import { WIRE_CHECKS } from "../invariants/wire-checks.ts";
import type { LivenessResult } from "../invariants/liveness.ts";
import { withMemberBound } from "../episodes/member-bound.ts";
import { assertOutsideMicrotasks } from "./microtasks.ts";
import { injectPlannedFaults } from "../episodes/planned-faults.ts";
import { play } from "./play.ts";
import { Prng } from "./prng.ts";
import { playRace } from "../episodes/races.ts";
import { withRoles } from "../episodes/roles.ts";
import { withDeployment, withScenario } from "../configuration/scenario.ts";
import { withLocations } from "../episodes/spread.ts";
import type { Swarm, Counters } from "../configuration/swarm.ts";
import { Violation } from "../invariants/violation.ts";
import { injectWitnessFaults } from "../episodes/witness-faults.ts";
import { withDueTimeFaults } from "../workloads/followed-schedule.ts";
import { withTokenRaises } from "../faults/token-raises.ts";
import { World } from "./world.ts";

/** Selects a second random sequence, so that drawing the scenario does not affect the one that drives the world. */
const SCENARIO_STREAM = 2 ** 48;
const LAYERS = [
  withScenario,
  withRoles,
  withDeployment,
  withMemberBound,
  withLocations,
  withDueTimeFaults,
  withTokenRaises,
];

export interface Outcome {
  readonly seed: number;
  readonly swarm: Swarm;
  readonly violation: Violation | null;
  /** The last events before the violation, as text. */
  readonly transcript: string;
  /** A hash of all events. Equal seeds give equal fingerprints. */
  readonly fingerprint: string;
  readonly counters: Counters;
  readonly simulatedMs: number;
  readonly events: number;
  /** How often a node became the Raft leader, and how many tenures began. */
  readonly elections: number;
  readonly tenures: number;
  /** How often a named lock changed holders. */
  readonly lockMoves: number;
  readonly committed: number;
  readonly liveness: LivenessResult | null;
}

/** Compares the seed's schedule with and without witnesses, and then checks safety under overlapping faults. */
function checkWitnesses(seed: number, counters: Counters): void {
  const schedule = drawWitnessSchedule(seed);
  compareWitnesses(schedule);
  injectWitnessFaults(seed, Math.max(1, schedule.pods), schedule.witnesses, counters);
  counters.witnessComparison += 1;
}

export function worldOf(seed: number, alter: (swarm: Swarm) => Swarm): World {
  const prng = new Prng(seed + SCENARIO_STREAM);
  const configure = (drawn: Swarm): Swarm => alter(LAYERS.reduce((swarm, layer) => layer(swarm, prng), drawn));
  return new World(seed, configure, WIRE_CHECKS);
}

/** Must be called outside of microtasks; see microtasks.ts. */
export function simulate(seed: number, alter: (swarm: Swarm) => Swarm = (swarm) => swarm): Outcome {
  assertOutsideMicrotasks();
  const world = worldOf(seed, alter);
  let violation: Violation | null = null;
  let liveness: LivenessResult | null = null;
  try {
    liveness = play(world);
    if (world.swarm.comparesWitnesses) checkWitnesses(seed, world.counters);
    if (world.swarm.takeoverDelayMs > 0) injectOfferFaults(seed, world.counters);
    if (world.swarm.operatorEveryMs > 0) injectPlannedFaults(seed, world.counters);
    playRace(seed, world.counters);
    checkHealthyHolders(seed, world.counters);
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    violation = error;
  }
  const { swarm, transcript, counters, scheduler, checks } = world;
  return {
    seed,
    swarm,
    violation,
    // The scripted scenarios run after this world has passed.
    transcript: violation === null || liveness !== null ? "" : transcript.text,
    fingerprint: transcript.fingerprint,
    counters,
    simulatedMs: scheduler.nowMs,
    events: scheduler.events,
    elections: checks.votes.elections,
    tenures: checks.lease.tenures,
    lockMoves: checks.namedLocks.moves,
    committed: checks.log.committed,
    liveness,
  };
}
