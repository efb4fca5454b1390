/**
 * Two planned handovers that random faults rarely produce, with all invariants checked: one whose successors lose their
 * promotion within milliseconds, and one of a stopping leader that has a silent learner. Each is played undisturbed,
 * which must cost nothing, and with a fault at its critical step, from which the group must recover.
 */
import { present } from "../../../src/base/assert.ts";
import type { Machine } from "../engine/machine.ts";
import { FeatureWorld } from "../engine/node-world.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import type { Counters } from "../configuration/swarm.ts";
import { check } from "../invariants/violation.ts";

const { leaseDurationMs: LEASE_MS, heartbeatIntervalMs: HEARTBEAT_MS } = DEFAULT_TIMING;
const PROMOTIONS = 6;
/** The pods of one ReplicaSet see a change of their labels within this time. */
const RELABEL_MS = 20;
/** The pods of a deleted workload receive SIGTERM within this time. */
const DELETION_MS = 200;
/** Covers the recovery from quorum loss with a fully stretched lease. */
const RECOVERY_MS = 15 * LEASE_MS;

type Fault = (world: FeatureWorld, target: Machine) => void;

const FAULTS: readonly Fault[] = [
  (_, target) => target.crash(),
  (_, target) => target.pause(),
  (_, target) => target.terminate(0),
  (world, target) => world.isolate(target.position),
];

/** Throws a `Violation`. Must be called outside of microtasks. */
export function injectPlannedFaults(seed: number, counters: Counters): void {
  const promoted = createGroup(seed, 3 + (seed % 2));
  for (let round = 0; round < PROMOTIONS; round += 1) losePromotions(promoted, round % 2 === 1, counters);
  restore(promoted);

  const stopped = createGroup(seed, 7);
  stopLeader(stopped, false, counters);
  stopLeader(stopped, true, counters);
  restore(stopped);

  stopAll(createGroup(seed, 7), counters);
}

function createGroup(seed: number, pods: number): FeatureWorld {
  const world = new FeatureWorld(pods, seed, () => ({ readEveryMs: HEARTBEAT_MS }));
  const { machines, prng } = world.env;
  for (const { position } of machines) world.prepare(position, { timing: DEFAULT_TIMING, hasGracePeriod: true });
  world.syncMs = () => prng.exponential(10);
  return world;
}

/** The leader loses its promotion first, so that it chooses a successor that is about to lose its own. */
function losePromotions(world: FeatureWorld, isDisturbed: boolean, counters: Counters): void {
  const { machines, prng } = world.env;
  const leader = restore(world);
  const termOf = ({ sidecar }: Machine) => sidecar?.core?.leadershipView().term;
  const term = termOf(leader);

  world.onEvent = (position, event) => {
    // A client library resigns as soon as it learns of the drain.
    if (event.kind === "draining") world.after(0, () => world.machine(position).requests.resign(null));
    if (event.kind !== "transferStarted") return;
    const successor = machines.find(({ name }) => name === event.target);
    if (successor?.sidecar?.application.eligible() !== false) return;
    counters.handoverToIneligible += 1;
    if (isDisturbed) disturb(world, [world.machine(position), successor], 1);
  };
  for (const machine of machines)
    world.after(machine === leader ? 0 : prng.between(0, RELABEL_MS), () => machine.requests.setPromoted(false));
  runFor(world, 2 * LEASE_MS);

  const isUninterrupted = machines.some((machine) => machine.leads && termOf(machine) === term);
  check(isDisturbed || isUninterrupted, "takeover", () => "the loss of all promotions has cost an election");
}

function stopLeader(world: FeatureWorld, isDisturbed: boolean, counters: Counters): void {
  const { machines, prng, scheduler } = world.env;
  const leader = restore(world);
  const learner = pauseLearner(world);
  const { id } = world.self(learner.position);

  world.after(0, () => leader.terminate(0));
  if (isDisturbed) disturb(world, [leader, prng.pick(machines)], HEARTBEAT_MS);
  scheduler.runUntil(scheduler.nowMs + 2 * HEARTBEAT_MS);
  if (isDisturbed) return;

  check(!leader.leads, "takeover", () => `n${leader.position} does not hand over beside a silent learner`);
  const isKept = world.members().some((member) => member.id === id);
  check(isKept, "removal", () => `n${leader.position} evicts n${learner.position}, whose locks may be valid`);
  counters.silentLearnerKept += 1;
}

/** The leader receives the first signal, so that it cannot know yet that no member will stay. */
function stopAll(world: FeatureWorld, counters: Counters): void {
  const { machines, prng, scheduler, groupLease } = world.env;
  const leader = restore(world);
  const learner = pauseLearner(world);

  for (const machine of machines.filter((each) => each !== learner))
    world.after(machine === leader ? 0 : prng.between(0, DELETION_MS), () => machine.terminate(0, false));
  scheduler.runUntil(scheduler.nowMs + LEASE_MS / 2);

  check(groupLease.object?.record?.isReleased === true, "removal", () => "a silent learner has delayed the release");
  counters.releaseBesideSilentLearner += 1;
}

/**
 * Returns when the learner has been silent for over a lease, but could still hold locks. The applications stop polling,
 * so that no deadline delays a shutdown.
 */
function pauseLearner(world: FeatureWorld): Machine {
  const { machines, prng, scheduler } = world.env;
  const { name } = prng.pick(world.configuration().learners);
  const learner = present(
    machines.find((machine) => machine.name === name),
    "the learner has a machine",
  );

  for (const machine of machines) machine.role = "web";
  learner.pause();
  scheduler.runUntil(scheduler.nowMs + prng.between(LEASE_MS, 2 * LEASE_MS));
  return learner;
}

function disturb(world: FeatureWorld, targets: readonly Machine[], withinMs: number): void {
  const { prng } = world.env;
  const target = prng.pick(targets);
  world.after(prng.between(0, withinMs), () => target.running && !target.paused && prng.pick(FAULTS)(world, target));
}

/** Undoes the previous round, and returns the holder once all pods are promoted members of its group. */
function restore(world: FeatureWorld): Machine {
  const { machines, scheduler } = world.env;
  const untilMs = scheduler.nowMs + RECOVERY_MS;
  const findHolder = (): Machine | undefined => {
    const holder = machines.find(({ holds }) => holds);
    const members = holder?.sidecar?.core?.members ?? [];
    const hasJoined = ({ sidecar }: Machine): boolean =>
      sidecar?.leaving === false && members.some(({ id }) => id === sidecar.node.self?.id);
    return members.length === machines.length && machines.every(hasJoined) ? holder : undefined;
  };

  world.onEvent = () => undefined;
  world.heal();
  do {
    check(scheduler.nowMs < untilMs, "takeover", () => "the group has not recovered from a planned handover");
    for (const machine of machines) {
      world.after(0, () => {
        if (machine.paused) machine.resume();
        machine.role = "worker";
        machine.start();
        machine.requests.setPromoted(true);
      });
    }
    runFor(world, 2 * LEASE_MS);
  } while (findHolder() === undefined);
  return present(findHolder(), "a pod leads");
}

/** Lets all applications poll once per heartbeat interval. */
function runFor(world: FeatureWorld, durationMs: number): void {
  const { scheduler, machines } = world.env;
  for (let passedMs = 0; passedMs < durationMs; passedMs += HEARTBEAT_MS) {
    for (const machine of machines) world.after(0, () => machine.poll());
    scheduler.runUntil(scheduler.nowMs + HEARTBEAT_MS);
  }
}
