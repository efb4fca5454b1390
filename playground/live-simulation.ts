/**
 * A simulation that advances on demand as the user watches. It logs every action and is deterministic, so it can rewind
 * by replaying the log from the start, and then continue differently.
 */
import { unreachable } from "../src/base/assert.ts";
import { faultless } from "../test/simulation/configuration/faultless.ts";
import type { Machine } from "../test/simulation/engine/machine.ts";
import { LinkFaults } from "../test/simulation/faults/link-faults.ts";
import type { Swarm } from "../test/simulation/configuration/swarm.ts";
import { checkOnly, Violation } from "../test/simulation/invariants/violation.ts";
import { World } from "../test/simulation/engine/world.ts";
import { emptyRecording } from "./recorded.ts";
import { Recording } from "./recording.ts";
import { captionOfClock } from "./captions.ts";
import { type Action, WARM_UP_MS, type Scenario } from "./scenarios.ts";

/** The sidecar's defaults. */
export const TIMING = { leaseDurationMs: 2_000, clockDrift: 0.1, heartbeatIntervalMs: 400 };
/** Shortened so that the user does not have to wait long for a new group. */
const GROUP_LEASE_MS = 9_000;
const PLEDGE_MS = 6_000;
/** Much slower than a real network, so that messages are visible. */
const LATENCY_MS = 50;
const JITTER_MS = 8;
/** Clock rates within the drift bound and far beyond it. */
export const SLOW_RATE = 0.9;
export const BROKEN_RATE = 0.4;
const REPLACEMENT_DELAY_MS = 600;
/** An event may be due at this very instant, and nothing changes any more once every pod is down. */
const MIN_STEP_MS = 0.001;
const MAX_STEP_MS = 2_000;

function swarmOf(drawn: Swarm, pods: number): Swarm {
  const nodes = Array.from({ length: pods }, () => ({ timing: TIMING, priority: 0 }));
  const base = faultless(drawn, nodes, LATENCY_MS);
  const link = { ...base.link, jitterMs: JITTER_MS };
  return {
    ...base,
    link,
    healthyLink: link,
    groupLeaseMs: GROUP_LEASE_MS,
    minPledgeMs: PLEDGE_MS,
    diskMs: 2,
    readEveryMs: 100,
  };
}

/** A live or finished simulation that the player can display. */
export interface PlaybackSource {
  readonly recording: Recording;
  /** The time up to which the simulation has run. */
  readonly nowMs: number;
  /** The message of the invariant violation that ended the simulation, if any. */
  readonly violation: string | null;
  runUntil(untilMs: number): void;
  /** Runs until the next visible change, or for a short time if there is none. */
  runToNextChange(): void;
}

export class LiveSimulation implements PlaybackSource {
  readonly pods: number;
  readonly #seed: number;
  #world: World;
  #recording: Recording;
  #actions: Action[] = [];
  #violation: string | null = null;
  readonly #healers = new Map<number, () => void>();

