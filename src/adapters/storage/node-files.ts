/**
 * Implements `Files` on a real directory. Writes are synchronous, because they only reach the page cache. Syncs run on
 * the thread pool, so a slow disk never blocks the event loop.
 *
 * A failed sync is never retried. The kernel may mark the unwritten pages as clean, in which case a second sync would
 * succeed without writing them.
 */
import { fstatSync, writeSync } from "node:fs";
import { type FileHandle, mkdir, open, readdir, readFile, rename, unlink } from "node:fs/promises";
import { dirname, join, resolve } from "node:path";
import { systemCodeOf } from "../../base/errors.ts";
import { syncFailed, unreadable } from "./failures.ts";
import type { Files, OpenFile } from "./files.ts";

const DIRECTORY_MODE = 0o700;
const FILE_MODE = 0o600;

/** Creates the directory and any missing parents with mode 0700, and syncs their directory entries. */
export async function createDirectory(directory: string): Promise<void> {
  const create = () => mkdir(directory, { recursive: true, mode: DIRECTORY_MODE });
  const firstCreated = await wrapErrors("create", directory, create);
  if (firstCreated === undefined) return;
  const top = dirname(resolve(firstCreated));
  for (let parent = dirname(resolve(directory)); ; parent = dirname(parent)) {
    await syncPath(parent, () => undefined);
    if (parent === top) return;
  }
}

/** `onSync` receives the duration of each sync. */
export function createNodeFiles(directory: string, onSync: (durationMs: number) => void): Files {
  const pathOf = (name: string): string => join(directory, name);
  return {
    pathOf,
    async list() {
      const entries = await wrapErrors("list", directory, async () => readdir(directory, { withFileTypes: true }));
      return entries.filter((file) => file.isFile()).map((file) => file.name);
    },
    async read(name) {
      try {
        return await readFile(pathOf(name));
      } catch (error) {
        if (systemCodeOf(error) === "ENOENT") return null;
        throw unreadable("read", pathOf(name), error);
      }
    },
    async create(name) {
      const file = await wrapErrors("create", pathOf(name), async () => open(pathOf(name), "w", FILE_MODE));
      return openFile(file, pathOf(name), onSync);
    },
    async rename(from, to) {
      await wrapErrors("replace", pathOf(to), async () => rename(pathOf(from), pathOf(to)));
    },
    async remove(name) {
      await wrapErrors("remove", pathOf(name), async () => unlink(pathOf(name)));
    },
    syncDirectory: async () => syncPath(directory, onSync),
  };
}

function openFile(file: FileHandle, path: string, onSync: (durationMs: number) => void): OpenFile {
  return {
    write(bytes) {
      try {
        for (let written = 0; written < bytes.length;) written += writeSync(file.fd, bytes, written);
      } catch (error) {
        throw unreadable("write", path, error);
      }
    },
    sync: async () => timedSync(async () => file.sync(), path, onSync),
    dataSync: async () => timedSync(async () => file.datasync(), path, onSync),
    isLinked() {
      try {
        return fstatSync(file.fd).nlink > 0;
      } catch (error) {
        throw unreadable("stat", path, error);
      }
    },
    async close() {
      await wrapErrors("close", path, async () => file.close());
    },
  };
}

async function syncPath(directory: string, onSync: (durationMs: number) => void): Promise<void> {
  const file = await wrapErrors("open", directory, async () => open(directory, "r"));
  try {
    await timedSync(async () => file.sync(), directory, onSync);
  } finally {
    await file.close();
  }
}

async function timedSync(sync: () => Promise<void>, path: string, onSync: (durationMs: number) => void): Promise<void> {
  const startedAt = performance.now();
  try {
    await sync();
  } catch (error) {
    throw syncFailed(path, error);
  }
  onSync(performance.now() - startedAt);
}

async function wrapErrors<T>(action: string, path: string, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (error) {
    throw unreadable(action, path, error);
  }
}
