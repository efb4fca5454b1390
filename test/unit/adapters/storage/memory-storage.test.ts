/** Tests that the in-memory fake loses exactly the data that the storage port allows a crash to lose. */
import { describe, expect, it } from "vitest";
import { createMemoryDisk } from "../../../support/memory-storage.ts";
import { BOOTSTRAPPED, hardState } from "../../../support/storage-sequences.ts";
import { applyCall } from "../../../support/storage-model.ts";

const VOTE = { hardState: hardState(1, 0), entries: [] };

describe("in-memory storage", () => {
  it.each([
    ["lost", 0],
    ["kept", 1],
  ] as const)("simulates a crash during a sync in which unsynced data is %s", async (unsynced, expected) => {
    let gate = Promise.resolve();
    const disk = createMemoryDisk({ sync: async () => gate });
    const storage = disk.open();
    await storage.load();
    for (const call of BOOTSTRAPPED) await applyCall(storage, call);
    const { promise, resolve } = Promise.withResolvers<undefined>();
    gate = promise.then(() => undefined);
    let settled = false;
    const settle = (): void => {
      settled = true;
    };
    storage.append(VOTE).then(settle, settle);
    disk.crash(unsynced);
    resolve(undefined);
    const next = disk.open();
    expect((await next.load()).hardState.term).toBe(expected);
    expect(settled).toBe(false);
  });

  it("rejects all calls after a failed sync, and loses the unsynced data in a crash", async () => {
    let failing = false;
    const disk = createMemoryDisk({
      sync: async () => {
        if (failing) throw new Error("EIO");
      },
    });
    const storage = disk.open();
    await storage.load();
    for (const call of BOOTSTRAPPED) await applyCall(storage, call);
    failing = true;
    await expect(storage.append(VOTE)).rejects.toMatchObject({ code: "storage_sync_failed" });
    failing = false;
    await expect(storage.append(VOTE)).rejects.toMatchObject({ code: "storage_sync_failed" });
    disk.crash("lost");
    expect((await disk.open().load()).hardState.term).toBe(0);
  });
});
