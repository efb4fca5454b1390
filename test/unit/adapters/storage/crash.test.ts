/**
 * Tests crash consistency by injecting a power loss or an I/O error at every file system operation.
 *
 * After a crash, the state must be that after either the last acknowledged call or the call in flight. Once `load` has
 * returned a state, no later crash may revert it.
 */
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import type { StoredState } from "../../../../src/ports/storage.ts";
import { DiskStorage } from "../../../../src/adapters/storage/disk-storage.ts";
import type { Files } from "../../../../src/adapters/storage/files.ts";
import {
  CrashDisk,
  EVERYTHING_SURVIVES,
  type SurvivalPicker,
  pickerOf,
  NOTHING_SURVIVES,
  type Script,
} from "../../../support/crash-files.ts";
import { anyMove, callsOf, MEMBER_LIFECYCLE, REJOIN_LIFECYCLE } from "../../../support/storage-sequences.ts";
import { applyCall, statesOf, type StorageCall } from "../../../support/storage-model.ts";
import { NO_OBSERVER } from "../../../support/memory-storage.ts";

function storageOn(files: Files): DiskStorage {
  return new DiskStorage(files, NO_OBSERVER, async () => undefined);
}

async function loadFrom(disk: CrashDisk): Promise<StoredState> {
  return storageOn(disk.open()).load();
}

interface Run {
  readonly acknowledged: number;
  readonly error: unknown;
  readonly storage: DiskStorage;
}

/** Loads the storage, then performs `calls` until one fails. */
async function run(disk: CrashDisk, calls: readonly StorageCall[], script: Script): Promise<Run> {
  const storage = storageOn(disk.open(script));
  let acknowledged = 0;
  try {
    await storage.load();
    for (const call of calls) {
      await applyCall(storage, call);
      acknowledged += 1;
    }
    return { acknowledged, error: null, storage };
  } catch (error) {
    return { acknowledged, error, storage };
  }
}

const powerLossAt =
  (at: number): Script =>
  (_step, _name, count) =>
    count >= at ? "powerCut" : "go";

async function stepsOf(calls: readonly StorageCall[]): Promise<number> {
  let steps = 0;
  const { error } = await run(new CrashDisk(), calls, () => {
    steps += 1;
    return "go";
  });
  expect(error).toBeNull();
  return steps;
}

/** Checks that the next process recovers a permitted state from `disk`, and that this state is durable. */
async function expectRecovery(
  disk: CrashDisk,
  calls: readonly StorageCall[],
  acknowledged: number,
  label: string,
): Promise<void> {
  const states = statesOf(calls);
  const state = await loadFrom(disk);
  expect([states[acknowledged], states[acknowledged + 1]], label).toContainEqual(state);
  const again = await loadFrom(disk.afterPowerLoss(NOTHING_SURVIVES));
  expect(again, `${label}, and again`).toStrictEqual(state);
}

const SURVIVAL_PATTERNS: readonly (readonly [string, SurvivalPicker])[] = [
  ["nothing", NOTHING_SURVIVES],
  ["everything", EVERYTHING_SURVIVES],
  ["only directory entries", (max) => (max > 1 ? max : 0)],
  ...[3, 77, 511, 640, 1001].map((seed) => [`a part (${seed})`, pickerOf([seed, seed * 7, 1, seed * 3, 0])] as const),
];

