/**
 * One pod of a LockWorld: a Raft core and the named-lock state machine, without the rest of the node, and the clients
 * that use the locks. The sidecar can be killed while its clients keep running.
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
import { type Disk, applyWrites } from "../../support/disk.ts";
import { baseOf, hardStateOf, votersOf } from "../../support/entries.ts";
import type { LockWorld } from "./world.ts";
import { FOREVER, TIMING } from "../../support/timing.ts";
import { Sharer } from "./sharer.ts";
import { Worker } from "./worker.ts";

interface Sidecar {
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
  #sidecar: Sidecar | null = null;
  /** The next scheduled wake-up, in true time. */
  #wakeMs = Infinity;

  constructor(world: LockWorld, self: Member) {
    const { prng } = world;
    const { workers, sharers } = world.options;
    this.world = world;
    this.self = self;
    const drift = TIMING.clockDrift * world.options.drift;
    this.clock = new MachineClock(0, prng.between(1_000, 100_000), 1 + prng.between(-drift, drift));
    this.workers = Array.from({ length: workers }, (_, at) => new Worker(this, `${self.name}-${at}`));
    this.sharers = Array.from({ length: sharers }, (_, at) => new Sharer(this, `${self.name}-share-${at}`));
  }

  get isRunning(): boolean {
    return this.#sidecar !== null;
  }

  get now(): Now {
    const { nowMs } = this.world.agenda;
    return { monotonicMs: monotonicMs(this.clock.monotonic(nowMs)), holderMs: this.clock.holder(nowMs) };
  }

  get locks(): LockStateMachine {
    assert(this.#sidecar !== null, "the sidecar must be running");
    return this.#sidecar.locks;
  }

  get leads(): boolean {
    return this.#sidecar !== null && this.#sidecar.core.leadershipView().leading !== null;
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
      seed: this.world.prng.below(2 ** 31),
      base,
      tokenBase: 0,
      lock: base.lock,
      removed: base.removed,
      hardState,
      entries,
      bootedAt: startedAt,
      groupLeaseEnd: FOREVER,
    });
    this.#sidecar = { core, locks: new LockStateMachine({ core, self: this.self, timing: TIMING, startedAt }) };
    this.#scheduleWake();
  }

  /** Runs the callback when this pod's monotonic clock reaches `at`. */
  whenMonotonic(at: MonotonicMs, callback: () => void): void {
    const { agenda } = this.world;
    agenda.at(Math.max(agenda.nowMs, this.clock.whenMonotonic(at, agenda.nowMs)), callback);
  }

  /** Kills the sidecar. Its clients keep acting until their issued deadlines. */
  kill(): void {
    this.#sidecar = null;
    this.#wakeMs = Infinity;
  }

  receive(from: Member, message: Message | LockMessage): void {
    switch (message.kind) {
      case "lockReport":
      case "lockUpdate":
      case "lockTable":
        return this.stepLocks({ kind: "message", from, message });
      default:
        return this.step({ kind: "message", from, message });
    }
  }

  /** Steps the Raft core and carries out its effects, as the node would. */
  step(input: Input): void {
    const sidecar = this.#sidecar;
    if (sidecar === null) return;
    const effects = sidecar.core.step(input, this.now);
    this.#disk = applyWrites(this.#disk, effects);
    for (const { to, message } of effects.send) this.world.send(this.self, to, message);
    const last = effects.persist?.entries.at(-1);
    if (last !== undefined) return this.step({ kind: "persisted", index: last.index, term: last.term });
    this.stepLocks({ kind: "tick" });
  }

  /** Steps the named-lock state machine and carries out its effects. */
  stepLocks(input: LockInput): void {
    if (this.#sidecar === null) return;
    const effects: LockEffects = this.#sidecar.locks.step(input, { ...this.now, wallMs: 0 });
    for (const { to, message } of effects.send) this.world.send(this.self, to, message);
    if (effects.reserve > 0) this.step({ kind: "reserve", entries: effects.reserve });
    if (effects.changed.length > 0) {
      const changed = new Set(effects.changed);
      for (const worker of this.workers) if (worker.waitsFor(changed)) worker.poll();
    }
    this.#scheduleWake();
  }

  #scheduleWake(): void {
    const sidecar = this.#sidecar;
    if (sidecar === null) return;
    const { agenda } = this.world;
    const ends = [sidecar.core.wakeAt(this.now), sidecar.locks.wakeAt(this.now) ?? Infinity];
    const atMs = this.clock.whenMonotonic(Math.min(...ends), agenda.nowMs) + 0.001;
    if (atMs >= this.#wakeMs) return;
    this.#wakeMs = atMs;
    agenda.at(atMs, () => {
      if (this.#sidecar !== sidecar || this.#wakeMs !== atMs) return;
      this.#wakeMs = Infinity;
      this.step({ kind: "tick" });
    });
  }
}
