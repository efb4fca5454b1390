/**
 * The contract of src/ports/storage.ts, run against the disk and the in-memory fake. test/unit/adapters/storage covers
 * the files and their format.
 */
import * as fc from "fast-check";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { AssertionError } from "../../src/base/assert.ts";
import { logIndex } from "../../src/base/types.ts";
import type { Storage, StorageObserver, StoredState } from "../../src/ports/storage.ts";
import { createDiskFixture, createMemoryFixture, type StorageFixture } from "./support/storage-fixtures.ts";
import {
  anyMove,
  appendOf,
  callsOf,
  BOOTSTRAPPED,
  hardState,
  IDENTITY,
  JOINED,
  NEXT_IDENTITY,
  RELEASE,
  REJOIN_LIFECYCLE,
  noop,
  oneOfEach,
  snapshotAt,
} from "../support/storage-sequences.ts";
import { applyCall, EMPTY_STATE, stateAfter, statesOf, type StorageCall } from "../support/storage-model.ts";

const LOG_1_TO_4 = appendOf({ hardState: hardState(2), entries: [noop(1, 1), noop(2, 1), noop(3, 2), noop(4, 2)] });

function describeStorage(name: string, createFixture: () => Promise<StorageFixture>): void {
  describe(`storage contract: ${name}`, () => {
    let fixture: StorageFixture;
    let syncs: number[];
    const observer: StorageObserver = {
      synced: (durationMs) => syncs.push(durationMs),
      tornWriteTruncated: (bytes) => expect.fail(`a tail of ${bytes} bytes was truncated`),
    };

    beforeEach(async () => {
      syncs = [];
      fixture = await createFixture();
    });
    afterEach(async () => fixture.dispose());

    async function opened(): Promise<{ storage: Storage; state: StoredState }> {
      const storage = await fixture.open(observer);
      return { storage, state: await storage.load() };
    }

    /** Returns a loaded storage with an identity, a snapshot at index 0, and the effects of `calls`. */
    async function member(...calls: readonly StorageCall[]): Promise<Storage> {
      const { storage } = await opened();
      for (const call of [...BOOTSTRAPPED, ...calls]) await applyCall(storage, call);
      return storage;
    }

    async function reopened(storage: Storage): Promise<StoredState> {
      await storage.close();
      const { storage: next, state } = await opened();
      await next.close();
      return state;
    }

    it("loads as empty until something is saved", async () => {
      const { storage, state } = await opened();
      expect(state).toStrictEqual(EMPTY_STATE);
      expect(await reopened(storage)).toStrictEqual(EMPTY_STATE);
    });

    it("keeps every acknowledged call across closes and crashes", async () => {
      let { storage } = await opened();
      let expected = EMPTY_STATE;
      for (const [step, call] of REJOIN_LIFECYCLE.entries()) {
        await applyCall(storage, call);
        expected = stateAfter(expected, call);
        await (step % 2 === 0 ? storage.close() : fixture.crash());
        const next = await opened();
        expect(next.state, `after call ${step}, ${call.kind}`).toStrictEqual(expected);
        storage = next.storage;
      }
      await storage.close();
    });

    it("keeps all or none of an append that is in flight during a crash", async () => {
      const storage = await member(LOG_1_TO_4);
      const inFlight = storage.append({ hardState: hardState(3), truncateAfter: logIndex(3), entries: [noop(4, 3)] });
      // The promise may never settle after the simulated crash.
      inFlight.catch(() => undefined);
      await fixture.crash();
      const { storage: next, state } = await opened();
      const found = [state.hardState.term, state.entries.length, state.entries.at(-1)?.term];
      expect([
        [2, 4, 2],
        [3, 4, 3],
      ]).toContainEqual(found);
      await next.close();
    });

    it("keeps any sequence of appends and snapshots", async () => {
      await fc.assert(
        fc.property(fc.array(anyMove, { maxLength: 12 }), fc.boolean(), async (moves, crashes) => {
          const other = await createFixture();
          try {
            const storage = await other.open(observer);
            await storage.load();
            const calls = callsOf(moves);
            for (const call of calls) await applyCall(storage, call);
            await (crashes ? other.crash() : storage.close());
            const again = await other.open(observer);
            expect(await again.load()).toStrictEqual(statesOf(calls).at(-1));
            await again.close();
          } finally {
            await other.dispose();
          }
        }),
        { numRuns: 40 },
      );
    });

    it("round-trips entries of every kind", async () => {
      const storage = await member({ kind: "append", batch: { hardState: hardState(3), entries: oneOfEach(1, 3) } });
      expect((await reopened(storage)).entries).toStrictEqual(oneOfEach(1, 3));
    });

    it("truncates before it appends a batch's entries", async () => {
      const storage = await member(LOG_1_TO_4);
      await storage.append({ hardState: hardState(3), truncateAfter: logIndex(2), entries: [noop(3, 3)] });
      expect((await reopened(storage)).entries).toStrictEqual([noop(1, 1), noop(2, 1), noop(3, 3)]);
    });

    it("truncates to the snapshot with an empty batch", async () => {
      const storage = await member(LOG_1_TO_4);
      await storage.append({ truncateAfter: logIndex(0), entries: [] });
      const state = await reopened(storage);
      expect(state.entries).toStrictEqual([]);
      expect(state.hardState).toStrictEqual(hardState(2));
    });

    it.each([
      ["in the middle of the log: keeps the later entries", 2, 1, [noop(3, 2), noop(4, 2)]],
      ["at the end of the log: keeps no entries", 4, 2, []],
      ["beyond the end of the log: keeps no entries", 9, 2, []],
      ["that conflicts with the log: keeps no entries", 2, 2, []],
    ])("saves a snapshot %s (Raft paper, figure 13)", async (_case, index, atTerm, expected) => {
      const storage = await member(LOG_1_TO_4);
      await storage.saveSnapshot(snapshotAt(index, atTerm));
      const state = await reopened(storage);
      expect(state.snapshot).toStrictEqual(snapshotAt(index, atTerm));
      expect(state.entries).toStrictEqual(expected);
      expect(state.hardState).toStrictEqual(hardState(2));
    });

    it("appends after a snapshot, before and after reopening", async () => {
      const storage = await member(LOG_1_TO_4, { kind: "saveSnapshot", snapshot: snapshotAt(3, 2) });
      await storage.append({ entries: [noop(5, 2)] });
      await storage.close();
      const { storage: second } = await opened();
      await second.append({ entries: [noop(6, 2)] });
      expect((await reopened(second)).entries).toStrictEqual([noop(4, 2), noop(5, 2), noop(6, 2)]);
    });

    it("accepts a snapshot of a later term and appends in that term, as a joining node does", async () => {
      const { storage } = await opened();
      for (const call of JOINED) await applyCall(storage, call);
      await storage.close();
      const { storage: second, state } = await opened();
      expect(state).toStrictEqual({ ...EMPTY_STATE, identity: NEXT_IDENTITY, snapshot: snapshotAt(40, 7) });
      await expect(second.append({ entries: [noop(41, 8)] })).rejects.toThrow(AssertionError);
      await second.close();
      const { storage: third } = await opened();
      await third.append({ entries: [noop(41, 7)] });
      await third.append({ hardState: hardState(8, 1), entries: [noop(42, 8)] });
      const last = await reopened(third);
      expect(last.entries).toStrictEqual([noop(41, 7), noop(42, 8)]);
      expect(last.hardState).toStrictEqual(hardState(8, 1));
    });

    it("erases the previous incarnation when a new one starts", async () => {
      const storage = await member(LOG_1_TO_4);
      await storage.saveIdentity(NEXT_IDENTITY);
      expect(await reopened(storage)).toStrictEqual({ ...EMPTY_STATE, identity: NEXT_IDENTITY });
    });

    it("loads a release without its unused fields", async () => {
      const { groupId, tokenBase, ticket, inheritance } = RELEASE;
      const release = { groupId, tokenBase, ticket, inheritance };
      const storage = await member(LOG_1_TO_4);
      await storage.saveIdentity(NEXT_IDENTITY, release);
      expect((await reopened(storage)).release).toStrictEqual(release);
    });

    it("keeps a release until the new incarnation enters a group", async () => {
      const storage = await member(LOG_1_TO_4);
      await storage.saveIdentity(NEXT_IDENTITY, RELEASE);
      expect(await reopened(storage)).toStrictEqual({ ...EMPTY_STATE, identity: NEXT_IDENTITY, release: RELEASE });
      const { storage: restarted, state } = await opened();
      expect(state.release).toStrictEqual(RELEASE);
      await restarted.saveSnapshot(snapshotAt(40, 7));
      expect(await reopened(restarted)).toStrictEqual(statesOf(JOINED).at(-1));
    });

    it("keeps a log much longer than one frame", async () => {
      const entries = Array.from({ length: 1000 }, (_, at) => noop(at + 1, 1));
      const storage = await member(appendOf({ hardState: hardState(1), entries }));
      await storage.saveSnapshot(snapshotAt(1, 1));
      expect((await reopened(storage)).entries).toStrictEqual(entries.slice(1));
      expect((await reopened((await opened()).storage)).entries).toStrictEqual(entries.slice(1));
    });

    it("returns a state that later calls do not modify", async () => {
      const first = await member(LOG_1_TO_4);
      await first.close();
      const { storage, state } = await opened();
      const copy = structuredClone(state);
      await storage.append({ truncateAfter: logIndex(1), entries: [noop(2, 2)] });
      expect(state).toStrictEqual(copy);
      await storage.close();
    });

    it("reports the duration of the sync of every append", async () => {
      const storage = await member();
      for (const index of [1, 2, 3]) {
        syncs = [];
        await storage.append({ hardState: hardState(1), entries: [noop(index, 1)] });
        expect(syncs).toHaveLength(1);
        expect(syncs[0]).toBeGreaterThanOrEqual(0);
      }
      await storage.close();
    });

    it("refuses a second storage on the same disk until the first is closed or crashes", async (context) => {
      context.skip(process.platform !== "linux", "needs Linux");
      const storage = await member();
      await expect(fixture.open(observer)).rejects.toMatchObject({ code: "storage_in_use" });
      await storage.close();
      await (await opened()).storage.close();
      await opened();
      await fixture.crash();
      await (await opened()).storage.close();
    });

    it("asserts that calls do not overlap", async () => {
      const storage = await member();
      const first = storage.append({ hardState: hardState(1), entries: [noop(1, 1)] });
      // Both calls would be valid if no append were in flight.
      const others = [storage.append({ hardState: hardState(1), entries: [] }), storage.saveSnapshot(snapshotAt(0, 0))];
      await Promise.all(others.map(async (other) => expect(other).rejects.toThrow("do not overlap")));
      await first;
      expect((await reopened(storage)).entries).toStrictEqual([noop(1, 1)]);
    });

    it("waits for the append in flight when closing, and can be closed twice", async () => {
      const storage = await member();
      let done = false;
      const append = storage.append({ hardState: hardState(1), entries: [noop(1, 1)] }).then(() => (done = true));
      await storage.close();
      expect(done).toBe(true);
      await append;
      await storage.close();
      const { state } = await opened();
      expect(state.entries).toStrictEqual([noop(1, 1)]);
    });

    it("asserts that it is loaded once, first, and not used after close", async () => {
      const unloaded = await fixture.open(observer);
      await expect(unloaded.saveIdentity(IDENTITY)).rejects.toThrow(AssertionError);
      await unloaded.close();
      const { storage } = await opened();
      await expect(storage.load()).rejects.toThrow(AssertionError);
      await storage.close();
      await expect(storage.saveIdentity(IDENTITY)).rejects.toThrow(AssertionError);
    });

    it.each<[string, StorageCall]>([
      ["the same identity again", { kind: "saveIdentity", identity: IDENTITY }],
      ["a gap in the log", appendOf({ entries: [noop(6, 2)] })],
      ["a duplicate entry", appendOf({ entries: [noop(4, 2)] })],
      ["a gap inside a batch", appendOf({ entries: [noop(5, 2), noop(7, 2)] })],
      ["a term that decreases along the log", appendOf({ entries: [noop(5, 1)] })],
      [
        "a term that decreases inside a batch",
        appendOf({ hardState: hardState(3), entries: [noop(5, 3), noop(6, 2)] }),
      ],
      ["an entry of a future term", appendOf({ entries: [noop(5, 3)] })],
      ["a current term that decreases", appendOf({ hardState: hardState(1), entries: [] })],
      ["truncation beyond the end", appendOf({ truncateAfter: logIndex(5), entries: [] })],
      [
        "a snapshot of another group",
        { kind: "saveSnapshot", snapshot: { ...snapshotAt(4, 2), groupId: "9".repeat(32) } },
      ],
      ["an older snapshot", { kind: "saveSnapshot", snapshot: { ...snapshotAt(0, 0), index: logIndex(1) } }],
    ])("fails an assertion for %s", async (_case, call) => {
      const storage = await member(LOG_1_TO_4, { kind: "saveSnapshot", snapshot: snapshotAt(2, 1) });
      await expect(applyCall(storage, call)).rejects.toThrow(AssertionError);
      const state = await reopened(storage);
      expect(state.entries).toStrictEqual([noop(3, 2), noop(4, 2)]);
      expect(state.hardState).toStrictEqual(hardState(2));
    });

    it("keeps a reduced largestPromiseMs and later appends", async () => {
      const storage = await member(LOG_1_TO_4);
      await storage.append({ hardState: hardState(2, null, 500), entries: [noop(5, 2)] });
      await storage.append({ entries: [noop(6, 2)] });
      const state = await reopened(storage);
      expect(state.hardState).toStrictEqual(hardState(2, null, 500));
      expect(state.entries.at(-1)).toStrictEqual(noop(6, 2));
    });

    it("refuses to truncate entries that a snapshot covers", async () => {
      const storage = await member(LOG_1_TO_4, { kind: "saveSnapshot", snapshot: snapshotAt(2, 1) });
      await expect(storage.append({ truncateAfter: logIndex(1), entries: [] })).rejects.toThrow(AssertionError);
      await storage.close();
    });

    it.each<[string, 0 | 1 | null]>([
      ["to another candidate", 1],
      ["back to none", null],
    ])("refuses a vote that changes %s within its term", async (_case, vote) => {
      const storage = await member(appendOf({ hardState: hardState(2, 0), entries: [] }));
      await expect(storage.append({ hardState: hardState(2, vote), entries: [] })).rejects.toThrow(AssertionError);
      expect((await reopened(storage)).hardState).toStrictEqual(hardState(2, 0));
    });

    it("refuses every write without an identity, and entries without a snapshot", async () => {
      const early: readonly StorageCall[] = [
        { kind: "saveSnapshot", snapshot: snapshotAt(0, 0) },
        appendOf({ hardState: hardState(1), entries: [] }),
      ];
      for (const call of early) {
        const { storage } = await opened();
        await expect(applyCall(storage, call)).rejects.toThrow(AssertionError);
        expect(await reopened(storage)).toStrictEqual(EMPTY_STATE);
      }
      const { storage } = await opened();
      await storage.saveIdentity(IDENTITY);
      await expect(storage.append({ hardState: hardState(1), entries: [noop(1, 1)] })).rejects.toThrow(AssertionError);
      await storage.close();
    });
  });
}

describeStorage("disk", createDiskFixture);
describeStorage("memory", createMemoryFixture);
