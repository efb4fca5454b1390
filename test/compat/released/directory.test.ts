/**
 * Data directories that released versions wrote, each of a member of a group of three with three tenures. That of
 * format 3 is opened whole. Of format 1, who the pod was and how far the tokens went are carried over, whatever happens
 * meanwhile.
 */
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { StoredState } from "../../../src/ports/storage.ts";
import { DiskStorage, openDiskStorage } from "../../../src/storage/disk-storage.ts";
import type { Files } from "../../../src/storage/files.ts";
import { CrashDisk, EVERYTHING_SURVIVES, luckOf, NOTHING_SURVIVES } from "../../support/crash-files.ts";
import { NOBODY } from "../../support/memory-storage.ts";
import { copyDirectory, type Released, releasedPath } from "../../support/released.ts";
import { EMPTY_STATE } from "../../support/storage-model.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";

let temporary: TemporaryDirectory;
beforeEach(async () => {
  temporary = await createTemporaryDirectory();
});
afterEach(async () => temporary.remove());

/** What cf04f66 had in its directory. */
const EARLIER = { tokenBase: 261_648_534_770_548, promiseMs: 2_000 };
const IDENTITY = { id: "aa36235e3ae983709aa3a2c9e71da8f6", name: "app-0", podUid: null };

async function open(version: Released): Promise<StoredState> {
  const directory = join(temporary.path, "data");
  await copyDirectory(version, directory);
  const storage = await openDiskStorage({ directory, observer: NOBODY });
  const state = await storage.load();
  await storage.close();
  return state;
}

it("of dfe0d0e is that of a member, with its group and its log", async () => {
  const { identity, snapshot, entries, hardState, earlier } = await open("0.1.0-dfe0d0e");
  expect([identity?.name, snapshot?.tokenBase, earlier]).toEqual(["app-0", 261_648_559_902_818, undefined]);
  expect(entries.flatMap(({ kind, index }) => (kind === "claim" ? [index] : []))).toEqual([7, 9]);
  expect(hardState.largestPromiseMs).toBe(2_000);
});

describe("of cf04f66", () => {
  const load = (files: Files): Promise<StoredState> => new DiskStorage(files, NOBODY, () => Promise.resolve()).load();

  async function readAll(): Promise<Map<string, Buffer>> {
    const path = releasedPath("0.1.0-cf04f66", "directory");
    const contents = (await readdir(path)).map(async (name) => [name, await readFile(join(path, name))] as const);
    return new Map(await Promise.all(contents));
  }
  const disk = async (): Promise<CrashDisk> => CrashDisk.of(await readAll());

  it("is that of a pod without a group, which knows the last tokens", async () => {
    expect(await open("0.1.0-cf04f66")).toEqual({ ...EMPTY_STATE, identity: IDENTITY, earlier: EARLIER });
    expect((await readdir(join(temporary.path, "data"))).sort()).toEqual([".earlier-group.json", "wal"]);
  });

  it("still says so after the member was wiped", async () => {
    const there = await disk();
    const storage = new DiskStorage(there.open(), NOBODY, () => Promise.resolve());
    await storage.load();
    await storage.wipe();
    expect(await load(there.open())).toEqual({ ...EMPTY_STATE, earlier: EARLIER });
  });

  it("loses nothing when the power is cut at any step", async () => {
    let isWhole = false;
    for (let step = 0; !isWhole; step += 1) {
      const there = await disk();
      isWhole = await load(there.open((_step, _name, count) => (count >= step ? "powerCut" : "go"))).then(
        () => true,
        () => false,
      );
      for (const luck of [NOTHING_SURVIVES, EVERYTHING_SURVIVES, luckOf([1, 0, 2]), luckOf([3, 1])]) {
        for (const order of ["journal", "none"] as const) {
          const after = await load(there.afterPowerLoss(luck, order).open());
          expect(after, `cut at step ${step}`).toEqual({ ...EMPTY_STATE, identity: IDENTITY, earlier: EARLIER });
        }
      }
      expect(step).toBeLessThan(100);
    }
  });

  it("is refused when it is damaged, and left as it is", async () => {
    for (const name of ["wal", "snapshot.json", "identity.json"]) {
      const contents = await readAll();
      contents.get(name)?.write("?", 9);
      const there = CrashDisk.of(contents);
      await expect(load(there.open()), name).rejects.toMatchObject({ code: "storage_corrupt" });
      expect(there.contents().get("identity.json")).toEqual(contents.get("identity.json"));
    }
  });

  it("of a pod that was being removed is empty, and knows the tokens all the same", async () => {
    const contents = await readAll();
    contents.set("wipe.json", contents.get("identity.json") ?? Buffer.alloc(0));
    contents.delete("identity.json");
    const there = CrashDisk.of(contents);
    expect(await load(there.open())).toEqual({ ...EMPTY_STATE, earlier: EARLIER });
    expect([...there.contents().keys()]).toEqual([".earlier-group.json"]);
  });
});
