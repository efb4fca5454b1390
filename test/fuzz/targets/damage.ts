/**
 * Corruption of a data directory (src/adapters/storage).
 *
 * An input is a JSON list of edits to a known directory: test/golden/disk, or one that a member's lifecycle
 * wrote. The field `life`, which the corpus uses, selects the directory. Invariant: the directory either loads as
 * exactly the acknowledged state or is rejected with an error code. Data may be missing only if the log looks torn by a
 * crash, that is, truncated or ending in zeros.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import * as v from "valibot";
import type { StoredState } from "../../../src/ports/storage.ts";
import { contentsAfter, type Contents, load } from "../../support/storage-contents.ts";
import { MEMBER_LIFECYCLE } from "../../support/storage-sequences.ts";
import { EMPTY_STATE, statesOf, type StorageCall } from "../../support/storage-model.ts";
import { mutateJson, tryParseJson } from "../engine/json.ts";
import { expectedError, require, same, type Target } from "../engine/target.ts";

const GOLDEN = join(import.meta.dirname, "../../golden");
const CODES = ["storage_corrupt", "storage_version", "storage_unreadable"] as const;
const WAL = "wal";
const SECTOR_BYTES = 512;
const RECORD_HEADER_BYTES = 12;

const number = v.pipe(
  v.number(),
  v.transform((value) => (Number.isFinite(value) ? Math.abs(Math.trunc(value)) : 0)),
);
const editSchema = v.object({
  op: v.picklist(["flip", "set", "zero", "cut", "append", "insert", "take", "copy"]),
  at: v.fallback(number, 0),
  length: v.fallback(number, 1),
  text: v.fallback(v.string(), ""),
});
type Edit = v.InferOutput<typeof editSchema>;
const inputSchema = v.object({
  life: v.fallback(number, 0),
  edits: v.fallback(v.array(v.fallback(v.nullable(editSchema), null)), []),
});

interface Directory {
  readonly contents: Contents;
  /** The file length and the state after each append to the current log file. The last element is the full log. */
  readonly ends: readonly { readonly bytes: number; readonly state: StoredState }[];
}

/** The states that a crash in one of the last appends may leave. */
async function directoryAfter(calls: readonly StorageCall[]): Promise<Directory> {
  const states = statesOf(calls);
  const contents = await contentsAfter(calls);
  const wal = contents.get(WAL);
  const ends: Directory["ends"][number][] = [];
  for (let made = calls.length; made >= 1; made -= 1) {
    const before = (await contentsAfter(calls.slice(0, made))).get(WAL);
    // The log file has been replaced since this call, so earlier states are not prefixes of it.
    if (wal === undefined || before === undefined || !wal.subarray(0, before.length).equals(before)) break;
    const others = calls.slice(made).every(({ kind }) => kind === "append");
    if (!others) break;
    ends.unshift({ bytes: before.length, state: states[made] ?? EMPTY_STATE });
  }
  return { contents, ends };
}

async function knownDirectories(): Promise<readonly Directory[]> {
  // These calls wrote the golden directory, as test/unit/adapters/storage/golden.test.ts verifies.
  const calls = JSON.parse(readFileSync(join(GOLDEN, "disk.calls.json"), "utf8")) as readonly StorageCall[];
  const files = readdirSync(join(GOLDEN, "disk")).map(
    (name) => [name, readFileSync(join(GOLDEN, "disk", name))] as const,
  );
  const golden = await directoryAfter(calls);
  return [
    { ...golden, contents: new Map(files) },
    await directoryAfter(MEMBER_LIFECYCLE.slice(0, 7)),
    await directoryAfter(MEMBER_LIFECYCLE),
  ];
}

