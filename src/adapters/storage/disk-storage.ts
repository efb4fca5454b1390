/**
 * Implements the `Storage` port as a write-ahead log (WAL) in a single file. The first record holds the member's
 * identity, snapshot and hard state, and each later record holds one append.
 *
 * Invariants:
 * - After one call fails, all later calls but `wipe` fail, because the disk contents are unknown after a failed fsync.
 * - Calls never overlap, so a crash can tear at most one record.
 * - `load` rewrites and syncs the file. The data that it read may exist only in the page cache, left by a process that
 *   crashed before its sync or whose sync failed. It must be durable before the node acts on it.
 *
 * An append that would exceed the size limit compacts the file by rewriting it. The limit is proportional to the live
 * data, so the cost of rewriting is amortized even when the live data is large.
 */
import { assert, present } from "../../base/assert.ts";
import { messageOf } from "../../base/errors.ts";
import type { StoredRelease } from "../../ports/group-lease.ts";
import type { Append, Identity, Snapshot, Storage, StorageObserver, StoredState } from "../../ports/storage.ts";
import { lockDirectory } from "./directory-lock.ts";
import { migrateFromV1 } from "./migrate-v1.ts";
import { corrupt, unreadable } from "./failures.ts";
import { type Files, type OpenFile, replaceFile, TEMPORARY_SUFFIX } from "./files.ts";
import { StoredLog } from "./log.ts";
import { createDirectory, createNodeFiles } from "./node-files.ts";
import { INITIAL_HARD_STATE, encodeAppend, assertStorable } from "./schemas.ts";
import { encodeLog, encodeRecord } from "./wal-format.ts";
import { scanWal } from "./wal-scan.ts";

/**
 * An append rewrites the WAL if the file would exceed both WAL_REWRITE_BYTES and WAL_REWRITE_FACTOR times its size
 * after the last rewrite. Only hard states and truncated entries can grow it this far, because a log that commits is
 * compacted much earlier. The size corresponds to tens of thousands of failed elections, and loads in tens of ms.
 */
export const WAL_REWRITE_BYTES = 1_048_576;
export const WAL_REWRITE_FACTOR = 4;
export const WAL_FILE = "wal";

export interface DiskStorageOptions {
  /** Created with mode 0700 if it does not exist. */
  readonly directory: string;
  readonly observer: StorageObserver;
}

/**
 * Opens and locks the data directory. Rejects with `storage_in_use` if another process in this network namespace holds
 * the lock, and with `storage_unreadable` if the directory cannot be created or accessed.
 */
export async function openDiskStorage({ directory, observer }: DiskStorageOptions): Promise<Storage> {
  await createDirectory(directory);
  const release = await lockDirectory(directory);
  const files = createNodeFiles(directory, (durationMs) => observer.synced(durationMs));
  return new DiskStorage(files, observer, release);
}

const EMPTY_STATE: StoredState = {
  identity: null,
  snapshot: null,
  hardState: INITIAL_HARD_STATE,
  entries: [],
};

/** Use `openDiskStorage`. The class is exported so that tests can substitute the file system. */
export class DiskStorage implements Storage {
  readonly #files: Files;
  readonly #observer: StorageObserver;
  readonly #release: () => Promise<void>;
  #isLoaded = false;
  #isClosed = false;
  #pending: Promise<unknown> | null = null;
  /** Once set, every call rejects with this error. */
  #failure: Error | null = null;
  /** Null until an identity has been saved or loaded. */
  #log: StoredLog | null = null;
  #wal: OpenFile | null = null;
  #walBytes = 0;
  /** The file size after the last rewrite, which approximates the size of the live data. */
  #liveBytes = 0;

  constructor(files: Files, observer: StorageObserver, release: () => Promise<void>) {
    this.#files = files;
    this.#observer = observer;
    this.#release = release;
  }

