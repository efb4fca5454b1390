/** Job records use the Unix epoch, because their times are compared with those that schedulers send. */
import type { Clock } from "./clock.ts";

export const EPOCH_2025_MS = Date.UTC(2025, 0, 1);

/** The wall clock in whole milliseconds since the Unix epoch. */
export function unixMs(clock: Pick<Clock, "wallSeconds">): number {
  return EPOCH_2025_MS + Math.round(clock.wallSeconds() * 1_000);
}
