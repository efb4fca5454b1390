/**
 * Reads the JSON body of a request, of at most MAX_BODY_BYTES. What a client sends beyond them is thrown away as it
 * comes, so that it can read the refusal. express.json() would answer only after the last byte.
 *
 * An empty body is taken with any content type: that is what `curl -d ''` sends.
 *
 * What the bodies of POST and PUT may be. A key that is not known is refused: a misspelt `to` that is ignored would
 * hand the lock to a pod that nobody chose.
 */
import { isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";
import * as v from "valibot";
import { TenureError } from "../base/errors.ts";
import { MAX_BODY_BYTES, MAX_LOCK_KEEP_MS, MAX_NAME_LENGTH, MAX_SHARED_LOCKS } from "../base/limits.ts";
import { fencingToken, type FencingToken } from "../base/types.ts";

const To = v.optional(v.nullable(v.pipe(v.string(), v.minLength(1), v.maxLength(MAX_NAME_LENGTH))), null);
const Token = v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.transform(fencingToken));
const Resignation = v.strictObject({ to: To, token: v.optional(v.nullable(Token), null) });
const Keep = v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0), v.maxValue(MAX_LOCK_KEEP_MS)), 0);
const LockResignation = v.strictObject({ token: v.optional(v.nullable(Token), null), keepMs: Keep });
const ShareRequest = v.strictObject({
  of: v.pipe(v.number(), v.safeInteger(), v.minValue(1), v.maxValue(MAX_SHARED_LOCKS)),
  more: v.optional(v.boolean(), true),
});
const Transfer = v.strictObject({ to: To });
const Eligibility = v.strictObject({ eligible: v.boolean() });

/** `to` null: anybody. `token` is that of the tenure that is given up; null: the present one. Throws `body_invalid`. */
export function parseResignation(body: unknown): { readonly to: string | null; readonly token: FencingToken | null } {
  return parse(Resignation, body, '{"token":<the one you give up>,"to":"<name of a pod>"}, or less');
}

/** `keepMs`: for how long nobody is to have the lock. Throws `body_invalid`. */
export function parseLockResignation(body: unknown): { readonly token: FencingToken | null; readonly keepMs: number } {
  const allowed = `{"token":<the one you give up>,"keepMs":<0 to ${MAX_LOCK_KEEP_MS}>}, or less`;
  return parse(LockResignation, body, allowed);
}

/** `of`: into how many locks the set is shared out. `more`: the process takes more of them. Throws `body_invalid`. */
export function parseShare(body: unknown): { readonly of: number; readonly more: boolean } {
  return parse(
    ShareRequest,
    body,
    `{"of":<1 to ${MAX_SHARED_LOCKS}, the same in all pods>}, and "more":false to get no more`,
  );
}

/** The target named by the body of a transfer; null for "any". Throws `body_invalid`. */
export function parseTarget(body: unknown): string | null {
  return parse(Transfer, body, '{"to":"<name of a pod>"}, {} or nothing').to;
}

/** Throws `body_invalid`. */
export function parseEligibility(body: unknown): boolean {
  return parse(Eligibility, body, '{"eligible":true} or {"eligible":false}').eligible;
}

function parse<Schema extends v.GenericSchema>(schema: Schema, body: unknown, allowed: string): v.InferOutput<Schema> {
  const parsed = v.safeParse(schema, body === undefined ? {} : body);
  // To valibot, a list is an object.
  if (parsed.success && !Array.isArray(body)) return parsed.output;
  throw new TenureError("body_invalid", `the body is ${allowed}`);
}

const JSON_TYPE = /^application\/json\s*(?:;|$)/i;

/**
 * The parsed body; undefined when there is none. Throws `body_too_large` or `body_not_json`. Never settles when the
 * client goes away: there is nobody left to answer.
 */
export async function readJson(req: IncomingMessage): Promise<unknown> {
  const bytes = await readBounded(req);
  if (bytes.length === 0) return undefined;
  const { "content-type": type = "application/json", "content-encoding": encoding = "identity" } = req.headers;
  if (!JSON_TYPE.test(type)) {
    throw new TenureError("body_not_json", `Content-Type is ${JSON.stringify(type)}; allowed: application/json`);
  }
  if (encoding.toLowerCase() !== "identity") {
    throw new TenureError("body_not_json", `Content-Encoding is ${JSON.stringify(encoding)}; allowed: none`);
  }
  try {
    if (isUtf8(bytes)) return JSON.parse(bytes.toString("utf8")) as unknown;
  } catch {
    // Refused as well.
  }
  throw new TenureError("body_not_json", "the body is not JSON in UTF-8");
}

function readBounded(req: IncomingMessage): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const refuse = (): void => {
      req.off("data", keep);
      req.resume();
      reject(new TenureError("body_too_large", `the body is larger than ${MAX_BODY_BYTES} bytes`));
    };
    const chunks: Buffer[] = [];
    let length = 0;
    const keep = (chunk: Buffer): void => {
      length += chunk.length;
      if (length > MAX_BODY_BYTES) refuse();
      else chunks.push(chunk);
    };
    if (Number(req.headers["content-length"] ?? 0) > MAX_BODY_BYTES) {
      refuse();
      return;
    }
    req.on("data", keep);
    req.once("end", () => resolve(Buffer.concat(chunks)));
  });
}
