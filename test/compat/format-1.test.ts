/** From disk format 1, the pod's identity and its token high-water mark are migrated, even across a power failure. */
import { cp, readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { StoredState } from "../../src/ports/storage.ts";
import { DiskStorage, openDiskStorage } from "../../src/adapters/storage/disk-storage.ts";
import type { Files } from "../../src/adapters/storage/files.ts";
import { CrashDisk, EVERYTHING_SURVIVES, pickerOf, NOTHING_SURVIVES } from "../support/crash-files.ts";
import { NO_OBSERVER } from "../support/memory-storage.ts";
import { NEXT_IDENTITY } from "../support/storage-sequences.ts";
import { EMPTY_STATE } from "../support/storage-model.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { DATA, FORMATS } from "./support/fixture.ts";

const FIXTURE = join(FORMATS, "0.1.0-cf04f66-disk", DATA);

let temporary: TemporaryDirectory;
beforeEach(async () => {
  temporary = await createTemporaryDirectory();
});
afterEach(async () => temporary.remove());

/** The values stored in the directory of cf04f66. */
const LEGACY_GROUP = { tokenBase: 261_648_534_770_548, promiseMs: 2_000 };
const IDENTITY = { id: "aa36235e3ae983709aa3a2c9e71da8f6", name: "app-0", podUid: null };

async function open(): Promise<StoredState> {
  const directory = join(temporary.path, "data");
  await cp(FIXTURE, directory, { recursive: true });
  const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
  const state = await storage.load();
  await storage.close();
  return state;
}

describe("a cf04f66 directory", () => {
  const load = (files: Files): Promise<StoredState> =>
    new DiskStorage(files, NO_OBSERVER, () => Promise.resolve()).load();

  async function readAll(): Promise<Map<string, Buffer>> {
    const contents = (await readdir(FIXTURE)).map(async (name) => [name, await readFile(join(FIXTURE, name))] as const);
    return new Map(await Promise.all(contents));
  }
  const disk = async (): Promise<CrashDisk> => CrashDisk.of(await readAll());

  it("loads as a pod without a group that remembers the last tokens", async () => {
    expect(await open()).toEqual({ ...EMPTY_STATE, identity: IDENTITY, legacyGroup: LEGACY_GROUP });
    expect((await readdir(join(temporary.path, "data"))).sort()).toEqual([".earlier-group.json", "wal"]);
  });

  it("remembers the last tokens after the member is wiped", async () => {
    const crashDisk = await disk();
    const storage = new DiskStorage(crashDisk.open(), NO_OBSERVER, () => Promise.resolve());
    await storage.load();
    await storage.saveIdentity(NEXT_IDENTITY);
    expect(await load(crashDisk.open())).toEqual({
      ...EMPTY_STATE,
      identity: NEXT_IDENTITY,
      legacyGroup: LEGACY_GROUP,
    });
  });

  it("loses nothing if power fails at any step of the migration", async () => {
    let hasCompleted = false;
    for (let step = 0; !hasCompleted; step += 1) {
      const crashDisk = await disk();
      hasCompleted = await load(crashDisk.open((_step, _name, count) => (count >= step ? "powerCut" : "go"))).then(
        () => true,
        () => false,
      );
      for (const luck of [NOTHING_SURVIVES, EVERYTHING_SURVIVES, pickerOf([1, 0, 2]), pickerOf([3, 1])]) {
        for (const order of ["journal", "none"] as const) {
          const after = await load(crashDisk.afterPowerLoss(luck, order).open());
          expect(after, `cut at step ${step}`).toEqual({
            ...EMPTY_STATE,
            identity: IDENTITY,
            legacyGroup: LEGACY_GROUP,
          });
        }
      }
      expect(step).toBeLessThan(100);
    }
  });

  it("is rejected and left unchanged if it is corrupt", async () => {
    for (const name of ["wal", "snapshot.json", "identity.json"]) {
      const contents = await readAll();
      contents.get(name)?.write("?", 9);
      const crashDisk = CrashDisk.of(contents);
      await expect(load(crashDisk.open()), name).rejects.toMatchObject({ code: "storage_corrupt" });
      expect(crashDisk.contents().get("identity.json")).toEqual(contents.get("identity.json"));
    }
  });

  it("loads as empty but remembers the last tokens if a wipe was in progress", async () => {
    const contents = await readAll();
    contents.set("wipe.json", contents.get("identity.json") ?? Buffer.alloc(0));
    contents.delete("identity.json");
    const crashDisk = CrashDisk.of(contents);
    expect(await load(crashDisk.open())).toEqual({ ...EMPTY_STATE, legacyGroup: LEGACY_GROUP });
    expect([...crashDisk.contents().keys()]).toEqual([".earlier-group.json"]);
  });
});
