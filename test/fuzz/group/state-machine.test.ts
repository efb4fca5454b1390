/**
 * Property test of src/core/raft under random commands: at most one holder, one leader of a term at a time, rising
 * tokens, no lost committed entry, and a holder after recovery.
 */
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import { anyCommands, recover } from "./commands.ts";
import { Group } from "./group.ts";

/** `npm test` runs a sample. Set FUZZ_RUNS for more. */
const RUNS = Number(process.env["FUZZ_RUNS"] ?? 100);
const SEED = Number(process.env["FUZZ_SEED"] ?? 20_261_122);

/** Groups of one to five members, some with a long, partially replicated log. */
const anyGroup = fc.oneof(
  fc.constantFrom(1, 2, 3, 4, 5).map((size) => Array.from({ length: size }, () => 0)),
  fc.array(fc.constantFrom(0, 1, 200, 252, 254), { minLength: 2, maxLength: 5 }),
);

/** The initial fault-free period, which usually produces a holder. */
const anyBeginning = fc.constantFrom(0, 1_500, 2_500, 4_000);

describe("a group under random commands", () => {
  it(`keeps every invariant and recovers in ${RUNS} runs`, () => {
    const seen = { tenures: 0, snapshotsSent: 0, changes: 0, crashes: 0, handovers: 0, removals: 0 };
    fc.assert(
      fc.property(anyGroup, anyBeginning, anyCommands, (logs, beginningMs, commands) => {
        const group = new Group(logs);
        group.run(beginningMs);
        fc.modelRun(() => ({ model: {}, real: group }), commands);
        recover(group);
        for (const key of ["tenures", "snapshotsSent", "changes", "crashes", "handovers", "removals"] as const) {
          seen[key] += group.counters[key];
        }
        const holders = group.pods.filter((pod) => (pod.core?.view(group.now(pod)).held ?? null) !== null);
        expect(holders.length, "there must be one holder after recovery").toBe(1);
      }),
      { numRuns: RUNS, seed: SEED },
    );
    // Guards against a vacuous pass.
    expect(Math.min(...Object.values(seen)), JSON.stringify(seen)).toBeGreaterThan(0);
  });
});
