/** Tests erasing the state of a member that has left its group. crash.test.ts covers interrupted wipes. */
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, it } from "vitest";
import { TenureError } from "../../../../src/base/errors.ts";
import { DiskStorage, openDiskStorage } from "../../../../src/adapters/storage/disk-storage.ts";
import { CrashDisk, NOTHING_SURVIVES } from "../../../support/crash-files.ts";
import { NO_OBSERVER } from "../../../support/memory-storage.ts";
import { MEMBER_LIFECYCLE, NEXT_IDENTITY } from "../../../support/storage-sequences.ts";
import { applyCall, EMPTY_STATE } from "../../../support/storage-model.ts";
import { createTemporaryDirectory } from "../../../support/temporary-directory.ts";

it("replaces only tenure's files", async () => {
  const temporary = await createTemporaryDirectory();
  const directory = join(temporary.path, "data");
  await mkdir(join(directory, "lost+found"), { recursive: true });
  await writeFile(join(directory, ".hidden"), "a volume's own");
  const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
  await storage.load();
  for (const call of MEMBER_LIFECYCLE) await applyCall(storage, call);
  await storage.saveIdentity(NEXT_IDENTITY);
  expect((await readdir(directory)).sort()).toStrictEqual([".hidden", "lost+found", "wal"]);
  await storage.close();
  const again = await openDiskStorage({ directory, observer: NO_OBSERVER });
  expect(await again.load()).toStrictEqual({ ...EMPTY_STATE, identity: NEXT_IDENTITY });
  await again.close();
  await temporary.remove();
});

it("wipes a disk that is too full for a new identity", async () => {
  const disk = new CrashDisk();
  let isFull = false;
  const files = disk.open((step) => (isFull && step === "write" ? "fail" : "go"));
  const storage = new DiskStorage(files, NO_OBSERVER, () => Promise.resolve());
  await storage.load();
  for (const call of MEMBER_LIFECYCLE) await applyCall(storage, call);
  isFull = true;
  await expect(storage.saveIdentity(NEXT_IDENTITY)).rejects.toThrow(TenureError);
  await storage.wipe();
  const restarted = new DiskStorage(disk.afterPowerLoss(NOTHING_SURVIVES).open(), NO_OBSERVER, () => Promise.resolve());
  expect(await restarted.load()).toStrictEqual(EMPTY_STATE);
});
