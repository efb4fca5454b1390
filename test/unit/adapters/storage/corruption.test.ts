/** Tests that loading a corrupt WAL fails with `storage_corrupt`, and never returns less than was acknowledged. */
import * as fc from "fast-check";
import { crc32 } from "node:zlib";
import { describe, expect, it } from "vitest";
import { TenureError } from "../../../../src/base/errors.ts";
import { MAX_WAL_RECORD_BYTES } from "../../../../src/base/limits.ts";
import { encodeRecord, RECORD_HEADER_BYTES } from "../../../../src/adapters/storage/wal-format.ts";
import { scanWal } from "../../../../src/adapters/storage/wal-scan.ts";
import {
  bytesOf,
  contentsAfter,
  corruptAt,
  load,
  longLog,
  recordOfLength,
  withFile,
} from "../../../support/storage-contents.ts";
import {
  anyMove,
  appendOf,
  callsOf,
  BOOTSTRAPPED,
  hardState,
  MEMBER_LIFECYCLE,
  noop,
  snapshotAt,
} from "../../../support/storage-sequences.ts";
import { statesOf, type StorageCall } from "../../../support/storage-model.ts";

function flipped(bytes: Buffer, bit: number): Buffer {
  const copy = Buffer.from(bytes);
  copy.writeUInt8(copy.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
  return copy;
}

/** Whether the scan reports corruption. This is faster than a full load, so it can run for every bit. */
function isDamaged(wal: Buffer): boolean {
  try {
    scanWal(wal, "/data/wal");
    return false;
  } catch (error) {
    return error instanceof TenureError && error.code === "storage_corrupt";
  }
}

describe("WAL corruption", () => {
  it.each([7, MEMBER_LIFECYCLE.length])("detects any single flipped bit after %i calls", async (calls) => {
    const contents = await contentsAfter(MEMBER_LIFECYCLE.slice(0, calls));
    const bytes = bytesOf(contents, "wal");
    for (let bit = 0; bit < bytes.length * 8; bit += 1) {
      if (!isDamaged(flipped(bytes, bit))) expect.fail(`bit ${bit} makes no difference`);
    }
  });

  it("detects random bit flips, unless they cancel out", async () => {
    const damage = fc.record({
      moves: fc.array(anyMove, { maxLength: 8 }),
      bits: fc.array(fc.nat(), { minLength: 1, maxLength: 3 }),
    });
    await fc.assert(
      fc.property(damage, async ({ moves, bits }) => {
        const calls = callsOf(moves);
        const contents = await contentsAfter(calls);
        const bytes = bytesOf(contents, "wal");
        const damaged = bits.reduce((rest, bit) => flipped(rest, bit % (bytes.length * 8)), bytes);
        const outcome = await load(withFile(contents, "wal", damaged)).catch((error: unknown) => error);
        if (outcome instanceof Error) expect(outcome).toMatchObject({ code: "storage_corrupt" });
        else expect(outcome).toMatchObject({ state: statesOf(calls).at(-1), cut: 0 });
      }),
      { numRuns: 300 },
    );
  });

  it("detects a duplicated or misplaced record", async () => {
    const { contents, wal, ends } = await longLog();
    const last = wal.subarray(ends.at(-2), ends.at(-1));
    await expect(load(withFile(contents, "wal", Buffer.concat([wal, last])))).rejects.toMatchObject(corruptAt("wal"));
  });

  it("detects trailing zeros that do not start at a sector boundary", async () => {
    const { contents, wal, ends } = await longLog();
    const start = ends.at(-2) ?? 0;
    for (let from = start + RECORD_HEADER_BYTES + 1; from < wal.length; from += 1) {
      if (from % 512 === 0) continue;
      const zeroed = load(withFile(contents, "wal", Buffer.from(wal).fill(0, from)));
      await expect(zeroed, `zeros from ${from}`).rejects.toMatchObject(corruptAt("wal"));
    }
  });

  it("detects a bad checksum in a record that ends exactly at a sector boundary", async () => {
    const contents = await contentsAfter(MEMBER_LIFECYCLE.slice(0, 3));
    const base = bytesOf(contents, "wal");
    const record = recordOfLength(1024 - base.length, base.length);
    const wal = Buffer.concat([base, record]);
    expect(wal.length).toBe(1024);
    expect((await load(withFile(contents, "wal", wal))).state.entries).toHaveLength(1);
    for (const byte of [base.length, base.length + 8, 1000, 1023]) {
      const damaged = load(withFile(contents, "wal", flipped(wal, byte * 8)));
      await expect(damaged, `byte ${byte}`).rejects.toMatchObject(corruptAt(`wal, byte ${base.length}`));
    }
  });

  it("detects truncation or zeros within the sealed part", async () => {
    const batch = { hardState: hardState(1), entries: [noop(1, 1), noop(2, 1), noop(3, 1)] };
    const cut: StorageCall = { kind: "saveSnapshot", snapshot: snapshotAt(1, 1) };
    const contents = await contentsAfter([...BOOTSTRAPPED, appendOf(batch), cut]);
    const wal = bytesOf(contents, "wal");
    expect((await load(contents)).state.entries).toHaveLength(2);
    for (let length = 0; length < wal.length; length += 1) {
      const shorter = load(withFile(contents, "wal", wal.subarray(0, length)));
      await expect(shorter, `${length} bytes`).rejects.toMatchObject(corruptAt("wal"));
      const zeroed = load(withFile(contents, "wal", Buffer.from(wal).fill(0, length)));
      await expect(zeroed, `zeros from ${length}`).rejects.toMatchObject(corruptAt("wal"));
    }
  });

  it("detects zeros that are followed by data", async () => {
    const { contents, wal, ends } = await longLog();
    const [, , start = 0, end = 0] = ends;
    const hole = Buffer.from(wal).fill(0, start, end);
    await expect(load(withFile(contents, "wal", hole))).rejects.toMatchObject(corruptAt(`wal, byte ${start}`));
  });

  it.each([
    ["a gap in the log", { entries: [noop(9, 2)] }, "entry 9 follows entry 7"],
    ["a decreasing term", { entries: [noop(8, 1)] }, "the term decreases from 2 to 1"],
    ["an entry of a future term", { entries: [noop(8, 9)] }, "newer than the term 2"],
    ["a vote that changes", { hardState: hardState(2, 2, 2500.5), entries: [] }, "the vote of term 2 changes"],
    ["a smaller promise", { hardState: hardState(3, 2, 1), entries: [] }, "the largest promise shrinks"],
    ["a negative truncation index", { truncateAfter: -1, entries: [] }, "truncateAfter"],
    ["truncation beyond the end", { truncateAfter: 8, entries: [] }, "cannot be truncated after 8"],
    ["an unknown kind of entry", { entries: [{ ...noop(8, 2), kind: "lock" }] }, "a kind that this version"],
    [
      "a malformed member ID",
      { hardState: { term: 3, votedFor: "app-1", largestPromiseMs: 2500.5 }, entries: [] },
      "votedFor",
    ],
    ["a payload that is not an object", 7, "Object"],
  ])("detects an invalid record with valid checksums: %s", async (_case, payload, problem) => {
    const { contents, wal } = await longLog();
    const added = Buffer.concat([wal, encodeRecord(payload, wal.length)]);
    const outcome = load(withFile(contents, "wal", added));
    await expect(outcome).rejects.toMatchObject(corruptAt(`wal, byte ${wal.length}`));
    await expect(outcome).rejects.toThrow(problem);
  });

  it("detects an oversized record with a valid header checksum", async () => {
    const { contents, wal } = await longLog();
    const giant = encodeRecord("x".repeat(MAX_WAL_RECORD_BYTES - 2), wal.length);
    // Compute the header checksum by hand, because the encoder rejects this length.
    const covered = Buffer.alloc(16);
    covered.writeBigUInt64BE(BigInt(wal.length), 0);
    covered.writeUInt32BE(MAX_WAL_RECORD_BYTES + 1, 8);
    giant.copy(covered, 12, 8, 12);
    giant.writeUInt32BE(MAX_WAL_RECORD_BYTES + 1, 0);
    giant.writeUInt32BE(crc32(covered), 4);
    const outcome = load(withFile(contents, "wal", Buffer.concat([wal, giant])));
    await expect(outcome).rejects.toMatchObject(corruptAt(`wal, byte ${wal.length}`));
  });
});
