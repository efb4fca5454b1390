/** Checks the narration of the playground's scenarios by running them without a browser. */
import { describe, expect, it } from "vitest";
import { isScenarioName, WARM_UP_MS, SCENARIOS } from "../../../playground/scenarios.ts";
import { dialOfPod } from "../../../playground/dials.ts";
import { LiveSimulation } from "../../../playground/live-simulation.ts";
import { outsideMicrotasks } from "../../simulation/engine/microtasks.ts";
import { Prng } from "../../simulation/engine/prng.ts";
import { filesOf, readTree } from "../../tidy/support/tree.ts";

/** Long enough for the slowest scenario, which waits for a new group. */
const RUN_MS = 14_000;

function narrate(
  name: string,
  seed: number,
): Promise<{ readonly texts: readonly string[]; readonly violation: string | null }> {
  return outsideMicrotasks(() => {
    const simulation = new LiveSimulation(3, seed);
    simulation.runUntil(WARM_UP_MS);
    if (isScenarioName(name)) simulation.play(SCENARIOS[name]);
    simulation.runUntil(WARM_UP_MS + RUN_MS);
    const { timeline } = simulation.recording;
    return {
      texts: timeline.filter(({ atMs }) => atMs > WARM_UP_MS).map(({ text }) => text),
      violation: simulation.violation,
    };
  });
}

describe("playground scenarios", () => {
  it.each([
    ["crash", ["must wait", "wins the election", "acquires the lock"]],
    ["handover", ["releases the lock", "hands over", "acquires the lock"]],
    ["pause", ["is frozen", "acquires the lock", "resumes", "The store rejects"]],
    ["cut", ["is partitioned", "acquires the lock", "is reconnected"]],
    ["two-lost", ["steps down", "bootstraps a new group with its ticket. It acquires the lock"]],
    ["api-away", ["is unavailable", "The group lease has expired", "can be renewed", "acquires the lock"]],
    ["broken-clock", ["within the drift bound", "no longer guaranteed", "is partitioned", "Two pods may act"]],
  ])("narrate the expected events in order: %s", async (name, parts) => {
    expect(isScenarioName(name)).toBe(true);
    const { texts, violation } = await narrate(name, 3);
    expect(violation).toBeNull();
    const found = parts.map((part) => texts.findIndex((text) => text.includes(part)));
    expect(found, texts.join("\n")).not.toContain(-1);
    expect(found.toSorted((a, b) => a - b)).toEqual(found);
    expect(texts.some((text) => text.startsWith("Two pods"))).toBe(name === "broken-clock");
    if (name === "handover") expect(texts.join("\n")).not.toContain("steps down");
  });

  it("match the links in the documentation", () => {
    const pages = filesOf(readTree(), /\.md$/u).map(([, text]) => text);
    const links = pages.flatMap((text) => [...text.matchAll(/playground\.html#([\w-]*)/gu)].map(([, name]) => name));
    expect(new Set(links)).toEqual(new Set(Object.keys(SCENARIOS)));
  });

  it("report nothing without faults, and replay identically after a rewind", async () => {
    for (const seed of [1, 2, 3]) expect((await narrate("", seed)).texts).toEqual([]);
    const [first, replayed] = await outsideMicrotasks(() => {
      const simulation = new LiveSimulation(3, 1);
      simulation.runUntil(WARM_UP_MS);
      simulation.perform("kill", simulation.holder);
      simulation.runUntil(WARM_UP_MS + 3_000);
      const before = JSON.stringify(simulation.recording.recorded);
      simulation.rewindTo(WARM_UP_MS + 3_000);
      return [before, JSON.stringify(simulation.recording.recorded)];
    });
    expect(replayed).toBe(first);
  });
});

it.each([1, 2, 3, 4, 5, 6, 7, 8])("random faults %i never show two leaders, or stop a step", (seed) =>
  outsideMicrotasks(() => {
    const [prng, simulation] = [new Prng(seed), new LiveSimulation(3, 3)];
    simulation.runUntil(WARM_UP_MS);
    for (let fault = 0; fault < 30; fault += 1) {
      const pod = prng.happens(0.5) ? Math.max(0, simulation.holder) : prng.pick([0, 1, 2]);
      simulation.perform(prng.pick(["kill", "pause", "cut", "clock", "lose", "handover", "api"] as const), pod);
      simulation.runUntil(simulation.nowMs + prng.between(0, 4_000));
      const beforeMs = simulation.nowMs;
      simulation.runToNextChange();
      expect([simulation.violation, simulation.nowMs > beforeMs]).toEqual([null, true]);
    }

    const { pods, moments } = simulation.recording;
    const leadersAt = (atMs: number): number => {
      const states = pods.map((track) => track.at(atMs));
      return states.filter((state) => dialOfPod("", state, states, atMs, 2_000).note.startsWith("leader")).length;
    };
    expect(moments.filter(({ atMs }) => leadersAt(atMs) > 1)).toEqual([]);
  }),
);
