/**
 * Faults while the winner of an election offers the lock to a preferred learner, with all invariants checked. An offer
 * needs five voters and lasts one heartbeat interval, so random faults rarely meet one.
 */
import { present } from "../../../src/base/assert.ts";
import type { Machine } from "../engine/machine.ts";
import { FeatureWorld } from "../engine/node-world.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import type { Counters } from "../configuration/swarm.ts";
import { check } from "../invariants/violation.ts";

const { leaseDurationMs: LEASE_MS, heartbeatIntervalMs: HEARTBEAT_MS } = DEFAULT_TIMING;
const PODS = 7;
const ROUNDS = 6;
/** Shorter than a round trip, so that a fault can precede the learner's reply. */
const STEP_MS = 0.2;
/** Covers an election with a fully stretched lease, and a split vote. */
const ELECTION_MS = 10 * LEASE_MS;
const OFFER_INTERVAL_MS = 30 * LEASE_MS;

type Fault = (world: FeatureWorld, target: Machine) => void;

const FAULTS: readonly Fault[] = [
  (_, target) => target.crash(),
  (_, target) => target.pause(),
  (_, target) => target.terminate(0),
  (_, target) => target.requests.resign(null),
  (world, target) => world.isolate(target.position),
];

/** Throws a `Violation`. Must be called outside of microtasks. */
export function injectOfferFaults(seed: number, counters: Counters): void {
  const world = new FeatureWorld(PODS, seed, () => ({ processes: 1, readEveryMs: HEARTBEAT_MS }));
  const { scheduler, machines, prng } = world.env;
  for (const { position } of machines) world.prepare(position, { timing: DEFAULT_TIMING });
  world.syncMs = () => prng.exponential(5);

  const lastOffers = new Map<object, number>();
  for (let round = 0; round < ROUNDS; round += 1) {
    restore(world);
    const leader = awaitLeader(world);
    const learners = new Set(world.configuration().learners.map(({ name }) => name));
    const preferred = prng.pickOrUndefined(machines.filter(({ name }) => learners.has(name)));
    if (preferred === undefined) continue;

    preferred.sidecar?.application.setPriority(100);
    runFor(world, LEASE_MS);
    const winner = crashUntilOffer(world, leader);
    if (winner === undefined) continue;

    const core = present(world.core(winner.position), "the winner is a member");
    const sinceOfferMs = scheduler.nowMs - (lastOffers.get(core) ?? -Infinity);
    check(sinceOfferMs > OFFER_INTERVAL_MS - STEP_MS, "takeover", () => `a second offer after ${sinceOfferMs} ms`);
    lastOffers.set(core, scheduler.nowMs);

    if (prng.happens(0.3)) checkFailedOffer(world, winner, preferred);
    else disturbOffer(world, winner, preferred);

    const successor = awaitLeader(world);
    if (successor === preferred) counters.offerAccepted += 1;
    if (successor === winner) counters.offerFailed += 1;
  }
}

/** Undoes the faults and the priority of the previous round. */
function restore(world: FeatureWorld): void {
  world.heal();
  for (const machine of world.env.machines) {
    world.after(0, () => {
      if (machine.paused) machine.resume();
      machine.sidecar?.application.setPriority(null);
      machine.start();
    });
  }
  runFor(world, 5 * LEASE_MS);
}

/** Returns the winner of the election as soon as it makes an offer, or undefined if it makes none. */
function crashUntilOffer(world: FeatureWorld, leader: Machine): Machine | undefined {
  const { machines } = world.env;
  const isOffering = ({ sidecar }: Machine): boolean => sidecar?.node.replica?.lock.draining === true;

  leader.crash();
  runFor(world, ELECTION_MS, () => machines.some((machine) => isOffering(machine) || machine.holds));
  return machines.find(isOffering);
}

/** A learner that falls silent before it has a seat costs one heartbeat interval, and no change of leader. */
function checkFailedOffer(world: FeatureWorld, winner: Machine, preferred: Machine): void {
  const { voters } = world.configuration();
  const hasSeat = voters.some(({ name }) => name === preferred.name);

  world.isolate(preferred.position);
  runFor(world, 1.5 * HEARTBEAT_MS);
  winner.poll();
  check(hasSeat || winner.holds, "takeover", () => `n${winner.position} does not lead after its offer has failed`);
}

function disturbOffer(world: FeatureWorld, winner: Machine, preferred: Machine): void {
  const { prng, machines } = world.env;
  const target = prng.pick([winner, preferred, prng.pick(machines.filter(({ running }) => running))]);

  world.after(prng.logUniform(STEP_MS, HEARTBEAT_MS), () => prng.pick(FAULTS)(world, target));
  runFor(world, LEASE_MS);
}

function awaitLeader(world: FeatureWorld): Machine {
  const find = (): Machine | undefined => world.env.machines.find(({ holds, paused }) => holds && !paused);
  runFor(world, ELECTION_MS, () => find() !== undefined);
  check(find() !== undefined, "takeover", () => `no pod leads within ${ELECTION_MS} ms around an offer`);
  return present(find(), "a pod leads");
}

/** Lets all applications poll once per heartbeat interval. */
function runFor(world: FeatureWorld, durationMs: number, isDone = (): boolean => false): void {
  const { scheduler, machines } = world.env;
  const untilMs = scheduler.nowMs + durationMs;
  let pollAtMs = scheduler.nowMs;

  while (scheduler.nowMs < untilMs && !isDone()) {
    if (scheduler.nowMs >= pollAtMs) {
      for (const machine of machines) world.after(0, () => machine.poll());
      pollAtMs += HEARTBEAT_MS;
    }
    scheduler.runUntil(scheduler.nowMs + STEP_MS);
  }
}
