/**
 * Whole nodes in the simulated world, where nothing happens but what the test does. Time passes when the test says so,
 * in steps of STEP_MS. The same calls give the same run, and every check of the simulation looks on.
 */
import { assert, present } from "../../src/base/assert.ts";
import { holderMs, type Member, monotonicMs, type Now } from "../../src/base/types.ts";
import type { LeaseTiming } from "../../src/lease/timing.ts";
import type { LeaderStatus } from "../../src/node/default-lock/status.ts";
import type { TenureNode } from "../../src/node/node.ts";
import type { NodeEvent } from "../../src/ports/observer.ts";
import type { Core } from "../../src/raft/core.ts";
import type { Configuration } from "../../src/raft/entry.ts";
import { TIMING } from "../support/timing.ts";
import type { Directory } from "./directory.ts";
import { faultless } from "./faultless.ts";
import type { Life } from "./node-process.ts";
import { LinkFaults } from "./link-faults.ts";
import type { Machine } from "./machine.ts";
import { type Journey, type MemoryGroupLease, PROMPT } from "./ports/memory-group-lease.ts";
import { outsideMicrotasks } from "./microtasks.ts";
import type { NodeSettings } from "./swarm.ts";
import { WIRE_CHECKS } from "./invariants/wire-checks.ts";
import { World } from "./world.ts";

const STEP_MS = 10;
const LATENCY_MS = 0.25;
const MOST_PODS = 30;
const STARTS_AT_MS = 1_000;
const SEED = 1;

export interface PodOptions extends NonNullable<NodeSettings["own"]> {
  readonly timing?: LeaseTiming;
}

/** What every pod has, unless a test says otherwise. */
const OWN = { groupLeaseDurationMs: null, drainTimeoutMs: 0, applicationTimeoutMs: 0 };

export class NodeWorld {
  readonly events: { readonly name: string; readonly event: NodeEvent }[] = [];
  readonly directory: Directory;
  readonly groupLease: MemoryGroupLease;
  /** How long a sync of a pod's disk takes. */
  syncMs: (ordinal: number) => number = () => 0;
  /** That of every pod. */
  readonly clock: { readonly nowMs: number; now(): Now };
  readonly #world: World;
  readonly #left = new Set<TenureNode>();
  readonly #links: LinkFaults;
  /** What undoes each. */
  readonly #cuts: (() => void)[] = [];

