/**
 * Every time in the table of docs/concepts/failure-modes.md is measured in the simulated world, with the settings that
 * a sidecar has by default.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { AWAY } from "./ports/memory-group-lease.ts";
import { NodeWorld } from "./node-world.ts";

const PAGE = join(import.meta.dirname, "..", "..", "docs", "concepts", "failure-modes.md");
const D = 2_000;
const DEFAULTS = {
  timing: { leaseDurationMs: D, clockDrift: 0.1, heartbeatIntervalMs: D / 5 },
  applicationTimeoutMs: 10 * D,
};
/** Until everybody votes who will, and the group lease has its length. */
const SETTLED_MS = 70_000;
/** What messages add, and the pauses between two looks at the group lease. */
const TOLERANCE_MS = 50;
const TOLERANCE = 0.01;
const AT_ONCE_MS = 100;
const LONGEST_MS = 700_000;

/** Returns the time without a leader in ms or, for a "No interruption for" cell, how long leadership continues. */
type Play = (world: NodeWorld, size: number) => Promise<number>;

async function settled(size: number, agedMs = 0): Promise<NodeWorld> {
  const world = await NodeWorld.formed(size, DEFAULTS);
  await world.run(SETTLED_MS + agedMs);
  return world;
}

async function untilHeld(world: NodeWorld, fromMs = world.clock.nowMs): Promise<number> {
  await world.until("a holder", () => world.holders().length === 1, LONGEST_MS);
  return world.clock.nowMs - fromMs;
}

/** New pods, where none is left. */
async function replace(world: NodeWorld, size: number): Promise<void> {
  for (let nth = 0; nth < size; nth += 1) await world.add(size + nth, DEFAULTS);
}

async function killAll(world: NodeWorld, ordinals: readonly number[]): Promise<void> {
  for (const ordinal of ordinals) await world.kill(ordinal, "lost");
}

/** By the first words of their rows. */
const PLAYS: Readonly<Record<string, Play>> = {
  "The leader's pod shuts down gracefully": async (world, size) => {
    const holder = world.leader();
    let isGone = false;
    const fromMs = world.clock.nowMs;
    void world.leave(holder).then(() => (isGone = true));
    if (size > 1) return untilHeld(world, fromMs + (await endOfHold(world, holder)));
    await world.until("it has left", () => isGone);
    await world.kill(holder, "lost");
    await replace(world, 1);
    return untilHeld(world);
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
    await world.until("all have left", () => ordinals.every((ordinal) => world.hasLeft(ordinal)));
    await killAll(world, ordinals);
    await replace(world, size);
    return untilHeld(world);
  },
  "The API server is unavailable": async (world) => {
    const fromMs = world.clock.nowMs;
    for (const ordinal of world.ordinals()) world.reachGroupLease(ordinal, AWAY);
    await world.until("nobody holds", () => world.holders().length === 0, LONGEST_MS);
    return world.clock.nowMs - fromMs;
  },
};

/** 0: it has passed the lock on at once. */
async function endOfHold(world: NodeWorld, holder: number): Promise<number> {
  const fromMs = world.clock.nowMs;
  await world.until("it holds no more", () => !world.holders().includes(holder));
  return world.clock.nowMs - fromMs;
}

interface Cell {
  readonly row: string;
  readonly size: number;
  readonly says: string;
}

/** The cells of the first table under the heading "Recovery times". */
function cellsOfPage(): readonly Cell[] {
  const table = /^## Recovery times$[^]*?(?<table>(?:^\|.*\n)+)/mu.exec(readFileSync(PAGE, "utf8"))?.groups?.["table"];
  const [head = "", , ...rows] = (table ?? "").trimEnd().split("\n");
  const sizes = textsOf(head).map((text) => Number.parseInt(text, 10));
  return rows.flatMap((line) => {
    const [row = "", ...cells] = textsOf(line);
    return cells.flatMap((says, nth) => (says === "Not applicable" ? [] : [{ row, says, size: sizes[nth + 1] ?? 0 }]));
  });
}

/** Without the addresses of links. */
function textsOf(line: string): readonly string[] {
  const cells = line.split("|").slice(1, -1);
  return cells.map((cell) => cell.replaceAll(/\[([^\]]*)\]\([^)]*\)/gu, "$1").trim());
}

function timeIn(says: string): number {
  const { number, unit } = /(?<number>\d+) (?<unit>s|min)\b/u.exec(says)?.groups ?? {};
  if (number !== undefined) return Number(number) * (unit === "s" ? 1_000 : 60_000);
  if (says === "No interruption") return 0;
  if (/^(?:Milliseconds|Until the replacements? starts?)$/u.test(says)) return AT_ONCE_MS;
  throw new Error(`the table cell "${says}" states no time`);
}

describe("the documented recovery times", () => {
  const cells = cellsOfPage();

  it("have one simulated scenario for each row", () => {
    const rows = [...new Set(cells.map(({ row }) => row))];
    const plays = Object.keys(PLAYS);
    expect(rows.filter((row) => !plays.some((play) => row.startsWith(play)))).toEqual([]);
    expect(plays.filter((play) => !rows.some((row) => row.startsWith(play)))).toEqual([]);
  });

  it.each(cells)("$row, $size: $says", async ({ row, size, says }) => {
    const [, play] = Object.entries(PLAYS).find(([name]) => row.startsWith(name)) ?? [];
    const measured: number[] = [];
    // At several points of the cycle in which leases are renewed.
    for (const agedMs of [0, 13_700, 31_300, 54_900])
      measured.push((await play?.(await settled(size, agedMs), size)) ?? Infinity);
    const stated = timeIn(says);
    const [least, most] = [Math.min(...measured), Math.max(...measured)];
    if (says.startsWith("No interruption for"))
      expect(least, `${measured.join(" ")} ms`).toBeGreaterThanOrEqual(stated);
    else expect(most, `${measured.join(" ")} ms`).toBeLessThanOrEqual(stated * (1 + TOLERANCE) + TOLERANCE_MS);
    // A bound that is far off would say nothing.
    if (stated > AT_ONCE_MS) expect(most, `${measured.join(" ")} ms`).toBeGreaterThan(stated / 2);
  });
});
