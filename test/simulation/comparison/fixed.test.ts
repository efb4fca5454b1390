/**
 * Compares the source with the last release in the events for which the manual states a figure. The cost of each
 * schedule varies little, so the tolerance is much tighter than that of the random schedules.
 */
import { describe, expect, it } from "vitest";
import { present } from "../../../src/base/assert.ts";
import { EVENTS } from "../fleet/events.ts";
import { outsideMicrotasks } from "../engine/microtasks.ts";
import { cellsOfPage, timeIn } from "../episodes/recovery-table.ts";
import { CURRENT, LAST_RELEASE, type Release } from "../upgrade/releases.ts";
import { type Play, Plays } from "./plays.ts";
import { GRACE_MS, type Step } from "./steps.ts";
import { MATURE_MS, play, type Schedule } from "./versions.ts";
import { type Cost, type Shape, Workload } from "./workload.ts";

const TOLERANCE_MS = 300;
/** Election jitter can hide a slower failover in a single play, but not in the mean of this many. */
const MEAN = { plays: 12, toleranceMs: 200 };
/** Messages, requests and connections may grow by a tenth, and by a few more. No other count may grow. */
const TRAFFIC = /messages|requests|handshakes|queries|probes/iu;
const TRAFFIC_TOLERANCE = { factor: 1.1, added: 3 };

const SHAPE: Shape = {
  pods: 3,
  witnesses: 0,
  locksOnly: 0,
  nodes: { count: 6, zones: 3, labels: "zones" },
  leaseMs: 2_000,
  apiLatencyMs: 20,
  hasLocks: true,
  onDeletion: "exits",
};
const STEP = {
  atMs: 0,
  kind: "pods",
  target: "leader",
  durationMs: 3_000,
  graceMs: GRACE_MS.ordinary,
  pods: 0,
} as const;

type Change = Pick<Step, "fault"> & Partial<Schedule["steps"][number]>;
type Event = Change & { readonly shape?: Partial<Shape>; readonly followedBy?: readonly Change[] };

const LEADER_DIES: Change = { fault: "replaceNode", durationMs: 10_000 };

/** Keyed by the beginning of a row in the table of recovery times. */
const ROWS: Readonly<Record<string, Event>> = {
  "The leader's pod shuts down gracefully": { fault: "recreate", shape: { onDeletion: "drains" } },
  "The same, but a poller does not resign": { fault: "recreate", shape: { onDeletion: "lingers" } },
  "The leader's pod or node dies": LEADER_DIES,
  "A follower's pod dies": { fault: "replaceNode", target: "other", durationMs: 10_000 },
  "The leader's sidecar crashes": { fault: "crash", durationMs: 500 },
  "A majority of the voters is lost": { fault: "replaceNode", target: "majority", durationMs: 15_000 },
  "All pods are lost": { fault: "replaceNode", target: "all" },
  "All pods shut down gracefully": { fault: "recreate", target: "all" },
  "All pods are killed 2 s after SIGTERM": {
    fault: "recreate",
    target: "all",
    graceMs: GRACE_MS.short,
    shape: { onDeletion: "lingers" },
  },
  "The API server is unavailable": { fault: "apiOutage" },
};

/** Everyday events that the table does not list. */
const OTHER_EVENTS: Readonly<Record<string, Event>> = {
  "A rolling update": { fault: "roll" },
  "The leader's application crashes": { fault: "crashApplication" },
  "The leader stalls": { fault: "stall", durationMs: 5_000 },
  "The leader is isolated": { fault: "isolate", durationMs: 5_000 },
  "The only pod dies beside a witness": { fault: "replaceNode", shape: { pods: 1, witnesses: 1 } },
  "The only pod is deleted beside a witness and a locks-only pod": {
    fault: "recreate",
    shape: { pods: 1, witnesses: 1, locksOnly: 1 },
  },
  "The only pod is killed 2 s into its drain": {
    fault: "recreate",
    graceMs: GRACE_MS.short,
    shape: { pods: 1, onDeletion: "ignoresDrain" },
  },
  "The leader dies 17 s after a follower has been replaced under its own name": {
    fault: "replaceUnderSameName",
    target: "other",
    followedBy: [{ ...LEADER_DIES, atMs: STEP.durationMs + 17_000 }],
  },
};

