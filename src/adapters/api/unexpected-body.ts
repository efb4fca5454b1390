/**
 * Finds parameters in the body of a request whose route documents no body.
 *
 * Some HTTP clients cannot send a PUT without a body, so an irrelevant body of any type is accepted. The
 * content type is disregarded, because `curl -d` labels JSON as a form, and `fetch` labels both as text.
 */
import type { IncomingMessage } from "node:http";
import { parse as parseForm } from "node:querystring";
import { TenureError } from "../../base/errors.ts";
import { isRecord, parseJson } from "../../base/json.ts";
import { readBytes } from "./body.ts";

export function hasBody({ headers }: IncomingMessage): boolean {
  return (headers["content-length"] ?? "0") !== "0" || headers["transfer-encoding"] !== undefined;
}

/**
 * Returns the fields of a JSON object or a form, and no fields for any other body. Throws `body_not_json` if such a
 * body appears to set one of `names`, as malformed JSON or a multipart form can, and the errors of `readBytes`.
 */
export async function readUnexpectedBody(req: IncomingMessage, names: readonly string[]): Promise<object> {
  const text = (await readBytes(req)).toString().trim();
  // A long poll must not start after a disconnect, because its response would never emit "close" again.
  if (req.socket.destroyed) throw new TenureError("body_not_json", "the connection closed before the body was read");

  const fields = parseFields(text);
  if (fields !== null) return fields;

  const found = names.find((name) => appearsToSet(text, name));
  if (found === undefined) return {};
  const expected = "a JSON object or a URL-encoded form";
  throw new TenureError("body_not_json", `cannot read ${found} from the body: expected ${expected}; use the query`);
}

function appearsToSet(text: string, name: string): boolean {
  return new RegExp(String.raw`(?:^|[{,&?])\s*\\?["']?${name}\\?["']?\s*[:=]|; name="?${name}["\r]`, "u").test(text);
}

function parseFields(text: string): object | null {
  if (/^[\w.%-]+[=&]/u.test(text)) return parseForm(text, "&", "=", { maxKeys: 0 });
  const value = parseJson(text);
  return isRecord(value) ? value : null;
}
