/**
 * Log files with arbitrary content and valid checksums (src/adapters/storage), as another version might have written
 * them.
 *
 * An input is a JSON list with one value for each record after the file header. Invariant: an accepted log has no gaps,
 * its terms never decrease, and it round-trips.
 */
import { crc32 } from "node:zlib";
import type { StoredState } from "../../../src/ports/storage.ts";
import { encodeRecord, FORMAT_VERSION } from "../../../src/adapters/storage/wal-format.ts";
import { load } from "../../support/storage-contents.ts";
import { hardState, IDENTITY, noop, oneOfEach, snapshotAt } from "../../support/storage-sequences.ts";
import { mutateJson, tryParseJson } from "../engine/json.ts";
import { expectedError, require, same, type Target } from "../engine/target.ts";

const CODES = ["storage_corrupt", "storage_version"] as const;
const HEADER_BYTES = 24;

/** Implemented independently from docs/internals/disk-format.md, so that a bug in the writer cannot mask itself. */
function fileHeader(sealed: number): Buffer {
  const header = Buffer.alloc(HEADER_BYTES);
  header.write("TENUREWL");
  header.writeUInt32BE(FORMAT_VERSION, 8);
  header.writeUInt32BE(crc32(header.subarray(0, 12)), 12);
  header.writeUInt32BE(sealed, 16);
  header.writeUInt32BE(crc32(header.subarray(0, 20)), 20);
  return header;
}

function walOf(records: readonly unknown[]): Buffer {
  const parts: Buffer[] = [];
  let position = HEADER_BYTES;
  let sealed = 0;
  for (const record of records) {
    const bytes = encodeRecord(record ?? null, position);
    parts.push(bytes);
    position += bytes.length;
    if (sealed === 0) sealed = position;
  }
  return Buffer.concat([fileHeader(sealed), ...parts]);
}

/** Encodes the state as two records: the initial state and all entries. */
function rewritten({ entries, ...start }: StoredState): Buffer {
  return walOf([start, ...(entries.length === 0 ? [] : [{ entries }])]);
}

function checkConsistent({ snapshot, hardState: { term }, entries }: StoredState): void {
  let last = { index: snapshot?.index ?? 0, term: snapshot?.term ?? 0 };
  for (const { index, term: entryTerm } of entries) {
    require(index === last.index + 1, "log indexes must be contiguous");
    require(entryTerm >= last.term &&
      entryTerm <= Math.max(term, snapshot?.term ?? 0), "entry terms must not decrease or exceed the node's term");
    last = { index, term: entryTerm };
  }
}

export function open(): Target {
  const seed = (...records: readonly unknown[]): Buffer => Buffer.from(JSON.stringify(records));
  const start = { identity: IDENTITY, snapshot: snapshotAt(0, 0), hardState: hardState(1, 0) };
  return {
    covers: ["src/adapters/storage/"],
    seeds: [
      seed(
        start,
        { entries: oneOfEach(1, 1) },
        { hardState: hardState(2, 1), truncateAfter: 3, entries: [noop(4, 2)] },
      ),
      seed({ ...start, snapshot: snapshotAt(6, 2), hardState: hardState(2) }, { entries: [noop(7, 2), noop(8, 2)] }),
      seed(
        { ...start, snapshot: null, hardState: hardState(3, null, 2_500.5) },
        { entries: [], hardState: hardState(4, 2, 2_500.5) },
      ),
    ],
    mutate: mutateJson,
    sample: 300,
    async run(input) {
      const value = tryParseJson(input)?.value;
      const records = Array.isArray(value) ? (value as readonly unknown[]) : [];
      try {
        const { state, cut } = await load(new Map([["wal", walOf(records)]]));
        require(cut === 0, "a complete log must not have a torn tail");
        checkConsistent(state);
        const again = await load(new Map([["wal", rewritten(state)]]));
        require(same(again.state, state), "an accepted log must round-trip");
        return `${Math.min(state.entries.length, 6)} entries${state.snapshot === null ? "" : " and a snapshot"}`;
      } catch (error) {
        return expectedError(error, CODES);
      }
    },
  };
}
