/** In-memory data directories, for tests that corrupt individual bits and then load the result. */
import { expect } from "vitest";
import type { StorageObserver, StoredState } from "../../src/ports/storage.ts";
import { DiskStorage } from "../../src/adapters/storage/disk-storage.ts";
import { encodeRecord } from "../../src/adapters/storage/wal-format.ts";
import { CrashDisk } from "./crash-files.ts";
import { entryOfLength, MEMBER_LIFECYCLE } from "./storage-sequences.ts";
import { applyCall, statesOf, type StorageCall } from "./storage-model.ts";

export type Contents = ReadonlyMap<string, Buffer>;

const BATCHES_FROM = 2;
/** The calls up to and including the long batch. The resulting log has five batches. */
const CALLS = MEMBER_LIFECYCLE.slice(0, 7);

export async function contentsAfter(calls: readonly StorageCall[]): Promise<Contents> {
  const disk = new CrashDisk();
  const observer: StorageObserver = { synced: () => undefined, tornWriteTruncated: () => undefined };
  const storage = new DiskStorage(disk.open(), observer, async () => undefined);
  await storage.load();
  for (const call of calls) await applyCall(storage, call);
  return disk.contents();
}

export interface Loaded {
  readonly state: StoredState;
  readonly cut: number;
  readonly contents: Contents;
}

export async function load(contents: Contents): Promise<Loaded> {
  const disk = CrashDisk.of(contents);
  let cut = 0;
  const observer: StorageObserver = { synced: () => undefined, tornWriteTruncated: (bytes) => (cut += bytes) };
  const state = await new DiskStorage(disk.open(), observer, async () => undefined).load();
  return { state, cut, contents: disk.contents() };
}

export function withFile(contents: Contents, name: string, bytes: Buffer): Contents {
  return new Map([...contents, [name, bytes]]);
}

export function bytesOf(contents: Contents, name: string): Buffer {
  return Buffer.from(contents.get(name) ?? expect.fail(`there is no ${name}`));
}

export const corruptAt = (name: string) => ({
  code: "storage_corrupt",
  message: expect.stringMatching(new RegExp(`^/data/${name}.*Restore the disk, or empty the directory`)) as string,
});

/** A record of exactly `bytes` bytes at `position`, with one entry. */
export function recordOfLength(bytes: number, position: number): Buffer {
  const frame = encodeRecord({ entries: [] }, position).length;
  return encodeRecord({ entries: [entryOfLength(1, 1, bytes - frame)] }, position);
}

export interface LongLog {
  readonly contents: Contents;
  readonly wal: Buffer;
  /** Where each record ends; the first is the end of the sealed part. */
  readonly ends: readonly number[];
  /** The state at each of these ends. */
  readonly states: readonly StoredState[];
}

export async function longLog(): Promise<LongLog> {
  const contents = await contentsAfter(CALLS);
  const ends: number[] = [];
  const states = statesOf(CALLS).slice(BATCHES_FROM);
  for (let calls = BATCHES_FROM; calls <= CALLS.length; calls += 1) {
    ends.push(bytesOf(await contentsAfter(CALLS.slice(0, calls)), "wal").length);
  }
  return { contents, wal: bytesOf(contents, "wal"), ends, states };
}
