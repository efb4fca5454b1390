/** A sample of `npm run verify -- sweep`. */
import { describe, expect, it } from "vitest";
import { present } from "../../../src/base/assert.ts";
import { HISTORIES } from "./histories.ts";
import type { Variant } from "./play.ts";
import { failuresOf, sweep, variantsOf } from "./sweep.ts";

const REPLAYS_PER_HISTORY = 3;
const DRIFTING = { lease: "stretched", absence: "cut", clocks: "slow-leader", seed: 1 } as const;

/** The histories take turns with the conditions, and each draws its faults with another seed. */
const SAMPLE = Object.keys(HISTORIES).map((history, index): Variant => {
  const variants = variantsOf(history, index);
  return present(variants[index % variants.length], "a history must have a variant");
});

describe("a fault at a step", () => {
  it.each(SAMPLE)("violates no guarantee in $history ($lease, $absence, $clocks)", async (variant) => {
    const replays = await sweep(variant, { sample: REPLAYS_PER_HISTORY });
    expect(failuresOf(replays)).toEqual([]);
    expect(replays).toHaveLength(1 + REPLAYS_PER_HISTORY);
  });
});

describe("a stall or a crash at each step of a release and the next bootstrap", () => {
  it("violates no guarantee", async () => {
    const replays = await sweep({ ...DRIFTING, history: "release" }, { faults: ["stall", "crash"] });
    expect(failuresOf(replays)).toEqual([]);
  });

  // A longer stall would stretch the founder's lease so far that its own promise covers the old grant.
  it("violates no guarantee after a lease that was only doubled", async () => {
    const replays = await sweep({ ...DRIFTING, history: "release", lease: "doubled" }, { faults: ["short-stall"] });
    expect(failuresOf(replays)).toEqual([]);
  });

  it("violates no guarantee if the founder runs the last release", async () => {
    const replays = await sweep({ ...DRIFTING, history: "rollback-release" }, { faults: ["stall"] });
    expect(failuresOf(replays)).toEqual([]);
  });
});

describe("the eviction of the only successor", () => {
  it("keeps the lock from moving at some steps, until the faults have ended", async () => {
    const replays = await sweep({ ...DRIFTING, history: "ticket-of-two" }, { faults: ["eviction"], sample: 8 });
    expect(failuresOf(replays)).toEqual([]);
    expect(new Set(replays.map(({ outcome }) => outcome.hasMoved))).toEqual(new Set([true, false]));
  });
});
