/**
 * One pod of a lock world: a core and the named locks beside it, without the rest of the node, and processes that use
 * the locks. A sidecar can be killed while its processes go on.
 */
import { assert } from "../../../src/base/assert.ts";
import { type Member, type MonotonicMs, monotonicMs, type Now } from "../../../src/base/types.ts";
import type { LockEffects, LockInput } from "../../../src/lock-protocol/effect.ts";
import { LockStateMachine } from "../../../src/lock-protocol/state-machine.ts";
import type { LockMessage } from "../../../src/lock-protocol/message.ts";
import { Core } from "../../../src/raft/core.ts";
import type { Input } from "../../../src/raft/effect.ts";
import type { Message } from "../../../src/raft/message.ts";
import { MachineClock } from "../clocks.ts";
import { type Disk, written } from "../../support/disk.ts";
import { baseOf, hardStateOf, votersOf } from "../../support/entries.ts";
import type { LockWorld } from "./world.ts";
import { FOREVER, TIMING } from "../../support/timing.ts";
import { Sharer } from "./sharer.ts";
import { Worker } from "./worker.ts";

interface Life {
  readonly core: Core;
  readonly locks: LockStateMachine;
}

export class LockPod {
  readonly world: LockWorld;
  readonly self: Member;
  readonly clock: MachineClock;
  readonly workers: readonly Worker[];
  readonly sharers: readonly Sharer[];
  #disk: Disk = { hardState: hardStateOf(0), entries: [], snapshot: null };
  #life: Life | null = null;
  /** The planned wake-up, as true time. */
  #wakeMs = Infinity;

  constructor(world: LockWorld, self: Member) {
    const { chance } = world;
    const { workers, sharers } = world.options;
    this.world = world;
    this.self = self;
    const drift = TIMING.clockDrift * world.options.drift;
    this.clock = new MachineClock(0, chance.between(1_000, 100_000), 1 + chance.between(-drift, drift));
    this.workers = Array.from({ length: workers }, (_, at) => new Worker(this, `${self.name}-${at}`));
    this.sharers = Array.from({ length: sharers }, (_, at) => new Sharer(this, `${self.name}-share-${at}`));
  }

  get isRunning(): boolean {
    return this.#life !== null;
  }

  get now(): Now {
    const { nowMs } = this.world.agenda;
    return { monotonicMs: monotonicMs(this.clock.monotonic(nowMs)), holderMs: this.clock.holder(nowMs) };
  }

  get locks(): LockStateMachine {
    assert(this.#life !== null, "a pod that runs has locks");
    return this.#life.locks;
  }

  get leads(): boolean {
    return this.#life !== null && this.#life.core.leadershipView().leads !== null;
  }

  start(): void {
    const { hardState, entries, snapshot } = this.#disk;
    const { size } = this.world.options;
    const base = snapshot ?? { ...baseOf(votersOf(size)), lock: [], removed: [] };
    const startedAt = this.now;
    const core = new Core({
      self: this.self,
      timing: TIMING,
      priority: 0,
      seed: this.world.chance.below(2 ** 31),
      base,
      tokenBase: 0,
      lock: base.lock,
      removed: base.removed,
      hardState,
      entries,
      bootedAt: startedAt,
      groupLeaseEnd: FOREVER,
    });
    this.#life = { core, locks: new LockStateMachine({ core, self: this.self, timing: TIMING, startedAt }) };
    this.#sleep();
  }

  /** Calls back at that instant of this pod's clock. */
  whenMonotonic(at: MonotonicMs, callback: () => void): void {
    const { agenda } = this.world;
    agenda.at(Math.max(agenda.nowMs, this.clock.whenMonotonic(at, agenda.nowMs)), callback);
  }

  /** The sidecar dies. What its processes were told, they go by. */
  kill(): void {
    this.#life = null;
    this.#wakeMs = Infinity;
  }

  hear(from: Member, message: Message | LockMessage): void {
    switch (message.kind) {
      case "lockAsk":
      case "lockTell":
      case "lockTable":
        return this.ask({ kind: "message", from, message });
      default:
        return this.step({ kind: "message", from, message });
    }
  }

  /** A step of the core, as the node makes it. */
  step(input: Input): void {
    const life = this.#life;
    if (life === null) return;
    const effects = life.core.step(input, this.now);
    this.#disk = written(this.#disk, effects);
    for (const { to, message } of effects.send) this.world.send(this.self, to, message);
    const last = effects.persist?.entries.at(-1);
    if (last !== undefined) return this.step({ kind: "persisted", index: last.index, term: last.term });
    this.ask({ kind: "look" });
  }

  /** A step of the locks. */
  ask(input: LockInput): void {
    if (this.#life === null) return;
    const effects: LockEffects = this.#life.locks.step(input, this.now);
    for (const { to, message } of effects.send) this.world.send(this.self, to, message);
    if (effects.reserve > 0) this.step({ kind: "reserve", entries: effects.reserve });
    if (effects.changed.length > 0) {
      const changed = new Set(effects.changed);
      for (const worker of this.workers) if (worker.waitsFor(changed)) worker.look();
    }
    this.#sleep();
  }

  #sleep(): void {
    const life = this.#life;
    if (life === null) return;
    const { agenda } = this.world;
    const ends = [life.core.wakeAt(this.now), life.locks.wakeAt(this.now) ?? Infinity];
    const atMs = this.clock.whenMonotonic(Math.min(...ends), agenda.nowMs) + 0.001;
    if (atMs >= this.#wakeMs) return;
    this.#wakeMs = atMs;
    agenda.at(atMs, () => {
      if (this.#life !== life || this.#wakeMs !== atMs) return;
      this.#wakeMs = Infinity;
      this.step({ kind: "tick" });
    });
  }
}
