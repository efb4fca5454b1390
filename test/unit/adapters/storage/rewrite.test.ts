/** Tests that the WAL stays bounded even if nothing is committed and no snapshot is taken. */
import { describe, expect, it } from "vitest";
import { AssertionError } from "../../../../src/base/assert.ts";
import { MAX_HISTORY, MAX_MEMBERS, MAX_REMOVED } from "../../../../src/base/limits.ts";
import { fencingToken, logIndex, memberId, term } from "../../../../src/base/types.ts";
import type { Snapshot, StoredState } from "../../../../src/ports/storage.ts";
import type { Entry, Member } from "../../../../src/core/raft/entry.ts";
import { DiskStorage, WAL_REWRITE_BYTES, WAL_REWRITE_FACTOR } from "../../../../src/adapters/storage/disk-storage.ts";
import { CrashDisk, pickerOf, NOTHING_SURVIVES, type Script } from "../../../support/crash-files.ts";
import { appendOf, entryOfLength, BOOTSTRAPPED, hardState, snapshotAt } from "../../../support/storage-sequences.ts";
import { applyCall, statesOf, type StorageCall } from "../../../support/storage-model.ts";
import { NO_OBSERVER } from "../../../support/memory-storage.ts";

function storageOn(disk: CrashDisk, script?: Script): DiskStorage {
  return new DiskStorage(disk.open(script), NO_OBSERVER, async () => undefined);
}

async function loaded(disk: CrashDisk): Promise<StoredState> {
  return storageOn(disk).load();
}

async function bootstrapped(disk: CrashDisk, script?: Script): Promise<DiskStorage> {
  const storage = storageOn(disk, script);
  await storage.load();
  for (const call of BOOTSTRAPPED) await applyCall(storage, call);
  return storage;
}

function walBytes(disk: CrashDisk): number {
  return disk.sizeOf("wal");
}

/** Returns 64 KiB of entries, starting at `index`. */
function block(index: number, atTerm: number): readonly Entry[] {
  return Array.from({ length: 64 }, (_, at) => entryOfLength(index + at, atTerm, 1_024));
}

/** Returns the append of a follower whose leaders never commit: it overwrites the same entries in each new term. */
function replaced(atTerm: number): StorageCall {
  return appendOf({ hardState: hardState(atTerm), truncateAfter: logIndex(0), entries: block(1, atTerm) });
}

