/** Tests the data directory on a real file system: permissions, stray files and I/O errors. */
import { chmod, mkdir, readdir, readFile, rm, stat, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { StoredState } from "../../../../src/ports/storage.ts";
import { openDiskStorage } from "../../../../src/adapters/storage/disk-storage.ts";
import {
  BOOTSTRAPPED,
  hardState,
  IDENTITY,
  MEMBER_LIFECYCLE,
  noop,
  snapshotAt,
} from "../../../support/storage-sequences.ts";
import { applyCall, EMPTY_STATE, statesOf, type StorageCall } from "../../../support/storage-model.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";
import { NO_OBSERVER } from "../../../support/memory-storage.ts";

let temporary: TemporaryDirectory;
let directory: string;

beforeEach(async () => {
  temporary = await createTemporaryDirectory();
  directory = join(temporary.path, "data");
});
afterEach(async () => temporary.remove());

async function run(calls: readonly StorageCall[]): Promise<StoredState> {
  const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
  try {
    const state = await storage.load();
    for (const call of calls) await applyCall(storage, call);
    return state;
  } finally {
    await storage.close();
  }
}

const failing = (code: string, part: string) => ({ code, message: expect.stringContaining(part) as string });

const load = async (): Promise<StoredState> => run([]);
const file = (name: string): string => join(directory, name);

describe("data directory", () => {
  it("is created with its parents, accessible only to its owner", async () => {
    directory = join(temporary.path, "a", "b", "data");
    await run(BOOTSTRAPPED);
    expect((await stat(directory)).mode & 0o777).toBe(0o700);
    for (const name of await readdir(directory)) expect((await stat(file(name))).mode & 0o777, name).toBe(0o600);
  });

  it("keeps its mode if it already exists", async () => {
    await mkdir(directory);
    await chmod(directory, 0o770);
    await run(BOOTSTRAPPED);
    expect((await stat(directory)).mode & 0o777).toBe(0o770);
  });

  it("contains only the WAL", async () => {
    await run(MEMBER_LIFECYCLE);
    expect(await readdir(directory)).toStrictEqual(["wal"]);
  });

  it("is cleared of a temporary file left by a crash", async () => {
    await run(MEMBER_LIFECYCLE);
    await writeFile(file("wal.tmp"), "half");
    expect(await load()).toStrictEqual(statesOf(MEMBER_LIFECYCLE).at(-1));
    expect(await readdir(directory)).toStrictEqual(["wal"]);
  });

  it("loads as empty if it contains only a temporary file", async () => {
    await mkdir(directory);
    await writeFile(file("wal.tmp"), "half");
    expect(await load()).toStrictEqual(EMPTY_STATE);
  });

  it("is rejected if it contains foreign files and no WAL", async () => {
    await mkdir(directory);
    await mkdir(file("lost+found"));
    await writeFile(file(".hidden"), "a volume's own");
    expect(await load()).toStrictEqual(EMPTY_STATE);
    await writeFile(file("customers.db"), "not ours");
    await expect(load()).rejects.toMatchObject(failing("storage_corrupt", "customers.db"));
  });

  it("has the same state and lock when opened through a symbolic link", async (context) => {
    context.skip(process.platform !== "linux", "needs Linux");
    await run(MEMBER_LIFECYCLE);
    const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
    await symlink(directory, join(temporary.path, "link"));
    directory = join(temporary.path, "link");
    await expect(load()).rejects.toMatchObject({ code: "storage_in_use" });
    await storage.close();
    expect(await load()).toStrictEqual(statesOf(MEMBER_LIFECYCLE).at(-1));
  });

  it("reports syncs and a truncated tail to the observer", async () => {
    await run(MEMBER_LIFECYCLE);
    const wal = await readFile(file("wal"));
    await writeFile(file("wal"), wal.subarray(0, wal.length - 5));
    const syncs: number[] = [];
    const cuts: number[] = [];
    const observer = {
      synced: (ms: number) => syncs.push(ms),
      tornWriteTruncated: (bytes: number) => cuts.push(bytes),
    };
    const storage = await openDiskStorage({ directory, observer });
    const state = await storage.load();
    await storage.close();
    expect(state).toStrictEqual(statesOf(MEMBER_LIFECYCLE).at(-2));
    expect(cuts).toStrictEqual([wal.length - 5 - (await readFile(file("wal"))).length]);
    expect(syncs.length).toBeGreaterThanOrEqual(2);
  });
});

describe("storage errors", () => {
  it("names a data directory that is a file", async () => {
    await writeFile(directory, "");
    await expect(load()).rejects.toMatchObject(failing("storage_unreadable", `cannot create ${directory}`));
  });

  it("names a WAL that is a directory", async () => {
    await mkdir(file("wal"), { recursive: true });
    await expect(load()).rejects.toMatchObject(failing("storage_unreadable", `cannot read ${file("wal")}`));
  });

  it("rejects writes after a failed load, but can still be closed", async () => {
    await run(MEMBER_LIFECYCLE);
    await writeFile(file("wal"), "");
    const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
    await expect(storage.load()).rejects.toMatchObject({ code: "storage_corrupt" });
    await expect(storage.saveIdentity(IDENTITY)).rejects.toMatchObject({ code: "storage_corrupt" });
    await expect(storage.saveSnapshot(snapshotAt(0, 0))).rejects.toMatchObject({ code: "storage_corrupt" });
    await storage.close();
  });

  it("does not acknowledge an append after the WAL has been removed", async () => {
    await run(BOOTSTRAPPED);
    const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
    await storage.load();
    await rm(file("wal"));
    const append = storage.append({ hardState: hardState(1), entries: [noop(1, 1)] });
    await expect(append).rejects.toMatchObject(failing("storage_unreadable", "while in use"));
    await storage.close();
  });
});
