/** The frames of test/golden/wire.json, in file order, and their decoders. */
import { readFileSync } from "node:fs";
import * as v from "valibot";
import type { PeerMessage } from "../../src/ports/transport.ts";
import { decodeAcceptorFrame, decodeHandshakeResponse, decodeHello } from "../../src/adapters/transport/codec.ts";
import { decodeDiallerFrame } from "./codec.ts";

/** By frame class: the two halves of the handshake, and later frames from the dialing or the accepting end. */
export const DECODERS = {
  hello: decodeHello,
  answer: decodeHandshakeResponse,
  dialler: decodeDiallerFrame,
  acceptor: decodeAcceptorFrame,
} as const;

const framesSchema = v.array(
  v.object({
    by: v.picklist(["hello", "answer", "dialler", "acceptor"]),
    what: v.string(),
    /** The four bytes before the body, in hex. */
    length: v.string(),
    body: v.string(),
    value: v.looseObject({ kind: v.string() }),
  }),
);

export type GoldenFrame = v.InferOutput<typeof framesSchema>[number];

/** The message that a frame of a dialler carries. */
export const messageOf = ({ body }: GoldenFrame) => decodeDiallerFrame(Buffer.from(body)) as PeerMessage;

export function goldenFrames(): readonly GoldenFrame[] {
  return readFrames(readFileSync(new URL("../golden/wire.json", import.meta.url), "utf8"));
}

export function readFrames(json: string): readonly GoldenFrame[] {
  return v.parse(framesSchema, JSON.parse(json));
}