function edited(contents: Contents, { op, at, length, text }: Edit): Contents {
  const bytes = Buffer.from(contents.get(WAL) ?? "");
  const from = at % (bytes.length + 1);
  const to = Math.min(bytes.length, from + (length % 1_024));
  const put = (...parts: readonly Uint8Array[]): Contents => new Map([[WAL, Buffer.concat(parts)]]);
  const head = bytes.subarray(0, from);
  const tail = bytes.subarray(to);
  switch (op) {
    case "flip":
      if (from < bytes.length) bytes.writeUInt8(bytes.readUInt8(from) ^ (1 << (length % 8)), from);
      return put(bytes);
    case "set":
      return put(
        head,
        Buffer.from(text, "latin1").subarray(0, to - from),
        bytes.subarray(Math.min(to, from + text.length)),
      );
    case "zero":
      return put(head, Buffer.alloc(bytes.length - from));
    case "cut":
      return put(head);
    case "append":
      return put(bytes, Buffer.from(text, "latin1"), Buffer.alloc(length % 1_024));
    case "insert":
      return put(head, Buffer.from(text, "latin1"), bytes.subarray(from));
    case "take":
      return put(head, tail);
    case "copy":
      return put(bytes, bytes.subarray(from, to));
  }
}

/** Whether the file could result from a torn write of the append that follows `ends[at]`. */
function looksTorn(wal: Buffer, directory: Directory, at: number): boolean {
  const { bytes = 0 } = directory.ends[at] ?? {};
  const next = directory.ends[at + 1]?.bytes ?? Infinity;
  const whole = directory.contents.get(WAL);
  const isSame = whole !== undefined && wal.subarray(0, bytes).equals(whole.subarray(0, bytes));
  return isSame && (wal.length < next || endsInZeros(wal, bytes));
}

/** A disk writes whole sectors, so the zeros must begin at the start of the append or at a sector boundary in it. */
function endsInZeros(wal: Buffer, start: number): boolean {
  let zerosFrom = wal.length;
  while (zerosFrom > start && wal[zerosFrom - 1] === 0) zerosFrom -= 1;
  if (zerosFrom === start) return wal.length > start;
  const isOfHeader = zerosFrom <= start + RECORD_HEADER_BYTES;
  const from = isOfHeader ? Math.ceil(zerosFrom / SECTOR_BYTES) * SECTOR_BYTES : zerosFrom;
  return from < wal.length && from % SECTOR_BYTES === 0;
}

export async function open(): Promise<Target> {
  const known = await knownDirectories();
  const seed = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
  const edit = (op: string, at: number, more: object = {}): unknown => ({
    op,
    at,
    length: 1,
    text: "",
    ...more,
  });
  return {
    covers: ["src/adapters/storage/"],
    seeds: [
      seed({ life: 0, edits: [edit("flip", 700)] }),
      seed({ life: 1, edits: [edit("zero", 1_024), edit("append", 0, { length: 900 })] }),
      seed({ life: 2, edits: [edit("cut", 990), edit("set", 5, { text: "2", length: 3 })] }),
      seed({ life: 1, edits: [edit("copy", 500, { length: 100 }), edit("insert", 9, { text: "x" })] }),
      seed({ life: 0, edits: [edit("take", 30, { length: 9 })] }),
    ],
    mutate: mutateJson,
    sample: 400,
    async run(input) {
      const given = v.safeParse(inputSchema, tryParseJson(input)?.value);
      const { life: which, edits } = given.success ? given.output : { life: 0, edits: [] };
      const directory = known[which % known.length];
      require(directory !== undefined, "the selected directory must exist");
      let contents = directory.contents;
      for (const each of edits.slice(0, 8)) if (each !== null) contents = edited(contents, each);
      try {
        const { state, cut } = await load(contents);
        const at = directory.ends.findLastIndex((end) => same(end.state, state));
        require(at >= 0, "a directory must load as an acknowledged state or be rejected");
        if (at === directory.ends.length - 1) return cut === 0 ? "complete" : "complete, with a truncated tail";
        require(looksTorn(contents.get(WAL) ?? Buffer.alloc(0), directory, at), "only a torn tail may be lost");
        return `${directory.ends.length - 1 - at} fewer`;
      } catch (error) {
        return expectedError(error, CODES);
      }
    },
  };
}
