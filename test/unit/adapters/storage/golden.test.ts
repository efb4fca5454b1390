/**
 * Compares against test/golden/disk, which the calls in disk.calls.json produced. If this test fails, the disk
 * format has changed and needs a new version.
 */
import { cp, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { openDiskStorage } from "../../../../src/adapters/storage/disk-storage.ts";
import { applyCall, statesOf, type StorageCall } from "../../../support/storage-model.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../../support/temporary-directory.ts";

const GOLDEN = join(import.meta.dirname, "../../../golden");
const FILES = ["wal"];
const OBSERVER = {
  synced: () => undefined,
  tornWriteTruncated: (bytes: number) => expect.fail(`${bytes} bytes were truncated`),
};

let calls: readonly StorageCall[];
let temporary: TemporaryDirectory;

beforeEach(async () => {
  calls = JSON.parse(await readFile(join(GOLDEN, "disk.calls.json"), "utf8")) as readonly StorageCall[];
  temporary = await createTemporaryDirectory();
});
afterEach(async () => temporary.remove());

describe("golden data directory", () => {
  it("loads with the expected state", async () => {
    const directory = join(temporary.path, "copy");
    await cp(join(GOLDEN, "disk"), directory, { recursive: true });
    const storage = await openDiskStorage({ directory, observer: OBSERVER });
    const state = await storage.load();
    await storage.close();
    expect(state).toStrictEqual(statesOf(calls).at(-1));
    expect(state.entries.map((entry) => entry.kind)).toStrictEqual(["release", "config", "claim", "noop", "claim"]);
    expect(state.hardState).toStrictEqual({ term: 4, votedFor: null, largestPromiseMs: 2500.5 });
  });

  it("is reproduced byte for byte", async () => {
    const directory = join(temporary.path, "fresh");
    const storage = await openDiskStorage({ directory, observer: OBSERVER });
    await storage.load();
    for (const call of calls) await applyCall(storage, call);
    await storage.close();
    expect((await readdir(directory)).sort()).toStrictEqual(FILES);
    for (const name of FILES) {
      const golden = await readFile(join(GOLDEN, "disk", name));
      expect((await readFile(join(directory, name))).toString("hex"), name).toBe(golden.toString("hex"));
    }
  });
});
