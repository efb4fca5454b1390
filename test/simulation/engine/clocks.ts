/**
 * The clocks of one machine, as functions of true time.
 *
 * CLOCK_MONOTONIC and the holder clock never go backwards and run at the same rate, within the drift bound. While the
 * machine is suspended, CLOCK_MONOTONIC stops and the holder clock keeps running. The wall clock may be stepped.
 */
import { assert } from "../../../src/base/assert.ts";
import { type HolderMs, holderMs } from "../../../src/base/types.ts";

/** The wall-clock time at which every simulation starts, in ms since 2025-01-01. */
export const WALL_EPOCH_MS = 60_000_000_000;

export class MachineClock {
  #trueMs: number;
  #monotonicMs: number;
  #holderMs: number;
  #rate: number;
  #suspended = false;
  /** The offset of the wall clock from true time. */
  wallErrorMs = 0;

  /**
   * @param offsetMs the reading of both clocks at `trueMs`
   * @param rate clock milliseconds per millisecond of true time
   */
  constructor(trueMs: number, offsetMs: number, rate: number) {
    assert(rate > 0, "the clock rate must be positive");
    this.#trueMs = trueMs;
    this.#monotonicMs = offsetMs;
    this.#holderMs = offsetMs;
    this.#rate = rate;
  }

  get rate(): number {
    return this.#rate;
  }

  get suspended(): boolean {
    return this.#suspended;
  }

  monotonic(trueMs: number): number {
    return this.#suspended ? this.#monotonicMs : this.#monotonicMs + this.#elapsed(trueMs);
  }

  holder(trueMs: number): HolderMs {
    return holderMs(this.#holderMs + this.#elapsed(trueMs));
  }

  wallSeconds(trueMs: number): number {
    return (WALL_EPOCH_MS + trueMs + this.wallErrorMs) / 1_000;
  }

  /** The true time at which CLOCK_MONOTONIC will reach `target` at the current rate. */
  whenMonotonic(target: number, trueMs: number): number {
    return trueMs + Math.max(0, target - this.monotonic(trueMs)) / this.#rate;
  }

  /** The true time at which the holder clock will reach `target` at the current rate. */
  whenHolder(target: number, trueMs: number): number {
    return trueMs + Math.max(0, target - this.holder(trueMs)) / this.#rate;
  }

  setRate(rate: number, trueMs: number): void {
    assert(rate > 0, "the clock rate must be positive");
    this.#rebase(trueMs);
    this.#rate = rate;
  }

  setSuspended(suspended: boolean, trueMs: number): void {
    this.#rebase(trueMs);
    this.#suspended = suspended;
  }

  #rebase(trueMs: number): void {
    const [monotonicMs, holder] = [this.monotonic(trueMs), this.holder(trueMs)];
    this.#trueMs = trueMs;
    this.#monotonicMs = monotonicMs;
    this.#holderMs = holder;
  }

  #elapsed(trueMs: number): number {
    assert(trueMs >= this.#trueMs, "true time must not go backwards");
    return (trueMs - this.#trueMs) * this.#rate;
  }
}
