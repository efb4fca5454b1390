/** The gate's share of the comparison with and without witnesses. The default simulation draws further schedules. */
import { describe, expect, it } from "vitest";
import { outsideMicrotasks } from "../engine/microtasks.ts";
import type { Step } from "./steps.ts";
import { compareWitnesses, drawWitnessSchedule } from "./witnesses.ts";

const DEFAULTS = { kind: "pods", target: "all", durationMs: 3_000, graceMs: 30_000, pods: 1 } as const;

type Situation = readonly [title: string, pods: number, witnesses: number, steps: readonly Step[]];

const step = (fault: Step["fault"], changes: Partial<Step> = {}): Step => ({ fault, ...DEFAULTS, ...changes });
const [TO_ZERO, TO_ONE] = [step("scale", { pods: 0 }), step("scale")];

const SITUATIONS: readonly Situation[] = [
  ["two witnesses are partitioned from the only pod", 1, 2, [step("partition")]],
  ["a new pod cannot reach the witness of its predecessor", 1, 1, [TO_ZERO, step("partition"), TO_ONE]],
  ["the witnesses' nodes die at zero pods", 1, 2, [TO_ZERO, step("replaceNode", { kind: "witnesses" }), TO_ONE]],
  ["the only pod stalls during an API server outage", 1, 2, [step("stallInApiOutage", { durationMs: 24_000 })]],
  ["the witness cannot reach the API server", 1, 1, [step("recreateWhileWitnessesLackApi")]],
];

describe("witnesses add at most 15 s without a leader", () => {
  it.each(SITUATIONS)("if %s", async (_title, pods, witnesses, steps) => {
    const schedule = { seed: 1, pods, witnesses, apiLatencyMs: 20, steps };
    const addedMs = await outsideMicrotasks(() => compareWitnesses(schedule));
    expect(addedMs).toBeLessThanOrEqual(15_000);
  });

  it.each([1, 3, 4, 131_400_010])("with the schedule of seed %i", async (seed) => {
    expect(await outsideMicrotasks(() => compareWitnesses(drawWitnessSchedule(seed)))).toBeLessThanOrEqual(15_000);
  });
});
