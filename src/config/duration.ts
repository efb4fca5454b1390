/**
 * Durations as users write them: `250ms`, `2s`, `1.5s`, `1m`, `1h`. A bare number is refused, because it means seconds
 * to one reader and milliseconds to the next.
 */
import { type SettingType, must } from "./setting-types.ts";

const UNITS = [
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
  ["ms", 1],
] as const;

/** In ms. Both bounds are included; 0 is allowed only where `minMs` is 0. `stepMs`: 1,000 for whole seconds. */
export function duration(minMs: number, maxMs: number, stepMs: 1 | 1_000 = 1): SettingType<number> {
  const least = minMs === 0 ? "0" : formatDuration(minMs);
  const units = "with its unit: ms, s, m or h";
  return {
    allowed: `a duration from ${least} to ${formatDuration(maxMs)} ${units}${stepMs === 1 ? "" : "; whole seconds"}`,
    parse(text) {
      const durationMs = parseDuration(text);
      must(durationMs >= minMs, `shorter than ${least}`);
      must(durationMs <= maxMs, `longer than ${formatDuration(maxMs)}`);
      must(durationMs % stepMs === 0, "not a whole number of seconds");
      return durationMs;
    },
  };
}

/** To the millisecond. */
function parseDuration(text: string): number {
  if (text === "0") return 0;
  const [, amount = "", unit] = /^(\d{1,12}(?:\.\d{1,12})?)(ms|s|m|h)?$/.exec(text) ?? [];
  must(amount !== "", "not a duration");
  const unitMs = UNITS.find(([name]) => name === unit)?.[1];
  must(unitMs !== undefined, `a number without its unit: add one, as in ${amount}ms or ${amount}s`);
  return Math.round(Number(amount) * unitMs);
}

/** In the largest unit without a fraction: `2s`, `1500ms`, `1h`. */
export function formatDuration(durationMs: number): string {
  const [unit, unitMs] = UNITS.find(([, ms]) => durationMs >= ms && durationMs % ms === 0) ?? ["ms", 1];
  return `${durationMs / unitMs}${unit}`;
}
