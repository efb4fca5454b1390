/**
 * The clocks of this machine.
 *
 * `now` never goes backwards, on either clock; if CLOCK_MONOTONIC did, no rule would hold any more, and
 * `clock_backwards` ends the process.
 *
 * How late the timers of the clock ran: whatever keeps this process from running shows there. A member of a group has
 * one every MAX_SLEEP_MS (src/node/runner.ts).
 */
import { closeSync, openSync, readSync } from "node:fs";
import { TenureError } from "../base/errors.ts";
import { LATENESS_WINDOW_MS } from "../base/limits.ts";
import { type MonotonicMs, monotonicMs, type Now } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";
import { HolderClock } from "./holder-clock.ts";

export class TimerLag {
  readonly #timers: { readonly at: MonotonicMs; readonly lateMs: number }[] = [];

  /** A timer that was due at `due` ran at `at`. */
  note(due: number, at: MonotonicMs): void {
    this.#timers.push({ at, lateMs: Math.max(0, at - due) });
    const first = this.#timers[0];
    if (first !== undefined && isOver(first.at, at)) this.#timers.shift();
  }

  /** `part` of the timers of the last LATENESS_WINDOW_MS were not later than this, in ms; 1: all of them. */
  percentile(part: number, now: MonotonicMs): number {
    const latenesses = this.#timers.filter(({ at }) => !isOver(at, now)).map(({ lateMs }) => lateMs);
    return latenesses.toSorted((a, b) => a - b)[Math.ceil(latenesses.length * part) - 1] ?? 0;
  }
}

function isOver(at: MonotonicMs, now: MonotonicMs): boolean {
  return now - at > LATENESS_WINDOW_MS;
}

const NS_PER_MS = 1_000_000;
const EPOCH_2025_MS = Date.UTC(2025, 0, 1);
/** setTimeout takes at most this much; a longer wait is simply woken early. */
const MAX_TIMER_MS = 2_147_483_647;
/** So late a timer may be. An awaited one is set to so much earlier, and from then on the event loop does not sleep. */
const TIMER_ERROR_MS = 3;
/** Two decimal numbers; 64 bytes are room for centuries. */
const UPTIME_BYTES = 64;

export class SystemClock implements Clock {
  readonly #holder = new HolderClock();
  readonly #lateness = new TimerLag();
  readonly #uptimeFile: number | null;
  readonly #buffer = Buffer.alloc(UPTIME_BYTES);
  #last = monotonicMs(0);

  /** @param uptimePath the boot-time clock; a machine without it (no Linux) is measured by CLOCK_MONOTONIC alone */
  constructor(uptimePath = "/proc/uptime") {
    this.#uptimeFile = openOrNull(uptimePath);
  }

  now(): Now {
    const uptimeMs = this.#uptimeMs();
    const monotonic = this.monotonic();
    return { monotonicMs: monotonic, holderMs: this.#holder.read(monotonic, uptimeMs) };
  }

  monotonic(): MonotonicMs {
    const now = monotonicMs(Number(process.hrtime.bigint()) / NS_PER_MS);
    if (now < this.#last) {
      throw new TenureError("clock_backwards", `CLOCK_MONOTONIC went from ${this.#last} ms back to ${now} ms`);
    }
    this.#last = now;
    return now;
  }

  toMonotonicNs(instant: MonotonicMs): bigint {
    return BigInt(Math.floor(instant * NS_PER_MS));
  }

  wallSeconds(): number {
    return Math.max(0, (Date.now() - EPOCH_2025_MS) / 1_000);
  }

  wakeAt(at: MonotonicMs, callback: () => void, isAwaited = false): () => void {
    const now = this.monotonic();
    const delayMs = Math.min(MAX_TIMER_MS, Math.max(0, Math.ceil(at - now)));
    if (!isAwaited || delayMs === MAX_TIMER_MS) {
      const timer = setTimeout(() => {
        this.#lateness.note(now + delayMs, this.monotonic());
        callback();
      }, delayMs);
      return () => clearTimeout(timer);
    }
    let turn: NodeJS.Immediate | null = null;
    const look = (): void => {
      if (this.monotonic() >= at) callback();
      else turn = setImmediate(look);
    };
    const timer = delayMs > TIMER_ERROR_MS ? setTimeout(look, delayMs - TIMER_ERROR_MS) : null;
    if (timer === null) turn = setImmediate(look);
    return () => {
      if (timer !== null) clearTimeout(timer);
      if (turn !== null) clearImmediate(turn);
    };
  }

  /** `part` of the timers of the last two minutes were not later than this, in ms; 1: all of them. */
  lateMs(part: number): number {
    return this.#lateness.percentile(part, this.monotonic());
  }

  close(): void {
    if (this.#uptimeFile !== null) closeSync(this.#uptimeFile);
  }

  /** The first number of the file, which has exactly two decimals. */
  #uptimeMs(): number | null {
    if (this.#uptimeFile === null) return null;
    const bytes = readSync(this.#uptimeFile, this.#buffer, 0, UPTIME_BYTES, 0);
    const seconds = Number.parseFloat(this.#buffer.toString("latin1", 0, bytes));
    return Number.isNaN(seconds) ? null : Math.round(seconds * 100) * 10;
  }
}

function openOrNull(path: string): number | null {
  try {
    return openSync(path, "r");
  } catch {
    return null;
  }
}
