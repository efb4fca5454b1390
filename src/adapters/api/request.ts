/**
 * Parses the path and query of a request.
 *
 * The query identifies the client (`?client=ID`) and requests a long poll (`?index=N&wait=30s`). Malformed values are
 * rejected, because a client whose wait is silently misread would poll in a busy loop. Unknown parameters are ignored,
 * so that later versions can add some.
 */
import type { IncomingMessage } from "node:http";
import { durationMsOf } from "../../base/duration.ts";
import { TenureError } from "../../base/errors.ts";
import { MAX_CLIENT_LENGTH } from "../../base/limits.ts";
import type { PollTerms } from "../../ports/application.ts";

/** Maximum and default value of the `wait` parameter of a long poll. */
export const MAX_WAIT_MS = 300_000;
const DEFAULT_WAIT_MS = 30_000;

export interface LongPollQuery {
  /** The change index that the client last saw. */
  readonly index: number;
  readonly waitMs: number;
}

const CLIENT = new RegExp(`^[\\w.-]{1,${MAX_CLIENT_LENGTH}}$`);
const DIGITS = /^\d{1,16}$/;
const NANOSECONDS = /^\d{1,20}$/;
const EXPECTED_DURATION = `a duration such as 30s or 500ms, from 0s to ${MAX_WAIT_MS / 1_000}s`;

/** Returns the client ID, or null if there is none. Throws `query_invalid`. */
export function parseClient(query: URLSearchParams): string | null {
  const client = singleValue(query, "client");
  if (client === null || CLIENT.test(client)) return client;
  throw invalidParameter("client", client, `1 to ${MAX_CLIENT_LENGTH} characters from A-Z, a-z, 0-9, ".", "_" and "-"`);
}

/** Returns null if the request is not a long poll. Throws `query_invalid`. */
export function parseLongPoll(query: URLSearchParams): LongPollQuery | null {
  const index = singleValue(query, "index");
  const wait = singleValue(query, "wait");
  if (index === null) {
    if (wait !== null) throw new TenureError("query_invalid", "wait requires index, the last change index received");
    return null;
  }
  return { index: parseIndex(index), waitMs: wait === null ? DEFAULT_WAIT_MS : parseWait("wait", wait) };
}

/** Returns the deadline that a holder already has, or null. Throws `query_invalid`. */
export function parseAfter(query: URLSearchParams): bigint | null {
  const after = singleValue(query, "after");
  if (after === null) return null;
  if (!NANOSECONDS.test(after)) throw invalidParameter("after", after, "the last deadlineMonotonicNs received");
  if (query.has("index")) return BigInt(after);
  throw new TenureError("query_invalid", "after requires index, the last change index received");
}

/** Throws `query_invalid`. */
export function parsePollTerms(query: URLSearchParams): PollTerms {
  const isContinuous = parseFlag(query, "continuous");
  if (isContinuous && !query.has("client")) {
    throw new TenureError("query_invalid", "continuous requires client, the ID of the process that renews");
  }
  return { acceptsStretch: parseFlag(query, "stretch"), isContinuous };
}

/** Throws `query_invalid`. */
export function parseFlag(query: URLSearchParams, name: string): boolean {
  const text = singleValue(query, name) ?? "false";
  const flag = flagOf(text);
  if (flag === null) throw invalidParameter(name, text, "true or false");
  return flag;
}

/** A parameter without a value is true. Returns null if the text is not a boolean. */
export function flagOf(text: string): boolean | null {
  const word = text.toLowerCase();
  if (word === "true" || word === "1" || word === "") return true;
  return word === "false" || word === "0" ? false : null;
}

function parseIndex(text: string): number {
  const index = DIGITS.test(text) ? Number(text) : Number.NaN;
  if (!Number.isSafeInteger(index)) throw invalidParameter("index", text, "an integer from 0 to 2^53 - 1");
  return index;
}

/** Throws `query_invalid`. */
export function parseWait(name: string, text: string): number {
  const waitMs = durationMsOf(text);
  if (waitMs !== null && waitMs <= MAX_WAIT_MS) return waitMs;
  throw invalidParameter(name, text, EXPECTED_DURATION + (DIGITS.test(text) ? " (the unit is missing)" : ""));
}

/** Throws `query_invalid` if the parameter is repeated. */
export function singleValue(parameters: URLSearchParams, name: string): string | null {
  const all = parameters.getAll(name);
  if (all.length > 1) throw invalidParameter(name, all.join(", "), "one value");
  return all[0] ?? null;
}

export function invalidParameter(name: string, text: string, expected: string): TenureError {
  return new TenureError("query_invalid", `invalid ${name} ${JSON.stringify(text.slice(0, 64))}: expected ${expected}`);
}

export function queryOf({ url = "" }: IncomingMessage): URLSearchParams {
  const queryStart = url.indexOf("?");
  return new URLSearchParams(queryStart < 0 ? "" : url.slice(queryStart + 1));
}

/** Returns the path of the request target, which may be an absolute URL. */
export function pathOf({ url = "" }: IncomingMessage): string {
  const target = url.startsWith("/") ? url : url.replace(/^https?:\/\/[^/?#]*/iu, "");
  const queryStart = target.indexOf("?");
  return queryStart < 0 ? target : target.slice(0, queryStart);
}
