/**
 * Measures every time in the table of docs/concepts/failure-modes.md in the simulator, with the sidecar's default
 * settings.
 */
import { describe, expect, it } from "vitest";
import { evict, replaceAll, startWorkers } from "../../integration/support/kubelet.ts";
import { UNREACHABLE } from "../engine/ports/memory-group-lease.ts";
import { FeatureWorld, NodeWorld } from "../engine/node-world.ts";
import { cellsOfPage, IMMEDIATE_MS, timeIn } from "./recovery-table.ts";

const D = 2_000;
const DEFAULTS = {
  timing: { leaseDurationMs: D, clockDrift: 0.1, heartbeatIntervalMs: D / 5, maxLeaseStretch: 4 },
  applicationTimeoutMs: 10 * D,
};
/** Long enough for all voters to be promoted and for the group lease to reach its final duration. */
const SETTLED_MS = 70_000;
/** Allowances for message latency and for the interval between reads of the group lease. */
const TOLERANCE_MS = 50;
const TOLERANCE = 0.01;
const LONGEST_MS = 700_000;
const EVICTED = "All pods are killed 2 s after SIGTERM";

/** Returns the time without a leader in ms or, for a "No interruption for" cell, how long leadership continues. */
type Scenario = (world: NodeWorld, size: number) => Promise<number>;

async function settled(size: number, agedMs: number, usesLocks: boolean): Promise<NodeWorld> {
  const world = await (usesLocks ? FeatureWorld : NodeWorld).formed(size, DEFAULTS);
  await world.run(SETTLED_MS + agedMs);
  return world;
}

async function untilHeld(world: NodeWorld, fromMs = world.clock.nowMs): Promise<number> {
  await world.until("a holder", () => world.holders().length === 1, LONGEST_MS);
  return world.clock.nowMs - fromMs;
}

/** Starts new pods after all old ones are gone. */
async function replace(world: NodeWorld, size: number): Promise<void> {
  for (let nth = 0; nth < size; nth += 1) await world.add(size + nth, DEFAULTS);
}

async function killAll(world: NodeWorld, ordinals: readonly number[]): Promise<void> {
  for (const ordinal of ordinals) await world.kill(ordinal, "lost");
}

async function stopLeader(world: NodeWorld, size: number): Promise<number> {
  const holder = world.leader();
  let isGone = false;
  const fromMs = world.clock.nowMs;
  void world.leave(holder).then(() => (isGone = true));
  if (size > 1) return untilHeld(world, fromMs + (await endOfHold(world, holder)));
  await world.until("the holder has shut down", () => isGone);
  await world.kill(holder, "lost");
  await replace(world, 1);
  return untilHeld(world);
}

/** Keyed by the beginning of the table row. */
const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "The leader's pod shuts down gracefully": stopLeader,
  "The same, but a poller does not resign": (world, size) => {
    // The worst case is a last poll just before SIGTERM.
    expect(world.machine(world.leader()).sidecar?.application.leader("poller").isLeader).toBe(true);
    return stopLeader(world, size);
  },
  "The leader's pod or node dies": async (world, size) => {
    await world.kill(world.leader(), "lost");
    if (size === 1) await replace(world, 1);
    return untilHeld(world);
  },
  "A follower's pod dies": async (world) => {
    await world.kill(world.follower(), "lost");
    let withoutMs = 0;
    for (let passedMs = 0; passedMs < 2 * SETTLED_MS; passedMs += 100) {
      await world.run(100);
      if (world.holders().length === 0) withoutMs += 100;
    }
    return withoutMs;
  },
  "The leader's sidecar crashes": async (world, size) => {
    const holder = world.leader();
    const crashedAt = world.clock.nowMs;
    await world.kill(holder);
    await world.run(D / 4);
    await world.start(holder);
    return untilHeld(world, size < 3 ? world.clock.nowMs : crashedAt);
  },
  "A majority of the voters is lost": async (world, size) => {
    const others = world.ordinals().filter((ordinal) => ordinal !== world.follower());
    await killAll(world, others.slice(0, Math.ceil((size + 1) / 2)));
    return untilHeld(world);
  },
  "All pods are lost": async (world, size) => {
    await killAll(world, world.ordinals());
    await replace(world, size);
    return untilHeld(world);
  },
  "All pods shut down gracefully": async (world, size) => {
    const ordinals = world.ordinals();
    for (const ordinal of ordinals) void world.leave(ordinal);
    await world.until("all pods have shut down", () => ordinals.every((ordinal) => world.hasLeft(ordinal)));
    await killAll(world, ordinals);
    await replace(world, size);
    return untilHeld(world);
  },
  [EVICTED]: async (world, size) => {
    // Without named locks, the default lease is short enough for an ordinary release.
    startWorkers(world, () => true);
    await world.run(5 * D);
    for (const ordinal of world.ordinals()) evict(world, ordinal);
    return replaceAll(world, size);
  },
  "The API server is unavailable": async (world) => {
    const fromMs = world.clock.nowMs;
    for (const ordinal of world.ordinals()) world.setApiTiming(ordinal, UNREACHABLE);
    await world.until("no pod holds the lock", () => world.holders().length === 0, LONGEST_MS);
    return world.clock.nowMs - fromMs;
  },
};

/** Returns the time until the holder releases the lock; 0 if it does so immediately. */
async function endOfHold(world: NodeWorld, holder: number): Promise<number> {
  const fromMs = world.clock.nowMs;
  await world.until("the holder has released the lock", () => !world.holders().includes(holder));
  return world.clock.nowMs - fromMs;
}

describe("the documented recovery times", () => {
  const cells = cellsOfPage();

  it("have one simulated scenario for each row", () => {
    const rows = [...new Set(cells.map(({ row }) => row))];
    const scenarios = Object.keys(SCENARIOS);
    expect(rows.filter((row) => !scenarios.some((scenario) => row.startsWith(scenario)))).toEqual([]);
    expect(scenarios.filter((scenario) => !rows.some((row) => row.startsWith(scenario)))).toEqual([]);
  });

  it.each(cells)("$row, $size: $text", async ({ row, size, text }) => {
    const [, scenario] = Object.entries(SCENARIOS).find(([name]) => row.startsWith(name)) ?? [];
    const measured: number[] = [];
    // Inject the failure at several points in the renewal cycle.
    for (const agedMs of [0, 13_700, 31_300, 54_900])
      measured.push((await scenario?.(await settled(size, agedMs, row.startsWith(EVICTED)), size)) ?? Infinity);
    const stated = timeIn(text);
    const [least, most] = [Math.min(...measured), Math.max(...measured)];
    if (text.startsWith("No interruption for"))
      expect(least, `${measured.join(" ")} ms`).toBeGreaterThanOrEqual(stated);
    else expect(most, `${measured.join(" ")} ms`).toBeLessThanOrEqual(stated * (1 + TOLERANCE) + TOLERANCE_MS);
    // The documented bound must also be reasonably tight.
    if (stated > IMMEDIATE_MS) expect(most, `${measured.join(" ")} ms`).toBeGreaterThan(stated / 2);
  });
});
