/**
 * Parses and formats durations such as `250ms`, `2s`, `1.5s`, `1m` and `1h`. A number without a unit is rejected,
 * because it could mean either seconds or milliseconds.
 */
import { type SettingType, ensure } from "./setting-types.ts";

const UNITS = [
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
  ["ms", 1],
] as const;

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

/** Rounds to the nearest millisecond. */
function parseDuration(text: string): number {
  if (text === "0") return 0;
  const [, amount = "", unit] = /^(\d{1,12}(?:\.\d{1,12})?)(ms|s|m|h)?$/.exec(text) ?? [];
  ensure(amount !== "", "not a duration");
  const unitMs = UNITS.find(([name]) => name === unit)?.[1];
  ensure(unitMs !== undefined, `missing unit; use, for example, ${amount}ms or ${amount}s`);
  return Math.round(Number(amount) * unitMs);
}

/** Uses the largest unit that needs no fraction: `2s`, `1500ms`, `1h`. */
export function formatDuration(durationMs: number): string {
  const [unit, unitMs] = UNITS.find(([, ms]) => durationMs >= ms && durationMs % ms === 0) ?? ["ms", 1];
  return `${durationMs / unitMs}${unit}`;
}
