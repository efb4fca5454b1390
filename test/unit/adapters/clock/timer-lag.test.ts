/** Tests the sliding window of timer lag. */
import { expect, it } from "vitest";
import { monotonicMs } from "../../../../src/base/types.ts";
import { TimerLag, TIMER_LAG_WINDOW_MS } from "../../../../src/adapters/clock/system-clock.ts";

it("reports 0 without samples, and for a timer that fired early", () => {
  const lag = new TimerLag();
  expect(lag.percentile(1, monotonicMs(0))).toBe(0);
  lag.record(10, monotonicMs(9.8));
  expect(lag.percentile(1, monotonicMs(10))).toBe(0);
});

it("reports a stall for exactly two minutes, with or without later samples", () => {
  const lag = new TimerLag();
  lag.record(1_000, monotonicMs(1_700));
  const end = 1_700 + TIMER_LAG_WINDOW_MS;
  expect(lag.percentile(1, monotonicMs(end))).toBe(700);
  expect(lag.percentile(1, monotonicMs(end + 1))).toBe(0);
  for (let at = 2_000; at <= end; at += 500) lag.record(at - 2, monotonicMs(at));
  expect(lag.percentile(1, monotonicMs(end))).toBe(700);
  expect(lag.percentile(0.99, monotonicMs(end))).toBe(2);
  expect(lag.percentile(1, monotonicMs(end + 1))).toBe(2);
});
