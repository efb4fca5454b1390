/**
 * A stream of frames, split into chunks (src/adapters/transport/frame.ts).
 *
 * An input is the number of split points, the split points (one byte each) and the stream. Invariant: chunking does not
 * affect the decoded frames, and the first invalid length ends the stream.
 */
import { TenureError } from "../../../src/base/errors.ts";
import { MAX_HANDSHAKE_FRAME_BYTES } from "../../../src/base/limits.ts";
import { FrameReader } from "../../../src/adapters/transport/frame.ts";
import { bytesMutator, either, MAX_INPUT_BYTES } from "../engine/bytes.ts";
import { mutateJson } from "../engine/json.ts";
import { type Mutator, expectedError, require, type Target } from "../engine/target.ts";
import { goldenBodies } from "./golden.ts";

const LIMIT = MAX_HANDSHAKE_FRAME_BYTES;
const MAX_CUTS = 8;

interface Parts {
  readonly cuts: readonly number[];
  readonly stream: Buffer;
}

function partsOf(input: Buffer): Parts {
  const count = (input[0] ?? 0) % (MAX_CUTS + 1);
  return { cuts: [...input.subarray(1, 1 + count)], stream: input.subarray(1 + count) };
}

function joined({ cuts, stream }: Parts): Buffer {
  return Buffer.concat([Buffer.from([cuts.length, ...cuts]), stream]).subarray(0, MAX_INPUT_BYTES);
}

/** A reference decoder. The last element describes how the stream ends. */
function referenceDecode(stream: Buffer): readonly string[] {
  const frames: string[] = [];
  let at = 0;
  while (stream.length - at >= 4) {
    const length = stream.readUInt32BE(at);
    if (length === 0) return [...frames, "frame_malformed"];
    if (length > LIMIT) return [...frames, "frame_too_large"];
    if (stream.length - at - 4 < length) return [...frames, "inside"];
    frames.push(stream.toString("latin1", at + 4, at + 4 + length));
    at += 4 + length;
  }
  return [...frames, at < stream.length ? "inside" : "between"];
}

function inChunks({ cuts, stream }: Parts): readonly string[] {
  const reader = new FrameReader(LIMIT);
  const frames: string[] = [];
  // A split point is an offset in a short stream, and a fraction of 256 in a long one.
  const edges = cuts.map((cut) =>
    stream.length < 256 ? cut % (stream.length + 1) : Math.floor((cut / 256) * stream.length),
  );
  let from = 0;
  try {
    for (const edge of [...edges.sort((a, b) => a - b), stream.length]) {
      reader.add(stream.subarray(from, edge));
      for (let frame = reader.next(); frame !== null; frame = reader.next()) frames.push(frame.toString("latin1"));
      from = edge;
    }
    return [...frames, reader.hasPartialFrame ? "inside" : "between"];
  } catch (error) {
    expectedError(error, ["frame_malformed", "frame_too_large"]);
    return [...frames, error instanceof TenureError ? error.code : ""];
  }
}

/** Replaces or inserts one frame, with a correct length prefix. */
const mutateFrames: Mutator = (input, prng, others) => {
  const { cuts, stream } = partsOf(input);
  const bodies = referenceDecode(stream).slice(0, -1);
  const at = prng.below(bodies.length);
  const old = Buffer.from(bodies[at] ?? "{}", "latin1");
  const body = prng.oneIn(2)
    ? mutateJson(old, prng, others)
    : Buffer.alloc(prng.pick([1, 3, 4, 5, 255, LIMIT - 1, LIMIT, LIMIT + 1]), 0x61);
  const next = bodies.toSpliced(at, prng.oneIn(3) ? 0 : 1, body.toString("latin1"));
  const framed = next.map((text) => {
    const header = Buffer.alloc(4);
    header.writeUInt32BE(text.length);
    return Buffer.concat([header, Buffer.from(text, "latin1")]);
  });
  const newCuts = prng.oneIn(2) ? cuts : Array.from({ length: prng.below(MAX_CUTS + 1) }, () => prng.below(256));
  return joined({ cuts: newCuts, stream: Buffer.concat(framed) });
};

export function open(): Target {
  const bodies = goldenBodies(["hello", "dialler"]).slice(0, 4);
  const stream = Buffer.concat(
    bodies.flatMap((body) => [Buffer.from([0, 0, body.length >> 8, body.length & 255]), body]),
  );
  return {
    covers: ["src/adapters/transport/frame.ts"],
    seeds: [
      joined({ cuts: [], stream }),
      joined({ cuts: [1, 2, 60, 200], stream }),
      Buffer.from("\0GET / HTTP/1.1\r\n"),
    ],
    mutate: either(
      [3, mutateFrames],
      [2, bytesMutator(["\0\0\0\u0001", "\0\0\u0010\0", "\0\0\u0010\u0001", "\u0016\u0003\u0001"])],
    ),
    run(input) {
      const parts = partsOf(input);
      const expected = referenceDecode(parts.stream);
      const found = inChunks(parts);
      require(found.length === expected.length, "the frames must not depend on the chunking");
      require(found.every((frame, at) => frame === expected[at]), "each frame must equal the one that was sent");
      return `${Math.min(found.length, 3)} ${found.at(-1)}`;
    },
  };
}
