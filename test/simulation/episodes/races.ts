/**
 * Situations that need several faults in an exact order, which random faults almost never produce. Each seed plays one
 * of them with random delays and all invariants checked, and the counters show that they still arise.
 */
import { present } from "../../../src/base/assert.ts";
import type { Core } from "../../../src/core/raft/core.ts";
import { type JobCall, JobClient } from "../workloads/job-client.ts";
import { SCHEDULE_START_MS } from "../workloads/job-schedule.ts";
import type { Machine } from "../engine/machine.ts";
import { FeatureWorld, type PodOptions } from "../engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../engine/ports/memory-group-lease.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import type { Counters } from "../configuration/swarm.ts";
import { check } from "../invariants/violation.ts";

const { leaseDurationMs: LEASE_MS, heartbeatIntervalMs: HEARTBEAT_MS } = DEFAULT_TIMING;
const PODS = 3;
const GROUP_LEASE_MS = 40_000;
const STEP_MS = 10;
/** Shorter than the latency of a message, so that a fault can precede a reply. */
const FINE_STEP_MS = 0.1;
const TOKEN_HEADROOM = 20;
/** Ends while the bootstrap write of `waiveDuringBootstrap` is in flight. */
const STALL_MS = 7 * LEASE_MS;

const RACES = [restartSuccessor, exhaustTokens, joinClosedGroup, waiveDuringBootstrap, recoverWithOldRecords];

/** Throws a `Violation`. Must be called outside of microtasks. */
export function playRace(seed: number, counters: Counters): void {
  present(RACES[seed % RACES.length], "a seed selects a race")(seed, counters);
}

/** A successor restarts, and receives a handover that echoes the timestamp of its earlier process (L7). */
function restartSuccessor(seed: number, counters: Counters): void {
  const group = new Group(seed, PODS);
  const { leader, follower } = group.roles();
  const { term } = group.coreOf(leader).hardState;

  group.now(() => follower.restart());
  const knowsLeader = (): boolean => (follower.sidecar?.lastView?.leader ?? null) !== null;
  group.until("the successor follows its leader again", knowsLeader, 2 * LEASE_MS, FINE_STEP_MS);
  group.now(() => leader.requests.resign(follower.name));
  group.run(STEP_MS);

  if (!leader.leads) {
    check(!follower.leads, "handover", () => `n${follower.position} acts on a handover to its earlier process`);
    counters.staleHandoverIgnored += 1;
  }
  group.until("another pod leads", () => group.holders().length === 1 && (follower.holds || group.term() > term));
}

/** Handovers use up the tokens while the API server is unavailable (G8). */
function exhaustTokens(seed: number, counters: Counters): void {
  const group = new Group(seed, PODS, { limits: { tokenHeadroom: TOKEN_HEADROOM } });
  const { machines } = group.world.env;

  for (const machine of machines) machine.apiTiming = UNREACHABLE;
  const ceiling = present(group.world.groupLease.object?.record?.tokenCeiling, "the Lease has a ceiling");
  for (let [holder] = group.holders(); holder !== undefined; [holder] = group.holders()) {
    const { application, position, requests } = holder;
    check((application.token ?? 0) <= ceiling, "token", () => `n${position} has a token above the ceiling`);
    group.now(() => requests.resign(null));
    group.run(5 * STEP_MS);
  }
  if (group.coreOf(group.roles().leader).tokenUsage.used > ceiling) counters.tokenCeilingReached += 1;

  for (const machine of machines) machine.apiTiming = IMMEDIATE;
  group.until("a pod leads after the outage", () => group.holders().length === 1);
}

/** A replacement arrives while the last pod drains, after that pod has closed its group (G9). */
function joinClosedGroup(seed: number, counters: Counters): void {
  const group = new Group(seed, 1);
  const { leader } = group.roles();
  const core = group.coreOf(leader);

  group.now(() => leader.terminate(5 * LEASE_MS, false));
  group.until("the last pod closes its group", () => core.isClosed);
  group.run(group.world.env.prng.between(0, HEARTBEAT_MS));
  const replacement = group.add(1);

  const hasEnded = (): boolean => !leader.running || core.members.length > 1;
  group.until("the last pod exits", hasEnded);
  check(core.members.length === 1, "one group", () => "a closed group admits a pod");
  counters.closedGroupRefusedPod += 1;
  group.until("the replacement leads", () => replacement.holds);
}