function limitOf(measure: string, baseline: number): number {
  if (measure.endsWith("Ms")) return baseline + TOLERANCE_MS;
  return TRAFFIC.test(measure) ? baseline * TRAFFIC_TOLERANCE.factor + TRAFFIC_TOLERANCE.added : baseline;
}

/** Fails if the source is worse. Resolves to the measures of the release's first play. */
async function compare<M extends string>(
  measure: (release: Release, seed: number) => Promise<Play<M>>,
): Promise<Play<M>> {
  const plays = new Plays<M>(limitOf);
  const first = await measure(LAST_RELEASE, 1);
  plays.add(first, await measure(CURRENT, 1));
  for (let seed = 2; plays.needsAnother; seed += 1)
    plays.add(await measure(LAST_RELEASE, seed), await measure(CURRENT, seed));
  const report = plays.report(LAST_RELEASE.version, CURRENT.version);
  if (report !== "") expect.fail(report);
  return first;
}

function scheduleOf({ shape, followedBy = [], ...first }: Event, ageMs = 0): Schedule {
  return { shape: { ...SHAPE, ...shape }, ageMs, steps: [first, ...followedBy].map((step) => ({ ...STEP, ...step })) };
}

function costOf(schedule: Schedule, release: Release, seed: number): Promise<Cost> {
  return outsideMicrotasks(() => play(new Workload(schedule.shape, release, seed), schedule));
}

async function meanLeaderlessMs(schedule: Schedule, release: Release): Promise<number> {
  let totalMs = 0;
  for (let seed = 1; seed <= MEAN.plays; seed += 1) totalMs += (await costOf(schedule, release, seed)).leaderlessMs;
  return totalMs / MEAN.plays;
}

function compareEvent(event: Event, ageMs = 0): Promise<Cost> {
  const schedule = scheduleOf(event, ageMs);
  return compare<keyof Cost>((release, seed) => costOf(schedule, release, seed));
}

describe("the source recovers no worse than the last release", () => {
  const cells = cellsOfPage().map(({ row, size, text }) => [row, size, text] as const);

  it.for(cells)("%s (group of %i)", async ([row, pods, text]) => {
    const [, { shape, ...step }] = present(
      Object.entries(ROWS).find(([start]) => row.startsWith(start)),
      "each row of the table must have a schedule",
    );
    const statedMs = timeIn(text);
    const isInterrupted = !text.startsWith("No interruption");
    const involvesGroupLease = statedMs > SHAPE.leaseMs;
    const event = { ...step, shape: { ...shape, pods }, ...(step.fault === "apiOutage" && { durationMs: statedMs }) };
    const { leaderlessMs, tenures } = await compareEvent(event, involvesGroupLease ? MATURE_MS : 0);
    // A schedule that misses its event would pass with any source.
    expect(tenures > 0).toBe(isInterrupted);
    if (isInterrupted && involvesGroupLease) expect(leaderlessMs).toBeGreaterThan(statedMs / 2);
  });

  it.for(Object.entries(OTHER_EVENTS))("%s", async ([, event]) => {
    const { unreadyMs, locklessMs } = await compareEvent(event);
    expect(unreadyMs + locklessMs).toBeGreaterThan(0);
  });

  it("The mean failover time after the leader dies", async () => {
    const schedule = scheduleOf({ ...LEADER_DIES, shape: { hasLocks: false } });
    const baselineMs = await meanLeaderlessMs(schedule, LAST_RELEASE);
    const limitMs = baselineMs + MEAN.toleranceMs;
    expect(baselineMs).toBeGreaterThan(SHAPE.leaseMs / 2);
    expect(await meanLeaderlessMs(schedule, CURRENT)).toBeLessThanOrEqual(limitMs);
  });
});

describe("a small fleet is no worse than in the last release", () => {
  it.for(Object.entries(EVENTS))("%s", async ([, event]) => {
    const measures = await compare<string>((release, seed) => {
      const template = { maxMembers: 6, ...(release !== CURRENT && { release }) };
      return event({ seed, pods: 12, template });
    });
    expect(Math.max(...Object.values(measures))).toBeGreaterThan(0);
  });
});
