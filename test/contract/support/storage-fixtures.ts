/** Fixtures for the storage contract: a real directory and the in-memory fake. */
import { cp } from "node:fs/promises";
import { join } from "node:path";
import type { Storage, StorageObserver } from "../../../src/ports/storage.ts";
import { openDiskStorage } from "../../../src/adapters/storage/disk-storage.ts";
import { createMemoryDisk } from "../../support/memory-storage.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";

/** A disk on which storages are opened one at a time. */
export interface StorageFixture {
  open(observer: StorageObserver): Promise<Storage>;
  /** Simulates a process crash without `close`. Acknowledged data must survive. */
  crash(): Promise<void>;
  dispose(): Promise<void>;
}

export async function createDiskFixture(): Promise<StorageFixture> {
  const temporary = await createTemporaryDirectory();
  let generation = 0;
  const directory = (): string => join(temporary.path, String(generation));
  const opened: Storage[] = [];
  return {
    async open(observer) {
      const storage = await openDiskStorage({ directory: directory(), observer });
      opened.push(storage);
      return storage;
    },
    /** A crashed process leaves the directory as it is, so a copy of the directory simulates a crash. */
    async crash() {
      const before = directory();
      generation += 1;
      await cp(before, directory(), { recursive: true });
    },
    async dispose() {
      for (const storage of opened) await storage.close();
      await temporary.remove();
    },
  };
}

export async function createMemoryFixture(): Promise<StorageFixture> {
  const disk = createMemoryDisk();
  return {
    open: async (observer) => disk.open(observer),
    crash: async () => disk.crash("lost"),
    dispose: async () => undefined,
  };
}
