/**
 * The internal limits that a seed lowers, so that a small workload reaches them. Each limit is drawn independently, and
 * otherwise keeps its production value.
 */
import type { Prng } from "./prng.ts";

/** The range from which each lowered limit is drawn. */
const RANGES = {
  /** The messages that a clogged link queues. */
  maxStuckMessages: [4, 64],
} as const;

type LimitName = keyof typeof RANGES;
export type LoweredLimits = Readonly<Partial<Record<LimitName, number>>>;

/** Each limit has a counter of the times that it was reached. */
export const LIMIT_COUNTERS = Object.keys(RANGES) as readonly LimitName[];
export type LimitCounter = (typeof LIMIT_COUNTERS)[number];

export function drawLimits(prng: Prng): LoweredLimits {
  const lowered = Object.entries(RANGES).filter(() => prng.happens(0.5));
  return Object.fromEntries(lowered.map(([name, [low, high]]) => [name, Math.floor(prng.logUniform(low, high + 1))]));
}
