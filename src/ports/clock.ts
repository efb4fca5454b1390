/**
 * The node's source of time.
 *
 * `now` never goes backwards: if the underlying clock does, it throws `clock_backwards` and the process exits. No lease
 * or timeout uses the wall clock; `wallSeconds` seeds the token base of a new group and the change index, and
 * supplies the timestamps of job records.
 */
import type { MonotonicMs, Now } from "../base/types.ts";

export interface Clock {
  /** Reads both clocks. The holder clock costs a system call, so prefer `monotonic` where it is sufficient. */
  now(): Now;
  monotonic(): MonotonicMs;
  /** Converts a time to nanoseconds on this machine's CLOCK_MONOTONIC, which all containers of a pod share. */
  toMonotonicNs(instant: MonotonicMs): bigint;
  /** Seconds since 2025-01-01T00:00:00Z by the wall clock, to the millisecond. */
  wallSeconds(): number;
  /**
   * Calls `callback` once, no earlier than `at`, and returns a function that cancels the timer. The timer may fire a
   * few milliseconds late. `isPrecise` reduces that delay at some CPU cost.
   */
  wakeAt(at: MonotonicMs, callback: () => void, isPrecise?: boolean): () => void;
}
