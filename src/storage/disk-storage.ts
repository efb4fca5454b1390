/**
 * The storage port on a directory with one file: what the member is, then what it has appended since.
 *
 * The first call that fails is the last: after a failed fsync nobody knows what is on the disk. Calls do not overlap,
 * so a crash tears one record at most.
 *
 * Loading rewrites the file and syncs it. What was read may be in the page cache only, left there by a process that
 * died before its sync or whose sync failed; the node acts on what it loads, so that must be on the disk first.
 *
 * An append that would make the file too long for what it holds rewrites it instead. "Too long" grows with what is
 * live, so a file that is large because it must be is rewritten a few times in all, not at every append.
 */
import { assert, present } from "../base/assert.ts";
import { messageOf } from "../base/errors.ts";
import { WAL_REWRITE_BYTES, WAL_REWRITE_FACTOR } from "../base/limits.ts";
import type { Append, Identity, Snapshot, Storage, StorageObserver, StoredState } from "../ports/storage.ts";
import { lockDirectory } from "./directory-lock.ts";
import { migrateFromV1 } from "./migrate-v1.ts";
import { corrupt, unreadable } from "./failures.ts";
import { type Files, type OpenFile, replaceFile, TEMPORARY } from "./files.ts";
import { StoredLog } from "./log.ts";
import { createDirectory, createNodeFiles } from "./node-files.ts";
import { FIRST_HARD_STATE, logStartShape, storable } from "./schemas.ts";
import { encodeLog, encodeRecord } from "./wal-format.ts";
import { scanWal } from "./wal-scan.ts";

export const WAL_FILE = "wal";

export interface DiskStorageOptions {
  /** Made with mode 0700 when it is missing. */
  readonly directory: string;
  readonly observer: StorageObserver;
}

/**
 * Opens the data directory for this process alone. Rejects with `storage_in_use` while another live process of this
 * network namespace has it, and with `storage_unreadable` when it cannot be made or examined.
 */
export async function openDiskStorage({ directory, observer }: DiskStorageOptions): Promise<Storage> {
  await createDirectory(directory);
  const release = await lockDirectory(directory);
  const files = createNodeFiles(directory, (durationMs) => observer.synced(durationMs));
  return new DiskStorage(files, observer, release);
}

const NOTHING_STORED: StoredState = {
  identity: null,
  snapshot: null,
  hardState: FIRST_HARD_STATE,
  entries: [],
};

/** For `openDiskStorage`, and for tests that put another file system under it. */
export class DiskStorage implements Storage {
  readonly #files: Files;
  readonly #observer: StorageObserver;
  readonly #release: () => Promise<void>;
  #loaded = false;
  #closed = false;
  #pending: Promise<unknown> | null = null;
  /** Once set, every call rejects with it. */
  #failure: Error | null = null;
  /** Null until there is an identity. */
  #log: StoredLog | null = null;
  #wal: OpenFile | null = null;
  #walBytes = 0;
  /** What the log file had when it was last rewritten: about what is live. */
  #liveBytes = 0;

  constructor(files: Files, observer: StorageObserver, release: () => Promise<void>) {
    this.#files = files;
    this.#observer = observer;
    this.#release = release;
  }

  async load(): Promise<StoredState> {
    return this.#alone(async () => {
      assert(!this.#loaded, "storage is loaded once");
      const earlier = await migrateFromV1(this.#files, WAL_FILE);
      const bytes = await this.#files.read(WAL_FILE);
      this.#loaded = true;
      if (bytes === null) {
        await this.#refuseStrangers();
        // A wipe may have been cut short.
        await this.#files.syncDirectory();
        return { ...NOTHING_STORED, ...earlier };
      }
      const { log, tornBytes } = scanWal(bytes, this.#files.pathOf(WAL_FILE));
      await this.#replace(log);
      if (tornBytes > 0) this.#observer.tailCut(tornBytes);
      return { ...log.state, ...earlier };
    });
  }

  async saveIdentity(identity: Identity): Promise<void> {
    return this.#alone(async () => {
      assert(this.#loaded, "storage is loaded before it is written");
      assert(this.#log === null, "an identity is made once");
      const start = { identity, snapshot: null, hardState: FIRST_HARD_STATE };
      await this.#replace(new StoredLog(storable(logStartShape, start)));
    });
  }

  async saveSnapshot(snapshot: Snapshot): Promise<void> {
    return this.#alone(async () => {
      const log = present(this.#log, "a snapshot is saved by a member with an identity");
      storable(logStartShape, { ...log.start, snapshot });
      log.rebase(snapshot);
      await this.#replace(log);
    });
  }

  async append(batch: Append): Promise<void> {
    return this.#alone(async () => {
      const log = present(this.#log, "a log is written by a member with an identity");
      const wal = present(this.#wal, "a member has a log file");
      const fault = log.faultOf(batch);
      assert(fault === null, `a batch continues the log: ${fault}`);
      const record = encodeRecord(batch, this.#walBytes);
      const longestBytes = Math.max(WAL_REWRITE_BYTES, WAL_REWRITE_FACTOR * this.#liveBytes);
      if (this.#walBytes + record.length > longestBytes || log.shrinksPromise(batch)) {
        log.apply(batch);
        return this.#replace(log);
      }
      wal.write(record);
      await wal.dataSync();
      if (!wal.isLinked()) {
        const cause = new Error("it was removed or replaced while in use");
        throw unreadable("keep", this.#files.pathOf(WAL_FILE), cause);
      }
      this.#walBytes += record.length;
      log.apply(batch);
    });
  }

  async wipe(): Promise<void> {
    return this.#alone(async () => {
      const wal = present(this.#wal, "only a member with an identity is wiped");
      await this.#files.remove(WAL_FILE);
      await this.#files.syncDirectory();
      this.#wal = null;
      this.#log = null;
      await wal.close();
    });
  }

  /** Waits for the call in flight, then gives up the files and the directory. Also after a failure; twice is once. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    // Its own caller hears of its failure.
    await this.#pending?.catch(() => undefined);
    try {
      await this.#wal?.close();
    } finally {
      await this.#release();
    }
  }

  /** Runs `work` with nothing beside it, unless something failed before. */
  async #alone<T>(work: () => Promise<T>): Promise<T> {
    assert(!this.#closed, "storage is used before it is closed");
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

  /** A wrong mount must not read as a fresh start. Hidden files and directories such as lost+found are a volume's. */
  async #refuseStrangers(): Promise<void> {
    const names = await this.#files.list();
    const stranger = names.find((name) => !name.startsWith(".") && !name.endsWith(TEMPORARY));
    if (stranger === undefined) return;
    throw corrupt(this.#files.pathOf(stranger), null, `not a file of tenure, in a directory without ${WAL_FILE}`);
  }

  /** Puts a new file in the place of the old one. */
  async #replace(log: StoredLog): Promise<void> {
    const bytes = encodeLog(log);
    const old = this.#wal;
    this.#wal = await replaceFile(this.#files, WAL_FILE, bytes);
    this.#walBytes = bytes.length;
    this.#liveBytes = bytes.length;
    this.#log = log;
    await old?.close();
  }
}
