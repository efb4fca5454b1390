/**
 * Collects the parameters of a request from both its query and its body, and moves each one to its documented place.
 *
 * Ignoring a misplaced parameter is unsafe: without `client`, two processes hold one lock, and without `token`, a stale
 * request releases it. Only a route's own parameters are moved, so other names keep their usual treatment.
 */
import type { IncomingMessage } from "node:http";
import * as v from "valibot";
import { parseDuration } from "../base/duration.ts";
import { TenureError } from "../base/errors.ts";
import { BODY_FIELDS, isJsonObject, readJson } from "./body.ts";
import { flagOf, invalidParameter, queryOf, singleValue } from "./request.ts";
import { hasBody, readUnexpectedBody } from "./unexpected-body.ts";

interface RouteParameters {
  readonly query: readonly string[];
  /** Absent if the route documents no body. */
  readonly body?: v.ObjectEntries;
}

/** The documented place of each parameter. `/session` is missing because it rejects every body. */
const ROUTES = {
  "/leader": { query: ["client", "index", "wait", "after", "stretch", "continuous"] },
  "/holder": { query: ["index", "wait"] },
  "/watch": { query: ["client"] },
  "/resign": { query: ["expiring", "failed"], body: BODY_FIELDS.resignation },
  "/extend": { query: ["stretch"], body: BODY_FIELDS.extension },
  "/transfer": { query: [], body: BODY_FIELDS.transfer },
  "/eligibility": { query: [], body: BODY_FIELDS.eligibility },
  "/priority": { query: [], body: BODY_FIELDS.priority },
  "/program": { query: [], body: BODY_FIELDS.program },
  "/relay": { query: [], body: BODY_FIELDS.relay },
  "/workload": { query: [], body: BODY_FIELDS.workload },
  "/locks/{lock}/leader": { query: ["client", "index", "wait", "try", "fifo"] },
  "/locks/{lock}/resign": { query: ["client"], body: BODY_FIELDS.lockResignation },
  "/locks/{lock}/extend": { query: ["client"], body: BODY_FIELDS.extension },
  "/shares/{set}": { query: ["client", "index", "wait"], body: BODY_FIELDS.share },
  "/cluster/locks": { query: ["prefix"] },
  "/cluster/revoke": { query: [], body: BODY_FIELDS.revocation },
  "/cluster/transfer": { query: [], body: BODY_FIELDS.transfer },
  "/jobs/forget": { query: [], body: BODY_FIELDS.jobName },
} as const satisfies Readonly<Record<string, RouteParameters>>;

const INTEGERS: ReadonlySet<string> = new Set([
  "index",
  "token",
  "keepMs",
  "of",
  "priority",
  "status",
  "startTimeoutMs",
  "held",
  "rejected",
]);
const FLAGS: ReadonlySet<string> = new Set(["stretch", "continuous", "expiring", "failed", "fifo", "more", "eligible"]);
const DURATIONS: ReadonlySet<string> = new Set(["wait", "try"]);

/** The inputs for the parsers in request.ts and body.ts. */
export interface RequestParameters {
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** Throws `query_invalid` if the query and the body conflict, and the errors of reading the body. */
export async function readParameters(req: IncomingMessage, path: keyof typeof ROUTES): Promise<RequestParameters> {
  const route: RouteParameters = ROUTES[path];
  const query = queryOf(req);
  if (route.body === undefined && !hasBody(req)) return { query, body: undefined };
  const sent = route.body === undefined ? await readUnexpectedBody(req, route.query) : await readJson(req);
  // The route's parser rejects any other JSON value, and states what it expects.
  if (sent !== undefined && !isJsonObject(sent)) return { query, body: sent };
  const fields = new Map(Object.entries(sent ?? {}));
  for (const name of route.query) moveToQuery(name, fields, query);
  for (const [name, schema] of Object.entries(route.body ?? {})) moveToBody(name, schema, query, fields);
  return { query, body: Object.fromEntries(fields) };
}

function moveToQuery(name: string, fields: Map<string, unknown>, query: URLSearchParams): void {
  const value = fields.get(name);
  fields.delete(name);
  if (isUnset(name, value)) return;
  // JSON.parse rounds other numbers, which could turn two client IDs into one.
  if (typeof value !== "string" && typeof value !== "boolean" && !Number.isSafeInteger(value)) {
    const expected = "one string, boolean or integer below 2^53";
    throw new TenureError("body_invalid", `invalid ${name} ${quote(value)} in the body: expected ${expected}`);
  }
  const text = singleValue(query, name);
  if (text === null) query.set(name, String(value));
  else if (decode(name, text) !== decode(name, String(value))) throw conflict(name, text, value);
}

function moveToBody(name: string, schema: v.GenericSchema, query: URLSearchParams, fields: Map<string, unknown>): void {
  const text = singleValue(query, name);
  if (text === null) return;
  const [value, inBody] = [decode(name, text), fields.get(name)];
  // An unset shell variable leaves an empty value. A request without a token could release another process's lock.
  if (text === "" && (name !== "token" || !isUnset(name, inBody))) return;
  if (!isUnset(name, inBody) && inBody !== value) throw conflict(name, text, inBody);
  const [issue] = v.safeParse(schema, value).issues ?? [];
  if (issue !== undefined) {
    const isLength = issue.type.endsWith("_length");
    throw invalidParameter(name, text, `${isLength ? "a length " : ""}${issue.expected ?? `a valid ${name}`}`);
  }
  fields.set(name, value);
}

/** Serializers write null for a field that is not set. Only for `priority` is null a value of its own. */
function isUnset(name: string, value: unknown): boolean {
  return value === undefined || (value === null && name !== "priority");
}

/** Returns the value that the text stands for. Malformed text is returned unchanged, for validation to reject. */
function decode(name: string, text: string): unknown {
  if (name === "priority" && text === "null") return null;
  if (INTEGERS.has(name)) return /^-?\d+$/u.test(text) ? Number(text) : text;
  if (FLAGS.has(name)) return flagOf(text) ?? text;
  try {
    return DURATIONS.has(name) ? parseDuration(text) : text;
  } catch {
    return text;
  }
}

function conflict(name: string, inQuery: string, inBody: unknown): TenureError {
  const values = `${quote(inQuery)} in the query and ${quote(inBody)} in the body`;
  return new TenureError("query_invalid", `conflicting values for ${name}: ${values}; send only one`);
}

function quote(value: unknown): string {
  return JSON.stringify(value).slice(0, 128);
}
