/** How late timers ran, by whole distributions of them. */
import { expect, it } from "vitest";
import { LATENESS_WINDOW_MS } from "../../../src/base/limits.ts";
import { monotonicMs } from "../../../src/base/types.ts";
import { TimerLag } from "../../../src/clock/system-clock.ts";

it("is 0 before there was a timer, and for one that came a moment early", () => {
  const lateness = new TimerLag();
  expect(lateness.percentile(1, monotonicMs(0))).toBe(0);
  lateness.note(10, monotonicMs(9.8));
  expect(lateness.percentile(1, monotonicMs(10))).toBe(0);
});

it("shows a stall for two minutes, with or without further timers, and then no more", () => {
  const lateness = new TimerLag();
  lateness.note(1_000, monotonicMs(1_700));
  const end = 1_700 + LATENESS_WINDOW_MS;
  expect(lateness.percentile(1, monotonicMs(end))).toBe(700);
  expect(lateness.percentile(1, monotonicMs(end + 1))).toBe(0);
  for (let at = 2_000; at <= end; at += 500) lateness.note(at - 2, monotonicMs(at));
  expect(lateness.percentile(1, monotonicMs(end))).toBe(700);
  expect(lateness.percentile(0.99, monotonicMs(end))).toBe(2);
  expect(lateness.percentile(1, monotonicMs(end + 1))).toBe(2);
});