  async load(): Promise<StoredState> {
    return this.#runExclusive(async () => {
      assert(!this.#isLoaded, "storage must be loaded only once");
      const legacy = await migrateFromV1(this.#files, WAL_FILE);
      const bytes = await this.#files.read(WAL_FILE);
      this.#isLoaded = true;
      if (bytes === null) {
        await this.#rejectForeignFiles();
        // A crash may have interrupted a wipe before it synced the directory.
        await this.#files.syncDirectory();
        return { ...EMPTY_STATE, ...legacy };
      }
      const { log, tornBytes } = scanWal(bytes, this.#files.pathOf(WAL_FILE));
      await this.#rewrite(log);
      if (tornBytes > 0) this.#observer.tornWriteTruncated(tornBytes);
      return { ...log.state, ...legacy };
    });
  }

  async saveIdentity(identity: Identity, release?: StoredRelease): Promise<void> {
    return this.#runExclusive(async () => {
      assert(this.#isLoaded, "storage must be loaded before it is written");
      assert(identity.id !== this.#log?.start.identity.id, "an incarnation must not start twice");
      const start = {
        identity,
        ...(release !== undefined && { release }),
        snapshot: null,
        hardState: INITIAL_HARD_STATE,
      };
      await this.#rewrite(new StoredLog(assertStorable(start)));
    });
  }

  async saveSnapshot(snapshot: Snapshot): Promise<void> {
    return this.#runExclusive(async () => {
      const log = present(this.#log, "an identity must be saved before a snapshot");
      assertStorable({ ...log.start, snapshot });
      log.rebase(snapshot);
      await this.#rewrite(log);
    });
  }

  async append(batch: Append): Promise<void> {
    return this.#runExclusive(async () => {
      const log = present(this.#log, "an identity must be saved before an append");
      const wal = present(this.#wal, "the WAL must be open");
      const violation = log.validate(batch);
      assert(violation === null, `a batch must continue the log: ${violation}`);

      const record = encodeRecord(encodeAppend(batch), this.#walBytes);
      const maxBytes = Math.max(WAL_REWRITE_BYTES, WAL_REWRITE_FACTOR * this.#liveBytes);
      if (this.#walBytes + record.length > maxBytes || log.shrinksPromise(batch)) {
        log.apply(batch);
        return this.#rewrite(log);
      }

      wal.write(record);
      await wal.dataSync();
      if (!wal.isLinked()) {
        const cause = new Error("it was removed or replaced while in use");
        throw unreadable("append to", this.#files.pathOf(WAL_FILE), cause);
      }

      this.#walBytes += record.length;
      log.apply(batch);
    });
  }

  async wipe(): Promise<void> {
    // The contents of the file no longer matter.
    this.#failure = null;
    return this.#runExclusive(async () => {
      assert(this.#log !== null, "an identity must be saved before a wipe");
      this.#log = null;
      await this.#files.remove(WAL_FILE);
      await this.#files.syncDirectory();
    });
  }

  /** Waits for the call in flight, then closes the file and releases the lock. Idempotent, and safe after a failure. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // The caller of the pending operation receives its error.
    await this.#pending?.catch(() => undefined);
    try {
      await this.#wal?.close();
    } finally {
      await this.#release();
    }
  }

  /** Runs `work`, asserting that no other call is in flight. Rejects if an earlier call has failed. */
  async #runExclusive<T>(work: () => Promise<T>): Promise<T> {
    assert(!this.#isClosed, "storage must not be used after it is closed");
    assert(this.#pending === null, "calls to storage do not overlap");
    if (this.#failure !== null) throw this.#failure;
    const pending = work();
    this.#pending = pending;
    try {
      return await pending;
    } catch (error) {
      this.#failure = error instanceof Error ? error : new Error(messageOf(error));
      throw error;
    } finally {
      this.#pending = null;
    }
  }

  /**
   * Prevents a wrong mount from being treated as empty storage. Hidden files and directories such as lost+found are
   * allowed, because volumes create them.
   */
  async #rejectForeignFiles(): Promise<void> {
    const names = await this.#files.list();
    const foreign = names.find((name) => !name.startsWith(".") && !name.endsWith(TEMPORARY_SUFFIX));
    if (foreign === undefined) return;
    throw corrupt(this.#files.pathOf(foreign), null, `unexpected file in a data directory that has no ${WAL_FILE}`);
  }

  /** Atomically replaces the WAL with the contents of `log`. */
  async #rewrite(log: StoredLog): Promise<void> {
    const bytes = encodeLog(log);
    const old = this.#wal;
    this.#wal = await replaceFile(this.#files, WAL_FILE, bytes);
    this.#walBytes = bytes.length;
    this.#liveBytes = bytes.length;
    this.#log = log;
    await old?.close();
  }
}