  constructor(pods: number, seed: number) {
    this.pods = pods;
    this.#seed = seed;
    [this.#world, this.#recording] = this.#build();
  }

  get recording(): Recording {
    return this.#recording;
  }

  get nowMs(): number {
    return this.#world.scheduler.nowMs;
  }

  get violation(): string | null {
    return this.#violation;
  }

  runUntil(untilMs: number): void {
    if (this.#violation !== null || untilMs <= this.nowMs) return;
    try {
      this.#world.runUntil(untilMs);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      this.#violation = error.message;
    }
  }

  runToNextChange(): void {
    const { length } = this.#recording.moments;
    const limitMs = this.nowMs + MAX_STEP_MS;
    while (this.#violation === null && this.#recording.moments.length === length && this.nowMs < limitMs)
      this.runUntil(Math.min(Math.max(this.#world.scheduler.nextMs, this.nowMs + MIN_STEP_MS), limitMs));
  }

  hasActionAfter(atMs: number): boolean {
    return this.#actions.some((action) => action.atMs > atMs);
  }

  /** Rewinds to `atMs` and discards all later actions. */
  rewindTo(atMs: number): void {
    const actions = this.#actions.filter((action) => action.atMs <= atMs);
    this.#actions = [];
    this.#healers.clear();
    this.#violation = null;
    [this.#world, this.#recording] = this.#build();
    for (const action of actions) {
      this.runUntil(action.atMs);
      this.perform(action.kind, action.pod);
    }
    this.runUntil(atMs);
  }

  perform(kind: Action["kind"], pod: number): void {
    const machine = this.#world.machines[pod];
    if (machine === undefined || this.#violation !== null) return;
    this.#actions.push({ atMs: this.nowMs, kind, pod });
    this.#apply(kind, machine);
    this.#recording.afterEvent();
  }

  /** Runs a scenario. Each action selects its pod at the time when it is performed. */
  play({ actions }: Scenario): void {
    let chosen = 0;
    for (const { afterMs, kind, on } of actions) {
      this.runUntil(WARM_UP_MS + afterMs);
      const holder = Math.max(0, this.holder);
      if (on === "holder") chosen = holder;
      if (on === "first other") chosen = (holder + 1) % this.pods;
      if (on === "second other") chosen = (holder + 2) % this.pods;
      this.perform(kind, chosen);
    }
  }

  /** Whether the user has partitioned this pod. A pod is also isolated once all others have been partitioned. */
  isPartitioned(pod: number, atMs: number): boolean {
    const toggles = this.#actions.filter((each) => each.kind === "cut" && each.pod === pod && each.atMs <= atMs);
    return toggles.length % 2 === 1;
  }

  /** The index of the pod whose application may act, or -1 if there is none. */
  get holder(): number {
    return this.#world.machines.findIndex(({ holds }) => holds);
  }

  #build(): [World, Recording] {
    checkOnly(null);
    const recording = new Recording(emptyRecording(this.pods));
    const world = new World(this.#seed, (drawn) => swarmOf(drawn, this.pods), recording);
    recording.watch(world);
    world.begin();
    return [world, recording];
  }

  #apply(kind: Action["kind"], machine: Machine): void {
    const { env: around, scheduler: agenda } = this.#world;
    switch (kind) {
      case "kill":
        if (!machine.running) return machine.start();
        machine.crash();
        if (machine.paused) machine.resume();
        return;
      case "pause":
        return machine.paused ? machine.resume() : machine.pause();
      case "cut":
        return this.#togglePartition(machine);
      case "clock":
        return this.#changeClock(machine);
      case "lose":
        machine.deletePod();
        if (machine.paused) machine.resume();
        return agenda.after(REPLACEMENT_DELAY_MS, () => machine.start());
      case "handover":
        return this.#handOver(machine);
      case "api":
        around.api.isAway = !around.api.isAway;
        return;
      default:
        return unreachable(kind);
    }
  }

  #togglePartition(machine: Machine): void {
    const heal = this.#healers.get(machine.position);
    if (heal !== undefined) {
      this.#healers.delete(machine.position);
      return heal();
    }
    const undoLater = (undo: () => void): true => {
      this.#healers.set(machine.position, undo);
      return true;
    };
    const links = new LinkFaults({ ...this.#world.env, undoLater });
    links.cut(links.isolation(machine), 0);
  }

  /** Cycles through slow, broken and exact. A broken clock voids the guarantees, so it turns off the safety checks. */
  #changeClock(machine: Machine): void {
    const { rate } = machine.clock;
    const next = rate === 1 ? SLOW_RATE : rate === SLOW_RATE ? BROKEN_RATE : 1;
    if (next === BROKEN_RATE) checkOnly("quiet");
    machine.clock.setRate(next, this.nowMs);
    machine.clockChanged();
    this.#recording.addCaption(captionOfClock(machine.name, next));
  }

  /** The application stops working and then resigns. */
  #handOver(machine: Machine): void {
    const { application, sidecar: life } = machine;
    if (life === null || !machine.holds) return;
    const { token } = application;
    application.stop();
    machine.whenAwake(life, () => {
      life.application.resign(null, token).catch(() => undefined);
    });
  }
}
