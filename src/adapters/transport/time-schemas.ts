/** Schemas for the durations and timestamps in peer messages. */
import * as v from "valibot";
import type { HolderMs } from "../../base/types.ts";
import type { OriginTimestamp } from "../../core/raft/message.ts";
import { count, type Schema } from "../schemas/state.ts";

/**
 * A duration in milliseconds, possibly fractional. The limit has 1 ms of slack, because the difference of two
 * timestamps can exceed it by a rounding error.
 */
export const durationUpTo = (maxMs: number): Schema<number> =>
  v.custom<number>(
    (value) => typeof value === "number" && value >= 0 && value <= maxMs + 1,
    "must be a duration in ms within the maximum lease duration",
  );

/** A timestamp is meaningful only to the node that created it, so any finite number is valid. */
export const timestamp = v.custom<HolderMs>((value) => Number.isFinite(value), "must be a timestamp in ms");
export const originTimestamp: Schema<OriginTimestamp> = v.object({ bootId: count, at: timestamp });
