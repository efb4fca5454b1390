/**
 * Implements the `Clock` port with the system's clocks and timers.
 *
 * Invariant: `now` never goes backwards on either clock. Lease safety depends on that, so if CLOCK_MONOTONIC does go
 * backwards, `clock_backwards` terminates the process.
 *
 * The clock also measures timer lag, which reveals anything that stalls the process. A group member produces a sample
 * at least every MAX_SLEEP_MS (src/node/runner.ts).
 */
import { closeSync, openSync, readSync } from "node:fs";
import { TenureError } from "../../base/errors.ts";
import { type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import { EPOCH_2025_MS } from "../../ports/wall-clock.ts";
import { HolderClock } from "./holder-clock.ts";

/**
 * How long an event loop delay remains visible in the metrics. It must not be lost to a scrape that timed out because
 * of that same delay, or be consumed by a different scraper.
 */
export const TIMER_LAG_WINDOW_MS = 120_000;

/** A sliding window of how late timers have fired. */
export class TimerLag {
  readonly #samples: { readonly at: MonotonicMs; readonly lateMs: number }[] = [];

  /** Records that a timer due at `due` fired at `at`. */
  record(due: number, at: MonotonicMs): void {
    this.#samples.push({ at, lateMs: Math.max(0, at - due) });
    const first = this.#samples[0];
    if (first !== undefined && isOutsideWindow(first.at, at)) this.#samples.shift();
  }

  /**
   * Returns the lag in milliseconds at a quantile of the last TIMER_LAG_WINDOW_MS. A `fraction` of 1 gives the maximum.
   */
  percentile(fraction: number, now: MonotonicMs): number {
    const lags = this.#samples.filter(({ at }) => !isOutsideWindow(at, now)).map(({ lateMs }) => lateMs);
    return lags.toSorted((a, b) => a - b)[Math.ceil(lags.length * fraction) - 1] ?? 0;
  }
}

function isOutsideWindow(at: MonotonicMs, now: MonotonicMs): boolean {
  return now - at > TIMER_LAG_WINDOW_MS;
}

const NS_PER_MS = 1_000_000;
/** The maximum delay of setTimeout. A longer wait wakes up early. */
const MAX_TIMER_MS = 2_147_483_647;
/**
 * A timer can be this late, so a precise wake-up sets its timer this much earlier and then polls on each loop
 * iteration.
 */
const SPIN_WINDOW_MS = 3;
/** /proc/uptime contains two decimal numbers. 64 bytes are enough for centuries of uptime. */
const UPTIME_BYTES = 64;

export class SystemClock implements Clock {
  readonly #holderClock = new HolderClock();
  readonly #lag = new TimerLag();
  readonly #uptimeFile: number | null;
  readonly #buffer = Buffer.alloc(UPTIME_BYTES);
  #last = monotonicMs(0);

  /**
   * @param uptimePath the boot-time clock. If the file does not exist (outside Linux), only CLOCK_MONOTONIC is used.
   */
  constructor(uptimePath = "/proc/uptime") {
    this.#uptimeFile = openOrNull(uptimePath);
  }

  now(): Now {
    const uptimeMs = this.#uptimeMs();
    const monotonic = this.monotonic();
    return { monotonicMs: monotonic, holderMs: this.#holderClock.read(monotonic, uptimeMs) };
  }

  monotonic(): MonotonicMs {
    const now = monotonicMs(Number(process.hrtime.bigint()) / NS_PER_MS);
    if (now < this.#last) {
      throw new TenureError("clock_backwards", `CLOCK_MONOTONIC went backwards from ${this.#last} ms to ${now} ms`);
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
        this.#lag.record(now + delayMs, this.monotonic());
        callback();
      }, delayMs);
      return () => clearTimeout(timer);
    }

    let immediate: NodeJS.Immediate | null = null;
    const poll = (): void => {
      if (this.monotonic() >= at) callback();
      else immediate = setImmediate(poll);
    };
    const timer = delayMs > SPIN_WINDOW_MS ? setTimeout(poll, delayMs - SPIN_WINDOW_MS) : null;
    if (timer === null) immediate = setImmediate(poll);

    return () => {
      if (timer !== null) clearTimeout(timer);
      if (immediate !== null) clearImmediate(immediate);
    };
  }

  /** Returns the timer lag at a quantile of the last two minutes. See `TimerLag.percentile`. */
  timerLagMs(fraction: number): number {
    return this.#lag.percentile(fraction, this.monotonic());
  }

  close(): void {
    if (this.#uptimeFile !== null) closeSync(this.#uptimeFile);
  }

  /** Parses the first number in the file, which is in seconds with exactly two decimals. */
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
