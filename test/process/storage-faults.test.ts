/**
 * Tests the disk storage under real faults: a killed process, a failed fsync and a full disk. The tests are skipped if
 * strace or tmpfs is unavailable. test/unit/adapters/storage/crash.test.ts covers the same faults in memory.
 */
import { type ChildProcessByStdio, execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import type { Readable, Writable } from "node:stream";
import { beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { openDiskStorage } from "../../src/adapters/storage/disk-storage.ts";
import type { StorageObserver, StoredState } from "../../src/ports/storage.ts";
import { entryOfLength, BOOTSTRAPPED, hardState } from "../support/storage-sequences.ts";
import { applyCall } from "../support/storage-model.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { NO_OBSERVER } from "../support/memory-storage.ts";
import { assertSafety } from "../support/violation.ts";

const CHILD = join(import.meta.dirname, "support", "storage-child.ts");
interface Line {
  readonly done?: string;
  readonly failed?: string;
  readonly code?: string;
  readonly message?: string;
}

let directory: string;

beforeEach(async () => {
  const temporary = await createTemporaryDirectory();
  directory = join(temporary.path, "data");
  return () => temporary.remove();
});

async function load(observer: StorageObserver = NO_OBSERVER): Promise<StoredState> {
  const storage = await openDiskStorage({ directory, observer });
  try {
    return await storage.load();
  } finally {
    await storage.close();
  }
}

/** One thread performs all syncs, because strace counts system calls per thread. */
const ONE_THREAD = { ...process.env, UV_THREADPOOL_SIZE: "1" };

/** Why strace cannot be used here, or null. */
function missingStrace(): string | null {
  const probe = spawnSync("strace", ["-f", "-qq", "-e", "trace=fsync", "-o", "/dev/null", "true"]);
  if (probe.error !== undefined) return "needs strace";
  return probe.status === 0 ? null : "needs strace with ptrace permission";
}

async function underStrace(inject: string, appends: number): Promise<readonly Line[]> {
  const options = ["-f", "-qq", "-e", "trace=fsync,fdatasync", "-e", `inject=${inject}`, "-o", "/dev/null"];
  const child = spawn("strace", [...options, process.execPath, CHILD, directory, String(appends)], {
    stdio: ["ignore", "pipe", "inherit"],
    env: ONE_THREAD,
  });
  const lines: Line[] = [];
  for await (const line of createInterface({ input: child.stdout })) lines.push(JSON.parse(line) as Line);
  return lines;
}

describe("a data directory in use", () => {
  async function startHolder(): Promise<ChildProcessByStdio<Writable, Readable, null>> {
    const child = spawn(process.execPath, [CHILD, directory, "0"], { stdio: ["pipe", "pipe", "inherit"] });
    onTestFinished(() => void child.kill("SIGKILL"));
    const [line] = (await once(createInterface({ input: child.stdout }), "line")) as [string];
    expect(JSON.parse(line)).toStrictEqual({ done: "load" });
    return child;
  }

  it("cannot be opened by a second process until the first exits, even through SIGKILL", async () => {
    const holder = await startHolder();
    const gone = once(holder, "exit");
    const outcome = await load().catch((error: unknown) => error);
    assertSafety(() => expect(outcome).toBeInstanceOf(Error));
    expect(outcome).toMatchObject({ code: "storage_in_use" });
    holder.kill("SIGKILL");
    await gone;
    expect((await load()).identity).not.toBeNull();
  });

  it("does not keep its process alive", async () => {
    const holder = await startHolder();
    const gone = once(holder, "exit");
    holder.stdin.end();
    expect(await gone).toStrictEqual([0, null]);
  });
});

describe("a failed sync", () => {
  it("during an append rejects that call and the next, without a retry", async (context) => {
    const skipReason = missingStrace();
    context.skip(skipReason !== null, skipReason ?? "");
    const lines = await underStrace("fdatasync:error=EIO:when=3+", 9);
    assertSafety(() =>
      expect(lines).toMatchObject([
        { done: "load" },
        { done: "append 1" },
        { done: "append 2" },
        { failed: "append 3", code: "storage_sync_failed" },
        { failed: "append 3 again", code: "storage_sync_failed" },
      ]),
    );
    expect(lines[3]?.message).toContain("EIO");
    // The third entry was written but not synced, so it may or may not survive. Here the page cache still has it.
    expect((await load()).entries).toHaveLength(3);
  });

  it("is permanent even if the disk recovers immediately", async (context) => {
    const skipReason = missingStrace();
    context.skip(skipReason !== null, skipReason ?? "");
    const lines = await underStrace("fdatasync:error=EIO:when=2", 9);
    assertSafety(() =>
      expect(lines.slice(2)).toMatchObject([
        { failed: "append 2", code: "storage_sync_failed" },
        { failed: "append 2 again", code: "storage_sync_failed" },
      ]),
    );
  });

  it.for([1, 2, 3, 4, 5])("fails the load if it is sync number %i during initialization", async (nth, context) => {
    const skipReason = missingStrace();
    context.skip(skipReason !== null, skipReason ?? "");
    await mkdir(directory);
    const lines = await underStrace(`fsync:error=EIO:when=${nth}`, 1);
    assertSafety(() => expect(lines).toMatchObject([{ failed: "load", code: "storage_sync_failed" }]));
  });
});

describe("a process that is killed during a sync", () => {
  it("retains every acknowledged append", async (context) => {
    const skipReason = missingStrace();
    context.skip(skipReason !== null, skipReason ?? "");
    const lines = await underStrace("fdatasync:signal=KILL:when=6", 20);
    expect(lines.at(-1)).toStrictEqual({ done: "append 5" });
    const found = (await load()).entries.length;
    assertSafety(() => expect([5, 6]).toContain(found));
  });
});

describe("a full disk", () => {
  it("fails the storage with a clear error, and retains every acknowledged append", async (context) => {
    await mkdir(directory);
    const mount = spawnSync("mount", ["-t", "tmpfs", "-o", "size=64k", "none", directory]);
    context.skip(mount.status !== 0, "needs root to mount a tmpfs");
    try {
      const acknowledged = await fillDisk();
      const { length } = await readFile(join(directory, "wal"));
      // Loading rewrites the WAL, which needs free space, so enlarge the disk to inspect its contents.
      await expect(load()).rejects.toMatchObject({ code: "storage_unreadable", message: FULL });
      execFileSync("mount", ["-o", "remount,size=1m", directory]);
      const cuts: number[] = [];
      const state = await load({ ...NO_OBSERVER, tornWriteTruncated: (bytes) => cuts.push(bytes) });
      assertSafety(() => expect(state.entries).toHaveLength(acknowledged));
      expect(cuts).toHaveLength(1);
      expect(length % 4096).toBe(0);
    } finally {
      execFileSync("umount", [directory]);
    }
  });

  const FULL = expect.stringMatching(/^cannot write .*: the disk is full \(ENOSPC/) as string;

  /** Appends until the disk is full; returns how many appends were acknowledged. */
  async function fillDisk(): Promise<number> {
    const storage = await openDiskStorage({ directory, observer: NO_OBSERVER });
    let acknowledged = 0;
    const fill = async (): Promise<never> => {
      for (;;) {
        // Use entries larger than a page, so that the last write is partial.
        const entries = [entryOfLength(acknowledged + 1, 1, 5_000)];
        await storage.append({ hardState: hardState(1), entries });
        acknowledged += 1;
      }
    };
    try {
      await storage.load();
      for (const call of BOOTSTRAPPED) await applyCall(storage, call);
      await expect(fill()).rejects.toMatchObject({ code: "storage_unreadable", message: FULL });
      await expect(fill()).rejects.toMatchObject({ code: "storage_unreadable", message: FULL });
      expect(acknowledged).toBeGreaterThan(2);
      return acknowledged;
    } finally {
      await storage.close();
    }
  }
});
