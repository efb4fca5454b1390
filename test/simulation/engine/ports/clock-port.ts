/**
 * The clock port of one sidecar process: its machine's clocks and its timers. A timer may be late, and fires exactly
 * once unless it is cancelled or the process exits.
 */
import { type HolderMs, monotonicMs, type MonotonicMs, type Now } from "../../../../src/base/types.ts";
import type { Clock } from "../../../../src/ports/clock.ts";
import type { NodeProcess } from "../node-process.ts";
import type { Environment } from "../environment.ts";

/** Finer than any Node.js timer. It prevents an endless loop in which rounding wakes a node slightly too early. */
const TIMER_STEP_MS = 0.02;

/** A clock reading tagged with its process, so that probe.ts can attribute a core step to that process. */
export interface ClockReading extends Now {
  readonly sidecar: NodeProcess;
}

interface Timer {
  readonly at: MonotonicMs;
  readonly callback: () => void;
}

export class SimulatedClock implements Clock {
  /** Whether a timer's callback is running. */
  isInTimer = false;
  readonly #sidecar: NodeProcess;
  readonly #env: Environment;
  #timers: Timer[] = [];
  #alarmAtMs = Infinity;
  #version = 0;

  constructor(sidecar: NodeProcess, env: Environment) {
    this.#sidecar = sidecar;
    this.#env = env;
  }

  now(): ClockReading {
    const { machine } = this.#sidecar;
    const { nowMs } = this.#env.scheduler;
    return {
      monotonicMs: monotonicMs(machine.clock.monotonic(nowMs)),
      holderMs: machine.clock.holder(nowMs),
      sidecar: this.#sidecar,
    };
  }

  monotonic(): MonotonicMs {
    return monotonicMs(this.#sidecar.machine.clock.monotonic(this.#env.scheduler.nowMs));
  }

  holder(): HolderMs {
    return this.#sidecar.machine.clock.holder(this.#env.scheduler.nowMs);
  }

  toMonotonicNs(instant: MonotonicMs): bigint {
    return BigInt(Math.floor(instant * 1e6));
  }

  wallSeconds(): number {
    return this.#sidecar.machine.clock.wallSeconds(this.#env.scheduler.nowMs);
  }

  wakeAt(at: MonotonicMs, callback: () => void): () => void {
    if (this.#sidecar.ended) return () => undefined;
    const timer = { at, callback };
    this.#timers.push(timer);
    this.#schedule();
    return () => {
      this.#timers = this.#timers.filter((other) => other !== timer);
    };
  }

  /** The number of pending timers. */
  get timers(): number {
    return this.#timers.length;
  }

  /** The wake-up is scheduled in true time, so it must be recomputed after a pause or a change of the clock rate. */
  reschedule(): void {
    this.#alarmAtMs = Infinity;
    this.#version += 1;
    this.#schedule();
  }

  end(): void {
    this.#timers = [];
    this.#version += 1;
  }

  /** Schedules one wake-up for the earliest timer. If that timer is cancelled, the wake-up is merely spurious. */
  #schedule(): void {
    const { scheduler, prng, swarm, isFaultPhase, counters } = this.#env;
    if (this.#timers.length === 0 || this.#sidecar.machine.paused) return;
    let first = Infinity;
    for (const { at } of this.#timers) first = Math.min(first, at);
    let atMs = Math.max(
      scheduler.nowMs + TIMER_STEP_MS,
      this.#sidecar.machine.clock.whenMonotonic(first, scheduler.nowMs),
    );
    if (atMs >= this.#alarmAtMs) return;
    if (isFaultPhase && swarm.lateTimerMs > 0) {
      atMs += prng.exponential(swarm.lateTimerMs);
      counters.lateTimer += 1;
      if (atMs >= this.#alarmAtMs) return;
    }
    this.#version += 1;
    const version = this.#version;
    this.#alarmAtMs = atMs;
    scheduler.at(atMs, () => {
      if (version === this.#version) this.fireDueTimers();
    });
  }

  /** Fires all due timers. A machine also calls this when it resumes from a pause. */
  fireDueTimers(): void {
    this.#alarmAtMs = Infinity;
    this.#version += 1;
    if (this.#sidecar.machine.paused) return;
    const now = this.monotonic();
    const due = this.#timers.filter(({ at }) => at <= now);
    if (due.length > 0) this.#timers = this.#timers.filter(({ at }) => at > now);
    this.isInTimer = true;
    for (const { callback } of due) callback();
    this.isInTimer = false;
    this.#schedule();
  }
}
