/** The setting type for durations, and their formatting in messages. */
import { DURATION_UNITS, parseDuration } from "../base/duration.ts";
import { type SettingType, ensure } from "./setting-types.ts";

/** A duration in ms, between inclusive bounds. A `stepMs` of 1,000 allows only whole seconds. */
export function duration(minMs: number, maxMs: number, stepMs: 1 | 1_000 = 1): SettingType<number> {
  const minimum = minMs === 0 ? "0" : formatDuration(minMs);
  const units = "with its unit: ms, s, m or h";
  return {
    allowed: `a duration from ${minimum} to ${formatDuration(maxMs)} ${units}${stepMs === 1 ? "" : "; whole seconds"}`,
    parse(text) {
      const durationMs = parseDuration(text);
      ensure(durationMs >= minMs, `shorter than ${minimum}`);
      ensure(durationMs <= maxMs, `longer than ${formatDuration(maxMs)}`);
      ensure(durationMs % stepMs === 0, "not a whole number of seconds");
      return durationMs;
    },
  };
}

/** Uses the largest unit that needs no fraction: `2s`, `1500ms`, `1h`. */
export function formatDuration(durationMs: number): string {
  const [unit, unitMs] = DURATION_UNITS.find(([, ms]) => durationMs >= ms && durationMs % ms === 0) ?? ["ms", 1];
  return `${durationMs / unitMs}${unit}`;
}