/**
 * The request to waive a ticket is delayed until its owner has sent a bootstrap write with that ticket (R3, R5). The
 * owner keeps the ticket if the network caused the delay. If its disk did, the request is already in its queue.
 */
function waiveDuringBootstrap(seed: number, counters: Counters): void {
  const group = new Group(seed, PODS);
  const { world } = group;
  const { api, network, machines, prng } = world.env;
  const { leader, follower } = group.roles();
  const { groupId } = present(world.groupLease.object?.record, "the Lease names the group");
  const hasStalledDisk = prng.happens(0.5);

  const others = machines.filter((machine) => machine !== follower);
  for (const machine of others) machine.apiTiming = UNREACHABLE;
  const { groupLease } = world.node(leader.position);
  group.until("the outage is about to be detected", () => groupLease.failingMs(world.clock.now()) > 2 * LEASE_MS);
  if (hasStalledDisk) stallDisk(group, follower);

  // The leader discards its own ticket in the step that requests the waiver, so the link delays everything until then.
  const core = group.coreOf(leader);
  const ticket = core.ticket.id;
  network.clog(leader.position, follower.position);
  group.until("the leader requests a waiver", () => {
    if (core.ticket.id !== ticket) return true;
    network.release(leader.position, follower.position);
    network.clog(leader.position, follower.position);
    return false;
  });
  for (const { position } of others) if (position !== leader.position) world.cut(position, follower.position);

  // After three leases of one sync, a pod queues its inputs.
  if (hasStalledDisk) {
    group.run(3 * LEASE_MS);
    network.release(leader.position, follower.position);
    network.clog(leader.position, follower.position);
  }

  // The follower learns the result of its write only after it has handled the request.
  const slowResponse = { requestMs: 0, responseMs: 2 * LEASE_MS, timeoutMs: 3 * LEASE_MS };
  follower.apiTiming = null;
  api.timing = (request) => (request === "write" ? slowResponse : IMMEDIATE);
  group.until("the bootstrap write succeeds", () => world.groupLease.object?.record?.groupId !== groupId);
  network.release(leader.position, follower.position);
  world.heal();
  follower.apiTiming = IMMEDIATE;
  group.run(3 * LEASE_MS);
  const isAbandoned = follower.sidecar?.node.groupId !== world.groupLease.object?.record?.groupId;
  check(hasStalledDisk || !isAbandoned, "recovery", () => `n${follower.position} discards a ticket that is in use`);
  if (isAbandoned) counters.bootstrapAbandoned += 1;

  for (const machine of machines) machine.apiTiming = IMMEDIATE;
  group.until("one group has all pods", () => group.isWhole() && world.node(0).groupId !== groupId, 2 * GROUP_LEASE_MS);
}

/** Makes the follower begin one sync that outlasts its pledge. */
function stallDisk(group: Group, follower: Machine): void {
  const { syncMs } = follower;
  const job = { lock: "job", dueAt: SCHEDULE_START_MS, calledAt: SCHEDULE_START_MS, keepMs: 0, workMs: STEP_MS };
  const client = new JobClient(group.roles().leader, group.world.env);

  follower.syncMs = () => STALL_MS;
  group.now(() => client.call({ ...job, timeoutMs: LEASE_MS, outcome: "succeeded" }));
  group.until("the sync begins", () => follower.diskBusyUntilMs > group.world.clock.nowMs + LEASE_MS);
  follower.syncMs = syncMs;
}

