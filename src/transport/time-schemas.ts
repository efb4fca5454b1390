/** Spans, instants and words, as messages have them. */
import * as v from "valibot";
import type { HolderMs } from "../base/types.ts";
import type { OriginTimestamp } from "../raft/message.ts";
import { count, type Schema } from "../schemas/state.ts";

/**
 * A span in ms, with fractions. One more than the longest: the difference of two instants may be a rounding error above
 * what was promised.
 */
export const durationUpTo = (mostMs: number): Schema<number> =>
  v.custom<number>(
    (value) => typeof value === "number" && value >= 0 && value <= mostMs + 1,
    "must be a span in ms within the longest lease",
  );

/** The receiver made it itself, so it only has to be a number. */
export const instant = v.custom<HolderMs>((value) => Number.isFinite(value), "must be an instant in ms");
export const word: Schema<OriginTimestamp> = v.object({ life: count, at: instant });
