/**
 * Reads and validates the JSON bodies of POST and PUT requests.
 *
 * A body has at most MAX_BODY_BYTES; the excess is discarded as it arrives. An empty body is accepted with any content
 * type, because `curl -d ''` sends one as a form. Unknown fields are rejected: ignoring a misspelled `to` would hand
 * the lock to a pod that the caller did not choose.
 */
import { isUtf8 } from "node:buffer";
import { type IncomingMessage, ServerResponse } from "node:http";
import express from "express";
import * as v from "valibot";
import { messageOf, TenureError } from "../../base/errors.ts";
import { parseJson } from "../../base/json.ts";
import { MAX_BODY_BYTES, MAX_NAME_LENGTH, MAX_PRIORITY } from "../../base/limits.ts";
import { fencingToken } from "../../base/types.ts";

const Target = v.optional(v.nullable(v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_NAME_LENGTH))), null);
export const Token = v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.transform(fencingToken));

/** A null `to` means any pod, and a null `token` means the current tenure. */
export const Resignation = v.strictObject(
  { to: Target, token: v.optional(v.nullable(Token), null) },
  'an object with the optional fields "token" (positive integer) and "to" (pod name)',
);
export const Extension = v.strictObject({ token: Token }, 'an object with "token" (positive integer)');
export const Transfer = v.strictObject({ to: Target }, 'an object with the optional field "to" (pod name)');
export const Eligibility = v.strictObject({ eligible: v.boolean() }, '{"eligible":true} or {"eligible":false}');
export const Priority = v.strictObject(
  { priority: v.nullable(v.pipe(v.number(), v.integer(), v.minValue(0), v.maxValue(MAX_PRIORITY))) },
  `an object with "priority" (an integer from 0 to ${MAX_PRIORITY}, or null for TENURE_PRIORITY)`,
);

/** The schema's message describes what it expects. Throws `body_invalid`. */
export function parse<Output>(schema: v.GenericSchema<unknown, Output> & { message: string }, body: unknown): Output {
  const parsed = v.safeParse(schema, body === undefined ? {} : body);
  // valibot accepts an array as an object.
  if (parsed.success && !Array.isArray(body)) return parsed.output;
  throw new TenureError("body_invalid", `invalid request body: expected ${schema.message}`);
}

const JSON_TYPE = /^application\/json\s*(?:;|$)/i;

/**
 * Express's raw body parser. `express.json()` does not fit the
 * released API: it accepts invalid UTF-8, and rejects a charset parameter such as ISO-8859-1 even on an empty body.
 */
const parseRawBody = express.raw({
  type: ({ headers }) => headers["content-length"] !== "0",
  limit: MAX_BODY_BYTES,
  inflate: false,
});

/** Returns the parsed body, or undefined if it is empty. Throws `body_too_large` or `body_not_json`. */
export async function readJson(req: IncomingMessage): Promise<unknown> {
  const bytes = await readBytes(req);
  if (bytes.length === 0) return undefined;
  const { "content-type": type = "application/json" } = req.headers;
  if (!JSON_TYPE.test(type)) {
    throw new TenureError(
      "body_not_json",
      `unsupported Content-Type ${JSON.stringify(type)}: expected application/json`,
    );
  }
  const value = isUtf8(bytes) ? parseJson(bytes.toString("utf8")) : undefined;
  if (value !== undefined) return value;
  throw new TenureError("body_not_json", "the request body is not valid JSON in UTF-8");
}

/** Throws `body_too_large`, or `body_not_json` if the body is compressed or incomplete. */
export async function readBytes(req: IncomingMessage): Promise<Buffer> {
  // The middleware signature requires a response, but the parser never uses it.
  const error = await new Promise<unknown>((resolve) => {
    parseRawBody(req, new ServerResponse(req), resolve);
  });
  if (error instanceof Error && "type" in error && error.type === "entity.too.large") {
    throw new TenureError("body_too_large", `the body is larger than ${MAX_BODY_BYTES} bytes`);
  }
  if (error !== undefined) throw new TenureError("body_not_json", `cannot read the request body: ${messageOf(error)}`);
  // The parser skips a request whose connection has closed. That must not pass for an empty body, which would drop
  // the request's token and target.
  if (!("body" in req)) throw new TenureError("body_not_json", "the connection closed before the body was read");
  return Buffer.isBuffer(req.body) ? req.body : Buffer.alloc(0);
}