describe("DiskStorage after a power loss", () => {
  it("keeps every acknowledged call and no partial call, at any step", async () => {
    const steps = await stepsOf(REJOIN_LIFECYCLE);
    expect(steps).toBeGreaterThan(50);
    for (let at = 0; at <= steps; at += 1) {
      const disk = new CrashDisk();
      const { acknowledged } = await run(disk, REJOIN_LIFECYCLE, powerLossAt(at));
      for (const [name, pattern] of SURVIVAL_PATTERNS) {
        await expectRecovery(
          disk.afterPowerLoss(pattern),
          REJOIN_LIFECYCLE,
          acknowledged,
          `step ${at}, ${name} survives`,
        );
      }
      for (let seed = 1; seed < 8; seed += 1) {
        const left = disk.afterPowerLoss(pickerOf([seed, seed >> 1, seed >> 2, 1, 0]), "none");
        await expectRecovery(left, REJOIN_LIFECYCLE, acknowledged, `step ${at}, seed ${seed}, without a journal`);
      }
    }
  });

  it("recovers the same state if the power loss occurs during load", async () => {
    for (let calls = 0; calls <= REJOIN_LIFECYCLE.length; calls += 1) {
      const part = REJOIN_LIFECYCLE.slice(0, calls);
      for (let at = 0; at < 6; at += 1) {
        const disk = new CrashDisk();
        await run(disk, part, () => "go");
        const left = disk.afterPowerLoss(NOTHING_SURVIVES);
        await storageOn(left.open(powerLossAt(at)))
          .load()
          .catch(() => undefined);
        for (const [name, pattern] of SURVIVAL_PATTERNS) {
          const state = await loadFrom(left.afterPowerLoss(pattern));
          expect(state, `${calls} calls, step ${at}, ${name} survives`).toStrictEqual(statesOf(part).at(-1));
        }
      }
    }
  });

  it("recovers from random call sequences, crash points and surviving data", async () => {
    const anyCrash = fc.record({
      moves: fc.array(anyMove, { maxLength: 10 }),
      cut: fc.nat(),
      picks: fc.array(fc.nat(4096), { minLength: 1 }),
    });
    await fc.assert(
      fc.property(anyCrash, async ({ moves, cut, picks }) => {
        const calls = callsOf(moves);
        const steps = await stepsOf(calls);
        const disk = new CrashDisk();
        const { acknowledged } = await run(disk, calls, powerLossAt(cut % (steps + 1)));
        await expectRecovery(disk.afterPowerLoss(pickerOf(picks)), calls, acknowledged, "a random sequence");
      }),
      { numRuns: 200 },
    );
  });

  it("continues from the recovered state", async () => {
    const steps = await stepsOf(REJOIN_LIFECYCLE);
    for (let at = 0; at <= steps; at += 1) {
      const disk = new CrashDisk();
      const first = await run(disk, REJOIN_LIFECYCLE, powerLossAt(at));
      const left = disk.afterPowerLoss(pickerOf([at, 1, at * 3]));
      const found = await loadFrom(left);
      const states = statesOf(REJOIN_LIFECYCLE);
      // Do not repeat the call in flight if it survived.
      const kept = isSame(found, states[first.acknowledged + 1]) ? 1 : 0;
      const rest = REJOIN_LIFECYCLE.slice(first.acknowledged + kept);
      const second = await run(left, rest, () => "go");
      expect(second.error, `cut at step ${at}`).toBeNull();
      expect(await loadFrom(left.afterPowerLoss(NOTHING_SURVIVES))).toStrictEqual(states.at(-1));
    }
  });
});

describe("DiskStorage after an I/O error", () => {
  it("rejects that call and all later writes with the same code, without further I/O", async () => {
    const steps = await stepsOf(REJOIN_LIFECYCLE);
    for (let at = 0; at < steps; at += 1) {
      let failed = "";
      let later = 0;
      const { error, storage } = await run(new CrashDisk(), REJOIN_LIFECYCLE, (step, _name, count) => {
        if (count > at) later += 1;
        if (count !== at) return "go";
        failed = step;
        return "fail";
      });
      const code = failed === "sync" || failed === "syncDirectory" ? "storage_sync_failed" : "storage_unreadable";
      expect(error, `step ${at}, ${failed}`).toMatchObject({ code });
      for (const call of REJOIN_LIFECYCLE.slice(-4, -1))
        await expect(applyCall(storage, call)).rejects.toMatchObject({ code });
      await expect(storage.load()).rejects.toMatchObject({ code });
      expect(later, `step ${at}, ${failed}`).toBe(0);
      await storage.close();
    }
  });

  it("lets the next process recover a durable state", async () => {
    const steps = await stepsOf(REJOIN_LIFECYCLE);
    for (let at = 0; at < steps; at += 1) {
      const disk = new CrashDisk();
      const { acknowledged } = await run(disk, REJOIN_LIFECYCLE, (_step, _name, count) =>
        count === at ? "fail" : "go",
      );
      await expectRecovery(disk, REJOIN_LIFECYCLE, acknowledged, `after a fault at step ${at}`);
    }
  });

  it("rejects an append to a file that has been deleted", async () => {
    const disk = new CrashDisk();
    const { storage } = await run(disk, MEMBER_LIFECYCLE.slice(0, 3), () => "go");
    await disk.open().remove("wal");
    await expect(applyCall(storage, MEMBER_LIFECYCLE[3] as StorageCall)).rejects.toMatchObject({
      code: "storage_unreadable",
    });
  });
});

function isSame(found: StoredState, expected: StoredState | undefined): boolean {
  try {
    expect(found).toStrictEqual(expected);
    return true;
  } catch {
    return false;
  }
}
