/**
 * A workload as the chart deploys it: with the default settings, and with witnesses that the Service does not list. It
 * measures the time without a leader. Call its methods outside of microtasks; see microtasks.ts.
 */
import { present } from "../../src/base/assert.ts";
import type { Machine } from "./machine.ts";
import { FeatureWorld } from "./node-world.ts";
import type { RequestTiming } from "./ports/memory-group-lease.ts";
import { DEFAULT_TIMING } from "./scenario.ts";
import type { Swarm } from "./swarm.ts";

export type Kind = "pods" | "witnesses";

/** Each kind has twice as many slots as it can have pods, so that replacements get other names. */
const SLOTS: Readonly<Record<Kind, readonly number[]>> = { pods: [0, 1, 2, 3, 4, 5, 6, 7], witnesses: [8, 9, 10, 11] };
const STEP_MS = 100;
const OPTIONS = { timing: DEFAULT_TIMING, applicationTimeoutMs: 20_000 };
const API_TIMEOUT_MS = 20_000;
const SWARM: Partial<Swarm> = {
  // Each pod has an application that acts on its deadlines, which the safety checks compare.
  processes: 1,
  readEveryMs: DEFAULT_TIMING.heartbeatIntervalMs,
  // The rest applies only during `injectFaults`. Faults last about as long as the witnesses take to release a group.
  every: { crash: 20_000, terminate: 30_000, pause: 15_000, partition: 15_000, clog: 30_000, isolate: 40_000 },
  repairMs: 5_000,
  atHolder: 0.7,
  apiFault: 0.05,
  crashInStep: 0.001,
};

export class WitnessedWorkload {
  readonly world: FeatureWorld;
  /** The number of replicas of each kind. */
  readonly wanted: Record<Kind, number>;
  /** The pods that are neither deleted nor lost, the oldest first. */
  readonly live: Record<Kind, readonly Machine[]> = { pods: [], witnesses: [] };
  /** The total time in which the workload has had a pod, but no application has led. */
  leaderlessMs = 0;
  readonly #started: Record<Kind, number> = { pods: 0, witnesses: 0 };
  /** The Service lists the pods of a dead node until they are replaced. */
  readonly #lost = new Set<Machine>();
  readonly #api: RequestTiming;

  constructor(seed: number, wanted: Record<Kind, number>, apiLatencyMs: number) {
    const world = new FeatureWorld(SLOTS.pods.length + SLOTS.witnesses.length, seed, () => SWARM);
    this.world = world;
    this.wanted = { ...wanted };
    // The two runs can elect different pods, so all pods must run the same application.
    for (const machine of world.env.machines) machine.variant = seed;
    this.#api = { requestMs: apiLatencyMs / 2, responseMs: apiLatencyMs / 2, timeoutMs: API_TIMEOUT_MS };
    world.directory.isTerminating = (slot) =>
      SLOTS.pods.includes(slot) && (world.machine(slot).running || this.#lost.has(world.machine(slot)));
  }

  get isLeaderless(): boolean {
    return this.live.pods.length > 0 && !SLOTS.pods.some((slot) => this.world.machine(slot).holds);
  }

  add(kind: Kind): void {
    const slots = SLOTS[kind];
    const machine = this.world.machine(present(slots[this.#started[kind] % slots.length], "the slot must exist"));
    this.#started[kind] += 1;
    if (this.live[kind].includes(machine) || machine.running) return this.add(kind);
    machine.role = kind === "pods" ? "worker" : "web";
    this.world.prepare(machine.position, { ...OPTIONS, witness: kind === "witnesses" });
    machine.apiTiming = this.#api;
    this.live[kind] = [...this.live[kind], machine];
    this.#act(() => machine.start());
  }

  /** Starts the missing pods. */
  fill(...kinds: readonly Kind[]): void {
    if (kinds.includes("pods")) this.#lost.clear();
    for (const kind of kinds) while (this.live[kind].length < this.wanted[kind]) this.add(kind);
  }

  /** Sends SIGTERM, and kills the pods that are still running after the grace period. */
  delete(machines: readonly Machine[], graceMs: number): void {
    this.#forget(machines);
    for (const machine of machines) {
      const { pods } = machine;
      // An application that exits early by chance would shorten the shutdown in only one of the two runs.
      this.#act(() => machine.terminate(0, false));
      this.world.after(graceMs, () => machine.pods === pods && machine.deletePod());
    }
  }

  /** The nodes of these pods die. */
  lose(machines: readonly Machine[]): void {
    this.#forget(machines);
    for (const machine of machines) {
      this.#lost.add(machine);
      this.#act(() => machine.deletePod());
    }
  }

  /** Begins a fault on each of the pods, and ends it after the given time. */
  disturb(machines: readonly Machine[], fault: "crash" | "stall", durationMs: number): void {
    for (const machine of machines) this.#act(() => (fault === "crash" ? machine.crash() : machine.pause()));
    this.run(durationMs);
    for (const machine of machines) this.#act(() => (fault === "crash" ? machine.start() : machine.resume()));
  }

  /** Drops the messages from one kind of pod to the other until the world heals, also for future pods. */
  cutFrom(kind: Kind): void {
    const others = SLOTS[kind === "pods" ? "witnesses" : "pods"];
    for (const from of SLOTS[kind]) for (const to of others) this.world.cutOneWay(from, to);
  }

  setApiAvailable(isAvailable: boolean, machines = this.world.env.machines): void {
    const timing = isAvailable ? this.#api : { ...this.#api, requestMs: Infinity, timeoutMs: STEP_MS };
    for (const machine of machines) machine.apiTiming = timing;
  }

  run(durationMs: number): void {
    const { scheduler } = this.world.env;
    for (let passedMs = 0; passedMs < durationMs; passedMs += STEP_MS) {
      scheduler.runUntil(scheduler.nowMs + STEP_MS);
      if (this.isLeaderless) this.leaderlessMs += STEP_MS;
    }
  }

  runWhile(condition: () => boolean, limitMs: number): void {
    for (let passedMs = 0; passedMs < limitMs && condition(); passedMs += STEP_MS) this.run(STEP_MS);
  }

  /** Lets the random faults of the default simulation overlap, with mixed applications and disks that take time. */
  injectFaults(durationMs: number): void {
    const { world } = this;
    world.syncMs = () => world.env.prng.exponential(20);
    for (const machine of world.env.machines) {
      machine.apiTiming = null;
      machine.variant = machine.position;
    }
    world.injectFaults(durationMs);
    this.run(durationMs);
  }

  #forget(machines: readonly Machine[]): void {
    for (const machine of machines) machine.present = false;
    for (const kind of ["pods", "witnesses"] as const)
      this.live[kind] = this.live[kind].filter((machine) => !machines.includes(machine));
  }

  /** Runs the action as an event, so that its microtasks and the checks follow it. */
  #act(action: () => void): void {
    const { scheduler } = this.world.env;
    scheduler.after(0, action);
    scheduler.runUntil(scheduler.nowMs);
  }
}
