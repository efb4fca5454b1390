/**
 * The body of one frame that a peer sends after the handshake (src/adapters/transport/codec.ts, schemas.ts).
 *
 * Invariant: the result is `frame_malformed` or a schema-valid message that round-trips. Unknown fields are dropped.
 */
import { decodeAcceptorFrame } from "../../../src/adapters/transport/codec.ts";
import type { WireFrame } from "../../../src/adapters/transport/wire.ts";
import { mutateJson } from "../engine/json.ts";
import { expectedError, require, same, type Target } from "../engine/target.ts";
import { goldenBodies } from "./golden.ts";
import { decodeDiallerFrame, encode, fromWire, toSchemaInput } from "../../support/codec.ts";

const HEADER_BYTES = 4;

function decoded(body: Buffer, decode: (body: Buffer) => WireFrame): string {
  try {
    const value = decode(body);
    const again = decode(encode(value).subarray(HEADER_BYTES));
    require(same(value, again), "a decoded message must round-trip");
    const isDropped = value.kind === "refusal" || value.kind === "unknown";
    require(isDropped ||
      isPartOf(toSchemaInput(value), fromWire(JSON.parse(body.toString()))), "a decoded message must match its frame");
    return value.kind;
  } catch (error) {
    return expectedError(error, ["frame_malformed"]);
  }
}

/** The frame may have additional fields from a later version, and `states` that this one reads as unknown. */
function isPartOf(part: unknown, whole: unknown): boolean {
  if (typeof part !== "object" || part === null) return same(part, whole);
  if (typeof whole !== "object" || whole === null) return false;
  const fields = new Map(Object.entries(whole));
  const isWholeList = !Array.isArray(part) || part.length === fields.size;
  return (
    isWholeList && Object.entries(part).every(([name, field]) => name === "states" || isPartOf(field, fields.get(name)))
  );
}

export function open(): Target {
  return {
    covers: ["src/adapters/transport/codec.ts", "src/adapters/transport/schemas.ts"],
    seeds: goldenBodies(["dialler", "acceptor"]),
    mutate: mutateJson,
    run(body) {
      const outcome = decoded(body, decodeAcceptorFrame);
      return `${decoded(body, decodeDiallerFrame)}${outcome.startsWith("frame_malformed") ? "" : ` / ${outcome}`}`;
    },
  };
}
