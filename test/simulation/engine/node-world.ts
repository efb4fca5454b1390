/**
 * A scripted simulation for integration tests: whole nodes, with no faults except those that the test injects. Time
 * advances only on request, in steps of STEP_MS. Runs are deterministic, and all safety checks are active.
 */
import { assert, present } from "../../../src/base/assert.ts";
import { holderMs, type Member, monotonicMs, type Now } from "../../../src/base/types.ts";
import type { LeaseTiming } from "../../../src/core/lease/timing.ts";
import type { LeaderStatus } from "../../../src/node/default-lock/status.ts";
import type { TenureNode } from "../../../src/node/node.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { Core } from "../../../src/core/raft/core.ts";
import type { Configuration } from "../../../src/core/raft/entry.ts";
import { TIMING } from "../../support/timing.ts";
import type { SimulatedDns } from "./dns.ts";
import type { Environment } from "./environment.ts";
import { FaultInjector } from "../faults/faults.ts";
import { faultless } from "../configuration/faultless.ts";
import type { NodeProcess } from "./node-process.ts";
import { LinkFaults } from "../faults/link-faults.ts";
import type { Machine } from "./machine.ts";
import { type RequestTiming, type MemoryGroupLease, IMMEDIATE } from "./ports/memory-group-lease.ts";
import { outsideMicrotasks } from "./microtasks.ts";
import type { NodeSettings, Swarm } from "../configuration/swarm.ts";
import { WIRE_CHECKS } from "../invariants/wire-checks.ts";
import { World } from "./world.ts";

const STEP_MS = 10;
const LATENCY_MS = 0.25;
const DEFAULT_SLOTS = 30;
const STARTS_AT_MS = 1_000;
const SEED = 1;

export interface PodOptions extends NonNullable<NodeSettings["overrides"]> {
  readonly timing?: LeaseTiming;
}

/** Default options of every pod. */
const DEFAULT_OPTIONS = { groupLeaseDurationMs: null, drainTimeoutMs: 0, applicationTimeoutMs: 0 };

/** Its pods run only the election. */
export class NodeWorld {
  protected readonly isElectionOnly: boolean = true;
  readonly events: { readonly name: string; readonly event: NodeEvent }[] = [];
  readonly directory: SimulatedDns;
  readonly groupLease: MemoryGroupLease;
  /** The duration of a disk sync, by pod. */
  syncMs: (ordinal: number) => number = () => 0;
  /** Is called from within the step that emits the event, so a fault that it injects precedes the pod's next step. */
  onEvent: (ordinal: number, event: NodeEvent) => void = () => undefined;
  /** All pods share this clock reading. */
  readonly clock: { readonly nowMs: number; now(): Now };
  readonly #world: World;
  readonly #left = new Set<TenureNode>();
  readonly #links: LinkFaults;
  /** The undo actions of the active cuts. */
  readonly #cuts: (() => void)[] = [];

