/** What the records of the log file look like. */
import * as v from "valibot";
import { AssertionError } from "../base/assert.ts";
import { term as termOf } from "../base/types.ts";
import type { Append, HardState } from "../ports/storage.ts";
import { entry, index, memberId, nameSchema, type Schema, snapshot, term } from "../schemas/state.ts";
import type { LogStart } from "./log.ts";

export const FIRST_HARD_STATE: HardState = { term: termOf(0), votedFor: null, largestPromiseMs: 0 };

const hardState = v.object({
  term,
  votedFor: v.nullable(memberId),
  largestPromiseMs: v.pipe(v.number(), v.finite(), v.minValue(0)),
});

/** The first record. */
export const logStartShape: Schema<LogStart> = v.object({
  identity: v.object({ id: memberId, name: nameSchema, podUid: v.nullable(v.string()) }),
  snapshot: v.nullable(snapshot),
  hardState,
});

/** Every further record. */
export const appendShape: Schema<Append> = v.object({
  hardState: v.exactOptional(hardState),
  truncateAfter: v.exactOptional(index),
  entries: v.array(entry),
});

/** A copy of `data`. Throws what `failure` makes of the first thing that is wrong with it. */
export function checked<T>(shape: Schema<T>, data: unknown, failure: (fault: string) => Error): T {
  const result = v.safeParse(shape, data, { abortEarly: true });
  if (result.success) return result.output;
  const [issue] = result.issues;
  throw failure(`${v.getDotPath(issue) ?? "the data"}: ${issue.message}`);
}

/** The same for what is about to be written. */
export function storable<T>(shape: Schema<T>, data: T): T {
  return checked(shape, data, (fault) => new AssertionError(`what is stored can be loaded (${fault})`));
}
