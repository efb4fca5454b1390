/**
 * Finds parameters in the body of a request whose route documents no body.
 *
 * Some HTTP clients cannot send a PUT without a body, so an irrelevant body of any type and size is accepted. The
 * content type is disregarded, because `curl -d` labels JSON as a form, and `fetch` labels both as text.
 */
import type { IncomingMessage } from "node:http";
import { parse as parseForm } from "node:querystring";
import { finished } from "node:stream/promises";
import { TenureError } from "../../base/errors.ts";
import { isRecord, parseJson } from "../../base/json.ts";
import { MAX_BODY_BYTES } from "../../base/limits.ts";

/** Longer than a parameter's name with its punctuation, so that a name is found even if it spans two chunks. */
const OVERLAP_LENGTH = 64;

export function hasBody({ headers }: IncomingMessage): boolean {
  return (headers["content-length"] ?? "0") !== "0" || headers["transfer-encoding"] !== undefined;
}

/**
 * Returns the fields of a JSON object or a form, and no fields for any other body. Throws `body_not_json` if such a
 * body appears to set one of `names`, as malformed JSON or a multipart form can, or if the client has disconnected.
 */
export async function readUnexpectedBody(req: IncomingMessage, names: readonly string[]): Promise<object> {
  const name = `(${names.join("|")})`;
  const assignment = new RegExp(String.raw`[{,&?]\s*\\?["']?${name}\\?["']?\s*[:=]|; name="?${name}["\r]`, "u");

  const chunks: Buffer[] = [];
  let size = 0;
  let window = "&";
  let found: string | undefined;
  req.on("data", (chunk: Buffer) => {
    size += chunk.length;
    if (size <= MAX_BODY_BYTES) chunks.push(chunk);
    window = window.slice(-OVERLAP_LENGTH) + chunk.toString("latin1");
    found ??= assignment.exec(window)?.slice(1).join("");
  });

  const error = await finished(req).catch((cause: unknown) => cause);
  // A long poll must not start after a disconnect, because its response would never emit "close" again.
  if (error !== undefined || req.socket.destroyed) {
    throw new TenureError("body_not_json", "the connection closed before the body was read");
  }

  const fields = size > MAX_BODY_BYTES ? null : parseFields(Buffer.concat(chunks).toString().trim());
  if (fields !== null || found === undefined) return fields ?? {};
  const expected = `a JSON object or a URL-encoded form of at most ${MAX_BODY_BYTES} bytes`;
  throw new TenureError("body_not_json", `cannot read ${found} from the body: expected ${expected}; use the query`);
}

function parseFields(text: string): object | null {
  if (/^[\w.%-]+[=&]/u.test(text)) return parseForm(text, "&", "=", { maxKeys: 0 });
  const value = parseJson(text);
  return isRecord(value) ? value : null;
}
