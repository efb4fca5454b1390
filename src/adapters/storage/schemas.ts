/** Schemas for the records of the WAL. */
import * as v from "valibot";
import { AssertionError } from "../../base/assert.ts";
import { term as termOf } from "../../base/types.ts";
import type { Append, HardState } from "../../ports/storage.ts";
import {
  encodeEntry,
  entry,
  groupIdSchema,
  index,
  jobs,
  memberId,
  nameSchema,
  type Schema,
  snapshot,
  term,
  tokenBase,
  withEncodedJobs,
} from "../schemas/state.ts";
import type { LogStart } from "./log.ts";

export const INITIAL_HARD_STATE: HardState = { term: termOf(0), votedFor: null, largestPromiseMs: 0 };

const duration = v.pipe(v.number(), v.finite(), v.minValue(0));
const hardState = v.object({ term, votedFor: v.nullable(memberId), largestPromiseMs: duration });
const release = v.object({
  groupId: groupIdSchema,
  tokenBase,
  ticket: v.nullable(v.string()),
  inheritance: v.object({ longestLeaseMs: v.exactOptional(duration), jobs }),
});

/** The first record. */
export const logStartSchema: Schema<LogStart> = v.object({
  identity: v.object({ id: memberId, name: nameSchema, podUid: v.nullable(v.string()) }),
  release: v.exactOptional(release),
  snapshot: v.nullable(snapshot),
  hardState,
});

/** Every record after the first. */
export const appendSchema: Schema<Append> = v.object({
  hardState: v.exactOptional(hardState),
  truncateAfter: v.exactOptional(index),
  entries: v.array(entry),
});

/** The inverse of `logStartSchema`. */
export function encodeLogStart(start: LogStart): unknown {
  const { release: stored } = start;
  return {
    ...start,
    ...(stored && { release: { ...stored, inheritance: withEncodedJobs(stored.inheritance) } }),
    snapshot: start.snapshot && withEncodedJobs(start.snapshot),
  };
}

/** The inverse of `appendSchema`. */
export function encodeAppend(batch: Append): unknown {
  return { ...batch, entries: batch.entries.map(encodeEntry) };
}

/** Returns a validated copy of `data`. Throws the result of `toError` for the first problem found. */
export function parseOrThrow<T>(schema: Schema<T>, data: unknown, toError: (problem: string) => Error): T {
  const result = v.safeParse(schema, data, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  throw toError(`${v.getDotPath(issue) ?? "the data"}: ${issue.message}`);
}

/** Validates data before it is written, so that the storage never writes a record that it could not load. */
export function assertStorable(start: LogStart): LogStart {
  const toError = (problem: string): Error => new AssertionError(`stored data must be loadable (${problem})`);
  return parseOrThrow(logStartSchema, encodeLogStart(start), toError);
}