  /**
   * @param slots the number of ordinals that pods can have
   * @param faultsOf the settings for random faults, which a test takes from those that the seed has drawn
   */
  constructor(slots = DEFAULT_SLOTS, seed = SEED, faultsOf: (drawn: Swarm) => Partial<Swarm> = () => ({})) {
    const nodes = Array.from({ length: slots }, () => ({ timing: TIMING, priority: 0 }));
    const onNodeEvent = ({ name, position }: Machine, event: NodeEvent): void => {
      this.events.push({ name, event });
      this.onEvent(position, event);
    };
    this.#world = new World(
      seed,
      (drawn) => ({ ...faultless(drawn, nodes, LATENCY_MS), ...faultsOf(drawn), start: "empty", replicas: 0 }),
      { ...WIRE_CHECKS, onNodeEvent },
    );
    const { env } = this.#world;
    env.isFaultPhase = false;
    env.network.settings = env.swarm.healthyLink;
    this.directory = env.directory;
    this.directory.shuffles = false;
    this.groupLease = env.groupLease;
    this.#links = new LinkFaults({ ...env, undoLater: (undo) => this.#cuts.push(undo) > 0 });
    const { scheduler } = env;
    scheduler.nowMs = STARTS_AT_MS;
    this.clock = {
      get nowMs() {
        return scheduler.nowMs;
      },
      now: () => ({ monotonicMs: monotonicMs(scheduler.nowMs), holderMs: holderMs(scheduler.nowMs) }),
    };
  }

  get env(): Environment {
    return this.#world.env;
  }

  /** Injects the random faults of the default simulation for this long. Each is undone after its own duration. */
  injectFaults(durationMs: number): void {
    const { env } = this;
    env.isFaultPhase = true;
    env.network.settings = env.swarm.link;
    this.#world.faults ??= new FaultInjector(env);
    this.#world.faults.begin();
    this.after(durationMs, () => {
      env.isFaultPhase = false;
      env.network.settings = env.swarm.healthyLink;
      // An isolated machine would otherwise stay cut off from the API server for several group leases.
      env.api.cutOff.clear();
    });
  }

  /** Starts pods 0 to size − 1 and waits until they form one group with a holder. */
  static async formed(size: number, options: PodOptions = {}): Promise<NodeWorld> {
    const world = new this();
    for (let ordinal = 0; ordinal < size; ordinal += 1) await world.add(ordinal, options);
    await world.until("all pods follow one holder", () => {
      const follows = (ordinal: number): boolean => {
        const core = world.core(ordinal);
        return core?.members.length === size && core.lockView(world.clock.now()).leader !== null;
      };
      return world.holders().length === 1 && world.ordinals().every(follows);
    });
    return world;
  }

  /** @param before called with the node before it reads its disk */
  async add(ordinal: number, options: PodOptions = {}, before?: (node: TenureNode) => void): Promise<void> {
    this.prepare(ordinal, options);
    await this.start(ordinal, before);
  }

  /** Creates the pod without starting its sidecar. */
  prepare(ordinal: number, options: PodOptions): void {
    const machine = this.machine(ordinal);
    assert(!machine.present, "the pod must not have been added before");
    const { timing = TIMING, ...overrides } = options;
    if (options.witness === true) machine.name = witnessNameOf(ordinal);
    machine.settings = {
      timing,
      priority: 0,
      isElectionOnly: this.isElectionOnly,
      overrides: { ...DEFAULT_OPTIONS, ...overrides },
    };
    machine.present = true;
    machine.apiTiming = IMMEDIATE;
    machine.syncMs = () => this.syncMs(ordinal);
  }

  async start(ordinal: number, before: (node: TenureNode) => void = () => undefined): Promise<void> {
    const machine = this.machine(ordinal);
    assert(machine.present && !machine.running, "the pod must exist and be stopped");
    machine.start(({ node }) => before(node));
    await this.#advance(0);
  }

  /** Kills the sidecar. With "lost", the pod and its disk are deleted too. */
  async kill(ordinal: number, disk: "kept" | "lost" = "kept"): Promise<void> {
    if (disk === "lost") this.machine(ordinal).deletePod();
    else this.machine(ordinal).crash();
    await this.#advance(0);
  }

  /** Shuts the sidecar down gracefully and waits for its exit. The disk is kept. */
  async stop(ordinal: number): Promise<void> {
    void this.leave(ordinal);
    await this.until(`app-${ordinal} has left`, () => this.hasLeft(ordinal));
    await this.kill(ordinal);
  }

  /** Sends SIGTERM. Resolves when the process is ready to exit. */
  async leave(ordinal: number, drainTimeoutMs = 0): Promise<void> {
    const sidecar = this.#sidecarOf(ordinal);
    sidecar.machine.receivedSigterm = true;
    sidecar.leaving = true;
    await sidecar.node.leave(drainTimeoutMs);
    this.#left.add(sidecar.node);
  }

  hasLeft(ordinal: number): boolean {
    return this.#left.has(this.node(ordinal));
  }

  node(ordinal: number): TenureNode {
    return this.#sidecarOf(ordinal).node;
  }

  core(ordinal: number): Core | null {
    return this.machine(ordinal).sidecar?.node.replica?.core ?? null;
  }

  self(ordinal: number): Member {
    return present(this.node(ordinal).self, "the node must have an identity");
  }

  /** The ordinals of the running pods. */
  ordinals(): readonly number[] {
    return this.#world.machines.filter(({ running }) => running).map(({ position }) => position);
  }

  isMember(ordinal: number): boolean {
    const { id } = this.self(ordinal);
    return this.core(ordinal) !== null && this.members().some((member) => member.id === id);
  }

  /** The status that the pod's application would receive now. */
  status(ordinal: number): LeaderStatus {
    return present(this.node(ordinal).replica, "the node must be in a group").lock.status(this.clock.now());
  }

  /** The pods that would report leadership to their application now. */
  holders(): readonly number[] {
    return this.ordinals().filter((ordinal) => this.node(ordinal).replica !== null && this.status(ordinal).isLeader);
  }

  leader(): number {
    const leads = (ordinal: number): boolean => this.core(ordinal)?.lockView(this.clock.now()).role === "leader";
    return present(this.ordinals().findLast(leads), "a leader must exist");
  }

  /** The leader's configuration. */
  configuration(): Configuration {
    return present(this.core(this.leader()), "the leader must have a core").configuration;
  }

  members(): readonly Member[] {
    const { voters, learners } = this.configuration();
    return [...voters, ...learners];
  }

  /** The sorted names of the voters, followed by "+" and the learners if there are any. */
  roles(): string {
    const { voters, learners } = this.configuration();
    const namesOf = (members: readonly Member[]): string =>
      members
        .map(({ name }) => name)
        .toSorted()
        .join(" ");
    return learners.length === 0 ? namesOf(voters) : `${namesOf(voters)} + ${namesOf(learners)}`;
  }

  /** A running pod other than the leader. */
  follower(): number {
    const leader = this.leader();
    return present(this.ordinals().find((ordinal) => ordinal !== leader) ?? null, "a follower must exist");
  }

  /** Resigns in favor of the given pod and runs until that pod holds the lock. */
  async moveTo(ordinal: number): Promise<void> {
    const replica = present(this.node(this.leader()).replica, "the leader must be in a group");
    const moved = replica.handovers.resign(nameOf(ordinal), null);
    await this.until(`${nameOf(ordinal)} holds`, () => this.holders()[0] === ordinal);
    await moved;
  }

  /** Runs for the given time and returns the maximum number of simultaneous holders, sampled at every step. */
  async maxHolders(durationMs: number): Promise<number> {
    let max = 0;
    for (let left = durationMs; left > 0; left -= STEP_MS) {
      await this.#advance(STEP_MS);
      max = Math.max(max, this.holders().length);
    }
    return max;
  }

  /** Sets the timing of the pod's future requests to the API server. */
  setApiTiming(ordinal: number, timing: RequestTiming): void {
    this.machine(ordinal).apiTiming = timing;
  }

  /** Schedules an action in simulated time. */
  after(delayMs: number, action: () => void): void {
    this.#world.env.scheduler.after(delayMs, action);
  }

  pause(ordinal: number): void {
    this.machine(ordinal).pause();
  }

  resume(ordinal: number): void {
    this.machine(ordinal).resume();
  }

  isolate(ordinal: number): void {
    for (const { position } of this.#world.machines) if (position !== ordinal) this.cut(ordinal, position);
  }

  cut(a: number, b: number): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Drops all messages in one direction. */
  cutOneWay(from: number, to: number): void {
    this.#links.cut([[from, to]], 0);
  }

  heal(): void {
    for (const undo of this.#cuts.splice(0)) undo();
  }

  async run(durationMs: number, stepMs = STEP_MS): Promise<void> {
    const endMs = this.clock.nowMs + durationMs;
    const { scheduler } = this.#world;
    // Only a step in which something has happened needs a turn of the event loop after it.
    const stepToNextEvent = (): void => {
      const { events } = scheduler;
      while (scheduler.events === events && scheduler.nowMs < endMs)
        scheduler.runUntil(scheduler.nowMs + Math.min(stepMs, endMs - scheduler.nowMs));
    };
    while (scheduler.nowMs < endMs) await outsideMicrotasks(stepToNextEvent);
  }

  /** Runs until the condition holds. Fails after `limitMs` of simulated time. */
  async until(description: string, condition: () => boolean, limitMs = 30_000): Promise<void> {
    const endMs = this.clock.nowMs + limitMs;
    while (!condition()) {
      assert(this.clock.nowMs < endMs, `timed out after ${limitMs} ms waiting for: ${description}`);
      await this.#advance(STEP_MS);
    }
  }

  #advance(durationMs: number): Promise<void> {
    return outsideMicrotasks(() => this.#world.runUntil(this.clock.nowMs + durationMs));
  }

  machine(ordinal: number): Machine {
    return present(this.#world.machines[ordinal], `${nameOf(ordinal)} must have a slot`);
  }

  #sidecarOf(ordinal: number): NodeProcess {
    return present(this.machine(ordinal).sidecar, `${nameOf(ordinal)} must be running`);
  }
}

/** Its pods also run named locks, jobs, programs and rollouts. */
export class FeatureWorld extends NodeWorld {
  protected override readonly isElectionOnly = false;
}

/** The chart names a witness after its group, and the other members recognize it by that. */
export function witnessNameOf(ordinal: number): string {
  return `simulated-witness-${ordinal}`;
}

export function nameOf(ordinal: number): string {
  return `app-${ordinal}`;
}
