/** Runs one seed and returns its outcome. Equal seeds give equal outcomes. */
import { withSimulatedTimers } from "./api-timers.ts";
import { type CalmResult, checkCalm, checkHealing } from "./liveness.ts";
import { spoilCalm } from "./residual-faults.ts";
import { Chance } from "./prng.ts";
import { Faults } from "./faults.ts";
import { checkLockLiveness } from "./lock-liveness.ts";
import { LockUser } from "./lock-user.ts";
import type { Machine } from "./machine.ts";
import { assertSettles } from "./microtasks.ts";
import { withScenario } from "./scenario.ts";
import { ShareUser } from "./share-user.ts";
import type { Swarm, Tally } from "./swarm.ts";
import { isLookedFor, Violation } from "./violation.ts";
import { WIRE_CHECKS } from "./invariants/wire-checks.ts";
import { World } from "./world.ts";

/** Selects a second random sequence, so that drawing the scenario does not affect the one that drives the world. */
const SCENARIO_STREAM = 2 ** 48;

export interface Outcome {
  readonly seed: number;
  readonly swarm: Swarm;
  readonly violation: Violation | null;
  /** The last events, for people. */
  readonly transcript: string;
  /** Of everything that happened: equal for equal seeds. */
  readonly fingerprint: string;
  readonly tally: Tally;
  readonly simulatedMs: number;
  readonly events: number;
  /** How often a node became leader, and how often one began to hold. */
  readonly elections: number;
  readonly tenures: number;
  /** How often a named lock had another holder than before. */
  readonly lockMoves: number;
  readonly committed: number;
  readonly calm: CalmResult | null;
}

/** Runs the fault phase and the liveness phase with the seed's lock clients. Throws the first `Violation`. */
export function play(world: World): CalmResult {
  const { agenda, around, machines, swarm } = world;
  const inEachPod = <T>(count: number, create: (machine: Machine, id: string) => T): readonly T[] =>
    machines.flatMap((machine) =>
      Array.from({ length: count }, (_, nth) => create(machine, `${machine.position}-${nth}`)),
    );
  const lockUsers = inEachPod(swarm.lockClients, (machine, id) => new LockUser(machine, around, `lock-client-${id}`));
  const shareUsers = inEachPod(
    swarm.shareClients,
    (machine, id) => new ShareUser(machine, around, `share-client-${id}`),
  );
  const faults = new Faults(around);
  world.faults = faults;
  const clients = [...lockUsers, ...shareUsers];
  try {
    return withSimulatedTimers(around, () => {
      for (const client of clients) client.start();
      world.begin();
      world.runUntil(swarm.stormMs);
      // Sessions that start from now on are well behaved.
      for (const client of clients) agenda.after(0, () => client.finish());
      const calm = runCalm(world, faults);
      checkLockLiveness(world, { lockUsers, shareUsers }, calm.stableSinceMs);
      return calm;
    });
  } catch (error) {
    // The mutation harness relies on these two errors to recognize a mutant that is not a valid program.
    const isInvalidProgram = error instanceof ReferenceError || error instanceof SyntaxError;
    if (error instanceof Violation || isInvalidProgram || !isLookedFor("assertion")) throw error;
    const detail = error instanceof Error ? (error.stack ?? error.message) : String(error);
    throw new Violation("assertion", `uncaught ${detail}`, { cause: error });
  }
}

/** Undoes all faults, and checks that the group recovers. */
function runCalm(world: World, faults: Faults): CalmResult {
  const { agenda, around, checks, network, swarm } = world;
  around.stormy = false;
  network.settings = swarm.calmLink;
  around.directory.faulty = false;
  agenda.after(0, () => faults.end());
  world.runUntil(agenda.nowMs);
  while (faults.isReinstalling) world.runUntil(agenda.nowMs + swarm.unitMs);
  checkHealing(world, around);
  agenda.after(0, () => spoilCalm(around));
  world.runUntil(agenda.nowMs);
  const result = checkCalm(world);
  checks.history.verify();
  return result;
}

/** Must be called outside of microtasks; see microtasks.ts. */
export function simulate(seed: number, alter: (swarm: Swarm) => Swarm = (swarm) => swarm): Outcome {
  assertSettles();
  const configure = (drawn: Swarm): Swarm => alter(withScenario(drawn, new Chance(seed + SCENARIO_STREAM)));
  const world = new World(seed, configure, WIRE_CHECKS);
  let violation: Violation | null = null;
  let calm: CalmResult | null = null;
  try {
    calm = play(world);
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    violation = error;
  }
  const { swarm, transcript, tally, agenda, checks } = world;
  return {
    seed,
    swarm,
    violation,
    transcript: violation === null ? "" : transcript.text,
    fingerprint: transcript.fingerprint,
    tally,
    simulatedMs: agenda.nowMs,
    events: agenda.events,
    elections: checks.votes.elections,
    tenures: checks.lease.tenures,
    lockMoves: checks.namedLocks.moves,
    committed: checks.log.committed,
    calm,
  };
}