/** A voter misses a run and then bootstraps the next group, which must get that run's record from the others (J5). */
function recoverWithOldRecords(seed: number, counters: Counters): void {
  const group = new Group(seed, PODS);
  const { world } = group;
  const { machines, prng } = world.env;
  const { leader, follower } = group.roles();
  const [oldClient, newClient] = [new JobClient(leader, world.env), new JobClient(follower, world.env)];
  const outcome = prng.pick(["succeeded", "interrupted"] as const);
  const resultOf = (client: JobClient, occurrence: number): string | null => {
    const dueAt = SCHEDULE_START_MS + occurrence;
    const job = { lock: "job", dueAt, calledAt: dueAt, keepMs: 0, workMs: STEP_MS, timeoutMs: 5 * LEASE_MS, outcome };
    let call: JobCall | undefined;
    group.now(() => (call = client.call(job)));
    group.until("the call has a result", () => call?.result !== null);
    group.run(prng.between(0, 10 * STEP_MS));
    return call?.result ?? null;
  };

  resultOf(oldClient, 1);
  for (const machine of machines) if (machine !== follower) machine.apiTiming = UNREACHABLE;
  world.isolate(follower.position);
  check(resultOf(oldClient, 2) === "started", "job liveness", () => "the majority does not run its job");
  group.until("the voter leads a new group", () => follower.holds);

  world.heal();
  for (const machine of machines) machine.apiTiming = IMMEDIATE;
  group.until("one group has all pods", () => group.isWhole(), 2 * GROUP_LEASE_MS);
  group.run(HEARTBEAT_MS);
  check(resultOf(newClient, 2) !== "started", "job once", () => "a run of the previous group is repeated");
  counters.jobRecordsMerged += 1;
}

/** A settled group with the default lease, whose applications poll once per heartbeat interval. */
class Group {
  readonly world: FeatureWorld;
  readonly #options: PodOptions;
  #pollAtMs = 0;

  constructor(seed: number, pods: number, options: PodOptions = {}) {
    this.world = new FeatureWorld(PODS, seed, () => ({ processes: 1, readEveryMs: HEARTBEAT_MS }));
    this.#options = { timing: DEFAULT_TIMING, groupLeaseDurationMs: GROUP_LEASE_MS, ...options };
    const { prng } = this.world.env;
    this.world.syncMs = () => prng.exponential(1);

    for (let position = 0; position < pods; position += 1) this.add(position);
    this.until("the group forms", () => this.isWhole());
    this.run(prng.between(3, 4) * LEASE_MS);
  }

  add(position: number): Machine {
    const machine = this.world.machine(position);
    this.world.prepare(position, this.#options);
    this.now(() => machine.start());
    return machine;
  }

  roles(): { readonly leader: Machine; readonly follower: Machine } {
    const { machines, prng } = this.world.env;
    const leader = this.world.machine(this.world.leader());
    return { leader, follower: prng.pick(machines.filter((machine) => machine !== leader)) };
  }

  coreOf({ position }: Machine): Core {
    return present(this.world.core(position), "the pod is a member");
  }

  holders(): readonly Machine[] {
    return this.world.env.machines.filter(({ holds }) => holds);
  }

  isWhole(): boolean {
    const pods = this.world.ordinals();
    const isVoter = (pod: number): boolean => this.world.core(pod)?.configuration.voters.length === pods.length;
    return this.holders().length === 1 && pods.every(isVoter);
  }

  term(): number {
    return this.coreOf(this.roles().leader).hardState.term;
  }

  /** Runs the action as an event of the simulation, so that its microtasks run too. */
  now(action: () => void): void {
    this.world.after(0, action);
    this.world.env.scheduler.runUntil(this.world.clock.nowMs);
  }

  run(durationMs: number): void {
    const endMs = this.world.clock.nowMs + durationMs;
    while (this.world.clock.nowMs < endMs) this.#step(STEP_MS);
  }

  until(description: string, isDone: () => boolean, limitMs = 15 * LEASE_MS, stepMs = STEP_MS): void {
    const endMs = this.world.clock.nowMs + limitMs;
    while (!isDone()) {
      check(this.world.clock.nowMs < endMs, "liveness", () => `timed out in a race, waiting until ${description}`);
      // The check does not throw while `mutants --checks` has disabled it.
      if (this.world.clock.nowMs >= endMs) return;
      this.#step(stepMs);
    }
  }

  #step(stepMs: number): void {
    const { scheduler, machines } = this.world.env;
    if (scheduler.nowMs >= this.#pollAtMs) {
      for (const machine of machines) this.world.after(0, () => machine.poll());
      this.#pollAtMs = scheduler.nowMs + HEARTBEAT_MS;
    }
    scheduler.runUntil(scheduler.nowMs + stepMs);
  }
}
