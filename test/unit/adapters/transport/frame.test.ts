/** Tests that framing is independent of chunk boundaries, and that an invalid length is rejected cheaply. */
import { queryObjects } from "node:v8";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { TenureError } from "../../../../src/base/errors.ts";
import { MAX_FRAME_BYTES } from "../../../../src/base/limits.ts";
import { FrameReader, frameOf } from "../../../../src/adapters/transport/frame.ts";
import { rawFrame } from "../../../support/raw-peer.ts";

const LIMIT = 20_000;

function readAll(reader: FrameReader, chunks: readonly Buffer[]): string[] {
  const frames: string[] = [];
  for (const chunk of chunks) {
    reader.add(chunk);
    for (let frame = reader.next(); frame !== null; frame = reader.next()) frames.push(frame.toString("latin1"));
  }
  return frames;
}

function codeOf(run: () => unknown): string | null {
  try {
    run();
    return null;
  } catch (error) {
    return error instanceof TenureError ? error.code : `not a TenureError: ${String(error)}`;
  }
}

/** Splits `bytes` at the given offsets. */
function split(bytes: Buffer, offsets: readonly number[]): Buffer[] {
  const edges = [0, ...[...offsets].map((offset) => offset % (bytes.length + 1)).sort((a, b) => a - b), bytes.length];
  return edges.slice(1).map((end, at) => bytes.subarray(edges[at], end));
}

describe("framing", () => {
  it("yields the same frames however the stream is split", async () => {
    const bodies = fc.array(fc.string({ minLength: 1, maxLength: 9_000, unit: "binary-ascii" }), { maxLength: 8 });
    const offsets = fc.array(fc.nat(), { maxLength: 40 });
    await fc.assert(
      fc.property(bodies, offsets, (texts, at) => {
        const stream = Buffer.concat(texts.map(rawFrame));
        expect(readAll(new FrameReader(LIMIT), split(stream, at))).toEqual(texts);
      }),
      { numRuns: 300 },
    );
  });

  it("reassembles frames that arrive one byte at a time", () => {
    const stream = Buffer.concat(["a", "bc", "d".repeat(5_000)].map(rawFrame));
    const chunks = [...stream].map((byte) => Buffer.from([byte]));
    expect(readAll(new FrameReader(LIMIT), chunks)).toEqual(["a", "bc", "d".repeat(5_000)]);
  });

  it("does not keep a chunk that it has consumed", () => {
    const reader = new FrameReader(LIMIT);
    class Marker {
      readonly name = "chunk";
    }
    const read = (): string[] => readAll(reader, [Object.assign(rawFrame("a"), { marker: new Marker() })]);
    expect(read()).toEqual(["a"]);
    // This collects the garbage first.
    expect(queryObjects(Marker, { format: "count" })).toBe(0);
    expect(reader.hasPartialFrame).toBe(false);
  });

  it("prefixes a frame with its length in bytes, not characters", () => {
    expect(frameOf("é")).toEqual(Buffer.from([0, 0, 0, 2, 0xc3, 0xa9]));
  });

  it("accepts a frame at the limit and rejects one byte more", () => {
    const reader = new FrameReader(10);
    expect(readAll(reader, [rawFrame("x".repeat(10))])).toEqual(["x".repeat(10)]);
    expect(codeOf(() => readAll(reader, [rawFrame("x".repeat(11))]))).toBe("frame_too_large");
  });

  it("rejects a length of 0", () => {
    expect(codeOf(() => readAll(new FrameReader(LIMIT), [Buffer.alloc(4)]))).toBe("frame_malformed");
  });

  it("rejects an oversized frame from its header alone", () => {
    const reader = new FrameReader(LIMIT);
    const header = Buffer.from([0xff, 0xff, 0xff, 0xff]);
    expect(readAll(reader, [header.subarray(0, 3)])).toEqual([]);
    expect(codeOf(() => readAll(reader, [header.subarray(3)]))).toBe("frame_too_large");
  });

  it("applies a new limit from the next frame", () => {
    const reader = new FrameReader(4);
    reader.add(Buffer.concat([rawFrame("abcd"), rawFrame("x".repeat(100))]));
    expect(reader.next()?.toString()).toBe("abcd");
    reader.setLimit(100);
    expect(reader.next()?.length).toBe(100);
  });

  it("allocates memory for received bytes, not for the declared length", () => {
    const reader = new FrameReader(MAX_FRAME_BYTES);
    const header = Buffer.alloc(4);
    header.writeUInt32BE(MAX_FRAME_BYTES);
    const before = process.memoryUsage().arrayBuffers;
    const readers = Array.from({ length: 64 }, () => new FrameReader(MAX_FRAME_BYTES));
    for (const each of [reader, ...readers]) readAll(each, [header, Buffer.from("x")]);
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(8 * MAX_FRAME_BYTES);
    expect(reader.hasPartialFrame).toBe(true);
  });

  it("reassembles a large frame from small chunks in linear time", () => {
    const reader = new FrameReader(MAX_FRAME_BYTES);
    const stream = rawFrame("x".repeat(MAX_FRAME_BYTES));
    const chunks = Array.from({ length: Math.ceil(stream.length / 16) }, (_, at) =>
      stream.subarray(at * 16, at * 16 + 16),
    );
    const startMs = performance.now();
    expect(readAll(reader, chunks)).toHaveLength(1);
    // Copying the whole buffer for each of 65,536 chunks would move 34 GB, which takes 3.4 s at 10 GB/s.
    expect(performance.now() - startMs).toBeLessThan(1_500);
  });

  it("recognizes HTTP and TLS in an implausible length", () => {
    const messageOf = (bytes: Buffer): string => {
      try {
        readAll(new FrameReader(LIMIT), [bytes]);
        return "";
      } catch (error) {
        return String(error);
      }
    };
    expect(messageOf(Buffer.from("GET / HTTP/1.1\r\n"))).toContain('"GET "');
    expect(messageOf(Buffer.from([0x16, 0x03, 0x01, 0x02, 0x00]))).toContain("TLS");
    expect(messageOf(Buffer.from([0x15, 0x03, 0x03, 0x00, 0x02]))).toContain("TLS");
    expect(messageOf(Buffer.from([0xfe, 0x03, 0x03, 0x00, 0x02]))).not.toContain("bytes read");
  });

  it("throws only TenureError for arbitrary input", async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.array(fc.nat(), { maxLength: 5 }), (bytes, at) => {
        const code = codeOf(() => readAll(new FrameReader(64), split(Buffer.from(bytes), at)));
        expect([null, "frame_malformed", "frame_too_large"]).toContain(code);
      }),
      { numRuns: 500 },
    );
  });

  it("refuses to encode a frame above MAX_FRAME_BYTES", () => {
    expect(frameOf("x".repeat(MAX_FRAME_BYTES)).length).toBe(MAX_FRAME_BYTES + 4);
    expect(codeOf(() => frameOf("x".repeat(MAX_FRAME_BYTES + 1)))).toBe("frame_too_large");
  });
});
