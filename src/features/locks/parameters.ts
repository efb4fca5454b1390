/** The parameters of the routes of named locks and shares. */
import * as v from "valibot";
import { Extension, Token } from "../../adapters/api/body.ts";
import type { RouteParameters } from "../../adapters/api/parameters.ts";
import { type LongPollQuery, parseLongPoll, parseWait, singleValue } from "../../adapters/api/request.ts";
import { TenureError } from "../../base/errors.ts";
import { MAX_LOCK_KEEP_MS, MAX_SHARED_LOCKS } from "../../base/limits.ts";

const KeepMs = v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(MAX_LOCK_KEEP_MS)), 0);
/** `keepMs` is the lock-delay: how long the lock stays unavailable after its release. */
export const LockResignation = v.strictObject(
  { token: v.optional(v.nullable(Token), null), keepMs: KeepMs },
  `an object with the optional fields "token" (1 or more) and "keepMs" (0 to ${MAX_LOCK_KEEP_MS})`,
);
const PartitionCount = v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.maxValue(MAX_SHARED_LOCKS));
/** `more` is whether the client accepts additional partitions. */
export const Share = v.strictObject(
  { of: PartitionCount, more: v.optional(v.boolean(), true) },
  `an object with "of" (1 to ${MAX_SHARED_LOCKS}, the same in all pods) and optionally "more" (boolean)`,
);

/** By the last segment of the path. `/session` is missing because it rejects every body. */
export const LOCK_PARAMETERS = {
  leader: { query: ["client", "index", "wait", "try", "fifo"], types: { try: "duration", fifo: "flag" } },
  resign: { query: ["client"], body: LockResignation.entries, types: { keepMs: "integer" } },
  extend: { query: ["client"], body: Extension.entries },
  shares: { query: ["client", "index", "wait"], body: Share.entries, types: { of: "integer", more: "flag" } },
} as const satisfies Readonly<Record<string, RouteParameters>>;

/** How a named-lock request waits. If both fields are null, it waits only briefly for the Raft leader's decision. */
export interface LockQuery {
  /** For a try-lock: how long to wait for the Raft leader's decision. A try-lock does not stay in the wait queue. */
  readonly tryMs: number | null;
  readonly poll: LongPollQuery | null;
}

/** Throws `query_invalid`. */
export function parseLockQuery(query: URLSearchParams): LockQuery {
  const text = singleValue(query, "try");
  const poll = parseLongPoll(query);
  if (text !== null && poll !== null) throw new TenureError("query_invalid", "try cannot be combined with index");
  return { tryMs: text === null ? null : parseWait("try", text), poll };
}