describe("WAL compaction", () => {
  it("bounds the file and keeps its contents when entries are repeatedly replaced", async () => {
    const disk = new CrashDisk();
    const storage = await bootstrapped(disk);
    const [first, second] = [replaced(1), replaced(2)];
    let longest = 0;
    let rewrites = 0;
    for (let atTerm = 1; atTerm <= 100; atTerm += 1) {
      const before = walBytes(disk);
      await applyCall(storage, replaced(atTerm));
      longest = Math.max(longest, walBytes(disk));
      if (walBytes(disk) < before) rewrites += 1;
    }
    expect(longest).toBeLessThanOrEqual(WAL_REWRITE_BYTES);
    expect(rewrites).toBeGreaterThan(4);
    const expected = statesOf([...BOOTSTRAPPED, first, second, replaced(100)]).at(-1);
    expect(await loaded(disk.afterPowerLoss(NOTHING_SURVIVES))).toStrictEqual(expected);
  });

  it("bounds the file during repeated failed elections", async () => {
    const disk = new CrashDisk();
    const storage = await bootstrapped(disk);
    // Fill the file almost to the limit, so that few elections are needed to reach it.
    for (let atTerm = 1; walBytes(disk) + 80_000 < WAL_REWRITE_BYTES; atTerm += 1) {
      await applyCall(storage, replaced(atTerm));
    }
    await storage.append({ truncateAfter: logIndex(0), entries: [] });
    let atTerm = 100;
    for (const full = walBytes(disk); walBytes(disk) >= full; atTerm += 1) {
      await storage.append({ hardState: hardState(atTerm, 1), entries: [] });
      expect(walBytes(disk)).toBeLessThanOrEqual(WAL_REWRITE_BYTES);
    }
    expect(walBytes(disk)).toBeLessThan(1_000);
    const state = await loaded(disk.afterPowerLoss(NOTHING_SURVIVES));
    expect(state).toMatchObject({ hardState: hardState(atTerm - 1, 1), entries: [] });
  });

  it("rewrites a file with much live data only a few times", async () => {
    const disk = new CrashDisk();
    let created = 0;
    const storage = await bootstrapped(disk, (step, name) => {
      if (step === "create" && name === "wal.tmp") created += 1;
      return "go";
    });
    created = 0;
    for (let nth = 0; nth < 80; nth += 1) {
      await storage.append({ hardState: hardState(1), entries: block(1 + 64 * nth, 1) });
    }
    expect(walBytes(disk)).toBeGreaterThan(WAL_REWRITE_FACTOR * WAL_REWRITE_BYTES);
    // One rewrite at 1 MiB, and one at four times that size.
    expect(created).toBe(2);
    expect((await loaded(disk)).entries).toHaveLength(80 * 64);
  });

  it("rewrites the file when the promise shrinks, because no release can load such a record", async () => {
    const disk = new CrashDisk();
    const storage = await bootstrapped(disk);
    for (const promisedMs of [15_000, 2_000]) {
      await applyCall(storage, appendOf({ hardState: hardState(1, 0, promisedMs), entries: [] }));
    }
    expect((await loaded(disk)).hardState.largestPromiseMs).toBe(2_000);
  });

  it("keeps all acknowledged data after a power loss during a rewrite", async () => {
    const calls = [...BOOTSTRAPPED, ...Array.from({ length: 16 }, (_, at) => replaced(1 + at))];
    const last = calls.length - 1;
    const states = statesOf(calls);
    const outcomes = new Set<number>();
    for (let at = 0; at < 8; at += 1) {
      const disk = new CrashDisk();
      let remaining = Infinity;
      const storage = storageOn(disk, () => (remaining-- > 0 ? "go" : "powerCut"));
      await storage.load();
      for (const call of calls.slice(0, last)) await applyCall(storage, call);
      const before = walBytes(disk);
      remaining = at;
      const isDone = await applyCall(storage, calls[last] ?? expect.fail("there is a last call")).then(
        () => true,
        () => false,
      );
      if (isDone) expect(walBytes(disk)).toBeLessThan(before);
      for (const order of ["journal", "none"] as const) {
        for (let seed = 0; seed < 8; seed += 1) {
          const found = await loaded(disk.afterPowerLoss(pickerOf([seed, seed >> 1, 60_000 * seed, seed >> 2]), order));
          const kept = found.hardState.term === states[last + 1]?.hardState.term ? 1 : 0;
          expect(found, `cut at ${at}, seed ${seed}`).toStrictEqual(states[last + kept]);
          if (isDone) expect(kept).toBe(1);
          outcomes.add(kept);
        }
      }
    }
    expect(outcomes).toStrictEqual(new Set([0, 1]));
  });
});

describe("snapshot limits", () => {
  const members = (count: number, from = 0): Member[] =>
    Array.from({ length: count }, (_, at) => {
      return { id: memberId((from + at).toString(16).padStart(32, "0")), name: `app-${from + at}` };
    });
  const tenures = (count: number): Snapshot["lock"] =>
    Array.from({ length: count }, (_, at) => {
      const claim = 1_000 - at;
      const holder = { id: memberId("a".repeat(32)), name: "app-0" };
      return { claim: logIndex(claim), term: term(1), holder, token: fencingToken(claim), released: true };
    });
  const ids = (count: number): Snapshot["removed"] => members(count, 500).map(({ id }) => id);
  const largest: Snapshot = {
    ...snapshotAt(1_000, 7),
    configuration: { voters: members(5), learners: members(MAX_MEMBERS - 5, 5) },
    removed: ids(MAX_REMOVED),
    lock: tenures(MAX_HISTORY),
  };

  it("stores the largest valid snapshot", async () => {
    const disk = new CrashDisk();
    const storage = await bootstrapped(disk);
    await storage.saveSnapshot(largest);
    expect((await loaded(disk)).snapshot).toStrictEqual(largest);
  });

  it.each<[string, Partial<Snapshot>]>([
    ["voters", { configuration: { voters: members(MAX_MEMBERS + 1), learners: [] } }],
    ["learners", { configuration: { voters: [], learners: members(MAX_MEMBERS + 1) } }],
    ["members", { configuration: { voters: members(5), learners: members(MAX_MEMBERS - 4, 5) } }],
    ["removed ids", { removed: ids(MAX_REMOVED + 1) }],
    ["tenures", { lock: tenures(MAX_HISTORY + 1) }],
  ])("fails an assertion for too many %s", async (_what, changes) => {
    const disk = new CrashDisk();
    const storage = await bootstrapped(disk);
    await expect(storage.saveSnapshot({ ...largest, ...changes })).rejects.toThrow(AssertionError);
    expect((await loaded(disk)).snapshot).toStrictEqual(snapshotAt(0, 0));
  });
});