  constructor() {
    const nodes = Array.from({ length: MOST_PODS }, () => ({ timing: TIMING, priority: 0 }));
    const told = ({ name }: Machine, event: NodeEvent): void => void this.events.push({ name, event });
    this.#world = new World(
      SEED,
      (drawn) => ({ ...faultless(drawn, nodes, LATENCY_MS), start: "empty", replicas: 0 }),
      { ...WIRE_CHECKS, told },
    );
    const { around } = this.#world;
    around.stormy = false;
    this.directory = around.directory;
    this.groupLease = around.groupLease;
    this.#links = new LinkFaults({ ...around, undoLater: (undo) => this.#cuts.push(undo) > 0 });
    const { agenda } = around;
    agenda.nowMs = STARTS_AT_MS;
    this.clock = {
      get nowMs() {
        return agenda.nowMs;
      },
      now: () => ({ monotonicMs: monotonicMs(agenda.nowMs), holderMs: holderMs(agenda.nowMs) }),
    };
  }

  /** Starts the pods 0 … size − 1, and waits until they are one group with a holder. */
  static async formed(size: number, options: PodOptions = {}): Promise<NodeWorld> {
    const world = new NodeWorld();
    for (let ordinal = 0; ordinal < size; ordinal += 1) await world.add(ordinal, options);
    await world.until("a holder that all follow", () => {
      const follows = (ordinal: number): boolean => {
        const core = world.core(ordinal);
        return core?.members.length === size && core.lockView(world.clock.now()).leader !== null;
      };
      return world.holders().length === 1 && world.ordinals().every(follows);
    });
    return world;
  }

  /** @param before is called with the node before it reads its disk */
  async add(ordinal: number, options: PodOptions = {}, before?: (node: TenureNode) => void): Promise<void> {
    const machine = this.#machine(ordinal);
    assert(!machine.present, "a pod is added once");
    const { timing = TIMING, ...own } = options;
    machine.settings = { timing, priority: 0, own: { ...OWN, ...own } };
    machine.present = true;
    machine.journey = PROMPT;
    machine.syncMs = () => this.syncMs(ordinal);
    await this.start(ordinal, before);
  }

  async start(ordinal: number, before: (node: TenureNode) => void = () => undefined): Promise<void> {
    const machine = this.#machine(ordinal);
    assert(machine.present && !machine.running, "a node that runs is not started");
    machine.start(({ node }) => before(node));
    await this.#pass(0);
  }

  /** The process dies; its disk stays, or goes with the pod. */
  async kill(ordinal: number, disk: "kept" | "lost" = "kept"): Promise<void> {
    if (disk === "lost") this.#machine(ordinal).die();
    else this.#machine(ordinal).crash();
    await this.#pass(0);
  }

  /** SIGTERM, then the end of the process. The disk stays where it is. */
  async stop(ordinal: number): Promise<void> {
    void this.leave(ordinal);
    await this.until(`app-${ordinal} has left`, () => this.hasLeft(ordinal));
    await this.kill(ordinal);
  }

  /** SIGTERM. Resolves once the process may end. */
  async leave(ordinal: number, drainTimeoutMs = 0): Promise<void> {
    const life = this.#life(ordinal);
    life.machine.wasToldToGo = true;
    life.leaving = true;
    await life.node.leave(drainTimeoutMs);
    this.#left.add(life.node);
  }

  hasLeft(ordinal: number): boolean {
    return this.#left.has(this.node(ordinal));
  }

  node(ordinal: number): TenureNode {
    return this.#life(ordinal).node;
  }

  core(ordinal: number): Core | null {
    return this.#machine(ordinal).life?.node.replica?.core ?? null;
  }

  self(ordinal: number): Member {
    return present(this.node(ordinal).self, "it has an identity");
  }

  /** The pods that run. */
  ordinals(): readonly number[] {
    return this.#world.machines.filter(({ running }) => running).map(({ position }) => position);
  }

  isMember(ordinal: number): boolean {
    const { id } = this.self(ordinal);
    return this.core(ordinal) !== null && this.members().some((member) => member.id === id);
  }

  /** What its application would be told at this instant. */
  standing(ordinal: number): LeaderStatus {
    return present(this.node(ordinal).replica, "it is in a group").lock.status(this.clock.now());
  }

  /** Those whose application would be told "leader" at this instant. */
  holders(): readonly number[] {
    return this.ordinals().filter((ordinal) => this.node(ordinal).replica !== null && this.standing(ordinal).isLeader);
  }

  leader(): number {
    const leads = (ordinal: number): boolean => this.core(ordinal)?.lockView(this.clock.now()).role === "leader";
    return present(this.ordinals().findLast(leads), "there is a leader");
  }

  /** The leader's configuration. */
  configuration(): Configuration {
    return present(this.core(this.leader()), "the leader has a core").configuration;
  }

  members(): readonly Member[] {
    const { voters, learners } = this.configuration();
    return [...voters, ...learners];
  }

  /** The names of the voters, then those of the learners behind a plus. */
  roles(): string {
    const { voters, learners } = this.configuration();
    const namesOf = (members: readonly Member[]): string =>
      members
        .map(({ name }) => name)
        .toSorted()
        .join(" ");
    return learners.length === 0 ? namesOf(voters) : `${namesOf(voters)} + ${namesOf(learners)}`;
  }

  /** A pod that does not lead. */
  follower(): number {
    const leader = this.leader();
    return present(this.ordinals().find((ordinal) => ordinal !== leader) ?? null, "somebody follows");
  }

  /** The application of the holder hands over, and time passes until that one holds. */
  async moveTo(ordinal: number): Promise<void> {
    const group = present(this.node(this.leader()).replica, "the leader has a group");
    const moved = group.lock.resign(nameOf(ordinal), null);
    await this.until(`${nameOf(ordinal)} holds`, () => this.holders()[0] === ordinal);
    await moved;
  }

  /** Lets time pass, and asks everyone at every step who holds; the largest number of holders at once. */
  async mostHolders(durationMs: number): Promise<number> {
    let most = 0;
    for (let left = durationMs; left > 0; left -= STEP_MS) {
      await this.#pass(STEP_MS);
      most = Math.max(most, this.holders().length);
    }
    return most;
  }

  /** Its way to the API server, from now on. */
  reachGroupLease(ordinal: number, journey: Journey): void {
    this.#machine(ordinal).journey = journey;
  }

  /** Its process stands still. */
  pause(ordinal: number): void {
    this.#machine(ordinal).pause();
  }

  resume(ordinal: number): void {
    this.#machine(ordinal).resume();
  }

  cutOff(ordinal: number): void {
    for (const { position } of this.#world.machines) if (position !== ordinal) this.cut(ordinal, position);
  }

  cut(a: number, b: number): void {
    this.mute(a, b);
    this.mute(b, a);
  }

  /** What the first one says does not arrive at the second any more. */
  mute(from: number, to: number): void {
    this.#links.cut([[from, to]], 0);
  }

  heal(): void {
    for (const undo of this.#cuts.splice(0)) undo();
  }

  async run(durationMs: number): Promise<void> {
    const endMs = this.clock.nowMs + durationMs;
    while (this.clock.nowMs < endMs) await this.#pass(Math.min(STEP_MS, endMs - this.clock.nowMs));
  }

  /** Lets time pass until it is so; fails after `limitMs` of the world's time. */
  async until(what: string, isSo: () => boolean, limitMs = 30_000): Promise<void> {
    const endMs = this.clock.nowMs + limitMs;
    while (!isSo()) {
      assert(this.clock.nowMs < endMs, `within ${limitMs} ms: ${what}`);
      await this.#pass(STEP_MS);
    }
  }

  #pass(durationMs: number): Promise<void> {
    return outsideMicrotasks(() => this.#world.runUntil(this.clock.nowMs + durationMs));
  }

  #machine(ordinal: number): Machine {
    return present(this.#world.machines[ordinal], `there is a place for ${nameOf(ordinal)}`);
  }

  #life(ordinal: number): Life {
    return present(this.#machine(ordinal).life, `${nameOf(ordinal)} runs`);
  }
}

export function nameOf(ordinal: number): string {
  return `app-${ordinal}`;
}
