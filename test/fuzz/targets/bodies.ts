/**
 * Request bodies of the lock API (src/adapters/api/body.ts), delivered in chunks as from a socket.
 *
 * An input consists of headers, a blank line and the body; `x-chunk` sets the chunk size. Invariants: a body is either
 * parsed faithfully or rejected with the right code, and a body above the size limit is never accepted.
 */
import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { Eligibility, parse, readJson, Transfer } from "../../../src/adapters/api/body.ts";
import { MAX_BODY_BYTES } from "../../../src/base/limits.ts";
import { bytesMutator, either } from "../engine/bytes.ts";
import { mutateJson } from "../engine/json.ts";
import { type Mutator, expectedError, require, same, type Target } from "../engine/target.ts";

const CODES = ["body_not_json", "body_invalid", "body_too_large"] as const;
const END = "\n\n";

function requestOf(input: Buffer): { readonly request: IncomingMessage; readonly body: Buffer } {
  const end = input.indexOf(END);
  const head = input.toString("latin1", 0, Math.max(0, end));
  const body = end < 0 ? input : input.subarray(end + END.length);
  const headers: Record<string, string> = {};
  for (const line of head.split("\n")) {
    const [name = "", ...value] = line.split(":");
    if (["content-type", "content-length", "content-encoding", "x-chunk"].includes(name))
      headers[name] = value.join(":").trim();
  }
  const size = Math.max(1, Math.floor(Number(headers["x-chunk"] ?? 0)) || body.length);
  const chunks = Array.from({ length: Math.ceil(body.length / size) }, (_, at) =>
    body.subarray(at * size, (at + 1) * size),
  );
  // Frame the body as Node's HTTP parser would: a declared length is the true one, and otherwise the body is chunked.
  if ("content-length" in headers) headers["content-length"] = String(body.length);
  else headers["transfer-encoding"] = "chunked";
  // The body parser uses only the headers and the byte stream of a request.
  return { request: Object.assign(Readable.from(chunks), { headers }) as unknown as IncomingMessage, body };
}

/** A parser may ignore a leading byte order mark (RFC 8259, 8.1). */
function textOf(body: Buffer): string {
  return body.toString().replace(/^\uFEFF/u, "");
}

/** Parses the body as each kind of command. */
function parseCommands(value: unknown): string {
  const parsers = [
    (): string => {
      const { to } = parse(Transfer, value);
      require(to === null || same(value, { to }), "the parsed target must match the body");
      return `to ${to === null ? "anyone" : "one"}`;
    },
    (): string => {
      const { eligible } = parse(Eligibility, value);
      require(same(value, { eligible }), "the parsed eligibility must match the body");
      return `eligible ${eligible}`;
    },
  ];
  return parsers
    .map((parser) => {
      try {
        return parser();
      } catch (error) {
        return expectedError(error, CODES);
      }
    })
    .join(", ");
}

/** Mutates only the part after the headers. */
const mutateBody: Mutator = (input, prng, others) => {
  const end = input.indexOf(END);
  const from = end < 0 ? 0 : end + END.length;
  const bodies = others.slice(-20).map((other) => other.subarray(Math.max(0, other.indexOf(END) + END.length)));
  return Buffer.concat([input.subarray(0, from), mutateJson(input.subarray(from), prng, bodies)]);
};

export function open(): Target {
  const seed = (head: string, body: string): Buffer => Buffer.from(`${head}${END}${body}`);
  return {
    covers: ["src/adapters/api/body.ts"],
    seeds: [
      seed("content-type: application/json", '{"to":"app-2"}'),
      seed("content-type: application/json; charset=utf-8\nx-chunk: 3", '{"eligible":false}'),
      seed(`content-encoding: identity\nx-chunk: 1`, '{"to":null}'),
      seed("content-length: 4097", "{}"),
      seed("x-chunk: 1000", JSON.stringify({ to: "x".repeat(MAX_BODY_BYTES) })),
      seed("content-encoding: gzip", ""),
    ],
    mutate: either(
      [3, mutateBody],
      [1, bytesMutator(["content-type: ", "content-length: ", "x-chunk: 1", "null", "{}", END])],
    ),
    sample: 150,
    async run(input) {
      const { request, body } = requestOf(input);
      try {
        const value = await readJson(request);
        require(body.length <= MAX_BODY_BYTES, "a body above the size limit must be rejected");
        require(value === undefined
          ? body.length === 0
          : same(value, JSON.parse(textOf(body))), "the parsed value must match the body");
        return parseCommands(value);
      } catch (error) {
        return expectedError(error, CODES);
      }
    },
  };
}
