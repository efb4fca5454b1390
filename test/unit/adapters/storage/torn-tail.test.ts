/**
 * Tests that a torn, unacknowledged append is truncated and that earlier records are kept. Also tests that an intact
 * file of another version is not reported as corrupt.
 */
import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";
import { FILE_HEADER_BYTES, RECORD_HEADER_BYTES } from "../../../../src/adapters/storage/wal-format.ts";
import {
  bytesOf,
  contentsAfter,
  corruptAt,
  load,
  longLog,
  recordOfLength,
  withFile,
} from "../../../support/storage-contents.ts";
import { MEMBER_LIFECYCLE } from "../../../support/storage-sequences.ts";

describe("torn write", () => {
  it("is truncated to the last complete record, except within the sealed part", async () => {
    const { contents, wal, ends, states } = await longLog();
    const [sealed = 0] = ends;
    expect(ends).toHaveLength(6);
    for (let length = 0; length <= wal.length; length += 1) {
      const cut = withFile(contents, "wal", wal.subarray(0, length));
      if (length < sealed) {
        await expect(load(cut), `${length} bytes`).rejects.toMatchObject(corruptAt("wal"));
        continue;
      }
      const loaded = await load(cut);
      const batches = ends.findLastIndex((end) => end <= length);
      expect(loaded.state, `${length} bytes`).toStrictEqual(states[batches]);
      expect(loaded.cut, `${length} bytes`).toBe(length - (ends[batches] ?? 0));
      const again = await load(loaded.contents);
      expect(again).toMatchObject({ state: loaded.state, cut: 0 });
    }
  });

  it("is truncated if zeros start at the record or at a sector boundary inside it", async () => {
    const { contents, wal, ends, states } = await longLog();
    const start = ends.at(-2) ?? 0;
    const boundaries = [start];
    for (let from = Math.ceil((start + 1) / 512) * 512; from < wal.length; from += 512) boundaries.push(from);
    expect(boundaries.length).toBeGreaterThan(2);
    for (const from of boundaries) {
      const loaded = await load(withFile(contents, "wal", Buffer.from(wal).fill(0, from)));
      expect(loaded, `zeros from ${from}`).toMatchObject({ state: states.at(-2), cut: wal.length - start });
    }
  });

  it("is truncated if zeros start at a sector boundary inside the header", async () => {
    const contents = await contentsAfter(MEMBER_LIFECYCLE.slice(0, 3));
    const base = bytesOf(contents, "wal");
    for (let inside = 1; inside < RECORD_HEADER_BYTES; inside += 1) {
      const start = 1024 - inside;
      const first = recordOfLength(start - base.length, base.length);
      // The length 00 00 01 00 puts legitimate zeros in the header, just before the unwritten ones.
      const second = recordOfLength(RECORD_HEADER_BYTES + 256, start);
      expect(second.readUInt32BE(0)).toBe(256);
      second.fill(0, inside);
      const loaded = await load(withFile(contents, "wal", Buffer.concat([base, first, second])));
      expect(loaded.cut, `${inside} bytes of the header`).toBe(second.length);
      expect(loaded.state.entries).toHaveLength(1);
    }
  });
});

describe("unsupported format version", () => {
  it("is reported as storage_version, not as corruption", async () => {
    const contents = await contentsAfter(MEMBER_LIFECYCLE);
    const wal = bytesOf(contents, "wal");
    wal.writeUInt32BE(2, 8);
    wal.writeUInt32BE(crc32(wal.subarray(0, 12)), 12);
    wal.fill(7, 16, FILE_HEADER_BYTES);
    const earlier = { code: "storage_version", message: expect.stringContaining("version 2") as string };
    await expect(load(withFile(contents, "wal", wal))).rejects.toMatchObject(earlier);
  });
});
