/** Tests the fault schedule, the command line and the timeline. */
import { describe, expect, it } from "vitest";
import { readArguments, replayOf } from "./arguments.ts";
import { FAULT_KINDS, type FaultKind, rowOf } from "./kinds.ts";
import { describe as describeRound, type Plan, type Round, roundsForAll, roundsOf } from "./schedule.ts";
import { renderTimeline } from "./timeline.ts";

const PLAN: Plan = { seed: 7, nodes: 3, leaseMs: 1_000, kinds: FAULT_KINDS };

function first(count: number, plan: Plan = PLAN): readonly Round[] {
  const rounds: Round[] = [];
  for (const round of roundsOf(plan)) if (rounds.push(round) === count) break;
  return rounds;
}

describe("roundsOf", () => {
  it("is determined by the seed", () => {
    expect(first(200)).toEqual(first(200));
    expect(first(20, { ...PLAN, seed: 8 })).not.toEqual(first(20));
  });

  it.each([1, 2, 3, 99])("includes every fault kind in the first rounds with seed %i", (seed) => {
    const plan = { ...PLAN, seed };
    const seen = new Set(first(roundsForAll(plan), plan).flatMap(({ faults }) => faults.map(({ kind }) => kind)));
    expect([...seen].toSorted()).toEqual(FAULT_KINDS.filter((kind) => kind !== "clock-rate").toSorted());
    expect(roundsForAll(plan)).toBeLessThan(FAULT_KINDS.length);
  });

  it("repeats every kind, respects its duration range, and targets the holder half of the time", () => {
    const faults = first(2_000).flatMap((round) => round.faults);
    const counts = new Map<FaultKind, number>();
    for (const { kind, forMs, detail } of faults) {
      counts.set(kind, (counts.get(kind) ?? 0) + 1);
      const [low, high] = rowOf(kind).durationRange;
      expect(forMs).toBeGreaterThanOrEqual(Math.floor(low * PLAN.leaseMs));
      expect(forMs).toBeLessThanOrEqual(Math.ceil(high * PLAN.leaseMs));
      expect(detail).toBeLessThan(1);
    }
    for (const kind of FAULT_KINDS.filter((one) => one !== "clock-rate")) expect(counts.get(kind)).toBeGreaterThan(10);
    const atHolder = faults.filter(({ target }) => target === "holder").length / faults.length;
    expect(atHolder).toBeGreaterThan(0.4);
    expect(atHolder).toBeLessThan(0.6);
  });

  it("uses only the selected kinds, and describes each round", () => {
    const rounds = first(50, { ...PLAN, kinds: ["kill", "cut"] });
    expect(new Set(rounds.flatMap(({ faults }) => faults.map(({ kind }) => kind)))).toEqual(new Set(["kill", "cut"]));
    for (const round of rounds)
      expect(describeRound(round)).toMatch(/^round \d+: 0 ms: (?:kill|cut) of .* for \d+ ms/u);
  });
});

describe("the command line", () => {
  it("parses the replay command into the same plan", () => {
    const request = readArguments([
      "--seed",
      "12",
      "--nodes",
      "5",
      "--fault",
      "kill,cut",
      "--fault",
      "pause",
      "--lease",
      "2000",
    ]);
    if (request.kind !== "run") throw new Error("expected a run request");
    const again = readArguments(replayOf(request, 42).split(" -- chaos ")[1]?.split(" ") ?? []);
    expect(again).toEqual({ ...request, rounds: 42, minutes: 10_000 });
  });

  it.each([
    [["--fault", "fire"], "unknown fault"],
    [["--nodes", "0"], "--nodes must be an integer from 1 to 9, got 0"],
    [["--seed", "x"], "--seed must be"],
    [["--minutes", ""], "--minutes must be"],
    [["--wrong"], "Unknown option"],
    [["stray"], "Unexpected argument"],
  ])("rejects %j with an explanation", (args, expected) => {
    expect(readArguments(args)).toEqual({ kind: "error", message: expect.stringContaining(expected) as string });
  });
});

describe("renderTimeline", () => {
  it("draws every claim, fault and gap, with one row per minute", () => {
    const text = renderTimeline({
      title: "a <b> & c",
      names: ["app-0", "app-1"],
      claims: [
        { name: "app-0", token: 7, fromMs: 0, untilMs: 70_000 },
        { name: "app-1", token: 8, fromMs: 71_000, untilMs: 90_000 },
      ],
      faults: [
        {
          round: 3,
          kind: "kill",
          targets: ["app-0"],
          impaired: ["app-0"],
          blind: false,
          proof: "gone",
          injected: { fromMs: 69_000, toMs: 69_010 },
          healed: { fromMs: 72_000, toMs: 72_100 },
        },
      ],
      runInterval: { fromMs: 0, toMs: 90_000 },
      marks: [{ atMs: 80_000, text: "here" }],
    });
    expect(text).toContain("a &lt;b&gt; &amp; c");
    expect(text.match(/holds with token 7/gu)).toHaveLength(2);
    expect(text.match(/holds with token 8 for 19000 ms/gu)).toHaveLength(1);
    expect(text).toContain("round 3: kill of app-0; gone");
    expect(text).toContain("<title>1000 ms</title>");
    expect(text).toContain("<title>here</title>");
    expect(text.match(/<(?:rect|line|text|title|svg)\b/gu)?.length).toBeGreaterThan(40);
  });
});
