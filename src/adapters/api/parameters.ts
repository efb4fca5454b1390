/**
 * Collects the parameters of a request from both its query and its body, and moves each one to its documented place.
 *
 * Ignoring a misplaced parameter is unsafe: without `client`, two processes hold one lock, and without `token`, a stale
 * request releases it. Only a route's own parameters are moved, so other names keep their usual treatment.
 */
import type { IncomingMessage } from "node:http";
import * as v from "valibot";
import { durationMsOf } from "../../base/duration.ts";
import { TenureError } from "../../base/errors.ts";
import { isRecord } from "../../base/json.ts";
import { Eligibility, Extension, Priority, readJson, Resignation, Transfer } from "./body.ts";
import { flagOf, invalidParameter, queryOf, singleValue } from "./request.ts";
import { hasBody, readUnexpectedBody } from "./unexpected-body.ts";

type ValueType = "integer" | "flag" | "duration";

/** The documented place of each parameter of a route. */
export interface RouteParameters {
  readonly query: readonly string[];
  /** Absent if the route documents no body. */
  readonly body?: v.ObjectEntries;
  /** The parameters that are neither text nor in COMMON_TYPES. */
  readonly types?: Readonly<Record<string, ValueType>>;
}

const COMMON_TYPES: Readonly<Record<string, ValueType>> = { index: "integer", token: "integer", wait: "duration" };

export const PARAMETERS = {
  leader: {
    query: ["client", "index", "wait", "after", "stretch", "continuous"],
    types: { stretch: "flag", continuous: "flag" },
  },
  holder: { query: ["index", "wait"] },
  watch: { query: ["client"] },
  resign: { query: ["expiring", "failed"], body: Resignation.entries, types: { expiring: "flag", failed: "flag" } },
  extend: { query: ["stretch"], body: Extension.entries, types: { stretch: "flag" } },
  transfer: { query: [], body: Transfer.entries },
  eligibility: { query: [], body: Eligibility.entries, types: { eligible: "flag" } },
  priority: { query: [], body: Priority.entries, types: { priority: "integer" } },
} as const satisfies Readonly<Record<string, RouteParameters>>;

/** The inputs for the parsers in request.ts and body.ts. */
export interface RequestParameters {
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** Throws `query_invalid` if the query and the body conflict, and the errors of reading the body. */
export async function readParameters(req: IncomingMessage, route: RouteParameters): Promise<RequestParameters> {
  const query = queryOf(req);
  if (route.body === undefined && !hasBody(req)) return { query, body: undefined };
  const sent = route.body === undefined ? await readUnexpectedBody(req, route.query) : await readJson(req);
  // The route's parser rejects any other JSON value, and states what it expects.
  if (sent !== undefined && !isRecord(sent)) return { query, body: sent };
  const fields = new Map(Object.entries(sent ?? {}));
  const parameter = (name: string): Parameter => ({ name, type: route.types?.[name] ?? COMMON_TYPES[name] });
  for (const name of route.query) moveToQuery(parameter(name), fields, query);
  for (const [name, schema] of Object.entries(route.body ?? {})) moveToBody(parameter(name), schema, query, fields);
  return { query, body: Object.fromEntries(fields) };
}

interface Parameter {
  readonly name: string;
  readonly type: ValueType | undefined;
}

function moveToQuery(parameter: Parameter, fields: Map<string, unknown>, query: URLSearchParams): void {
  const { name } = parameter;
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
  else if (decode(parameter, text) !== decode(parameter, String(value))) throw conflict(name, text, value);
}

function moveToBody(
  parameter: Parameter,
  schema: v.GenericSchema,
  query: URLSearchParams,
  fields: Map<string, unknown>,
): void {
  const { name } = parameter;
  const text = singleValue(query, name);
  if (text === null) return;

  const value = decode(parameter, text);
  const inBody = fields.get(name);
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
function decode({ name, type }: Parameter, text: string): unknown {
  if (name === "priority" && text === "null") return null;
  if (type === "integer") return /^-?\d+$/u.test(text) ? Number(text) : text;
  if (type === "flag") return flagOf(text) ?? text;
  return type === "duration" ? (durationMsOf(text) ?? text) : text;
}

function conflict(name: string, inQuery: string, inBody: unknown): TenureError {
  const values = `${quote(inQuery)} in the query and ${quote(inBody)} in the body`;
  return new TenureError("query_invalid", `conflicting values for ${name}: ${values}; send only one`);
}

function quote(value: unknown): string {
  return JSON.stringify(value).slice(0, 128);
}
