/** Every wait for a leader that exceeds 10 s gives its reason and its remaining time, in the log and in `status`. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { formatElapsed } from "../../src/cli/format.ts";
import { renderStatus } from "../../src/cli/status.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { nameOf, NodeWorld } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

interface Wait {
  readonly name: string;
  /** Returns a world in which the pod has just begun to wait. */
  readonly begin: () => Promise<readonly [world: NodeWorld, pod: number]>;
  readonly reason: RegExp;
  /** Whether `tenure recover` applies, once a renewal is overdue. */
  readonly isRecoverable?: true;
}

async function settled(size: number, options = {}): Promise<NodeWorld> {
  const world = await NodeWorld.formed(size, { ...DEFAULTS, ...options });
  await world.run(5_000, 100);
  return world;
}

async function installed(prepare: (world: NodeWorld) => unknown): Promise<readonly [NodeWorld, number]> {
  const world = new NodeWorld();
  prepare(world);
  await world.add(0, DEFAULTS);
  return [world, 0];
}

function setApi(world: NodeWorld, timing: typeof IMMEDIATE): void {
  for (const pod of world.ordinals()) world.setApiTiming(pod, timing);
}

async function untilLeaderless(world: NodeWorld): Promise<void> {
  await world.until("no pod leads", () => world.holders().length === 0, 400_000);
}

function reportsOf({ events }: NodeWorld, pod: number) {
  return events.flatMap(({ name, event }) =>
    name === nameOf(pod) && (event.kind === "waitingForGroup" || event.kind === "waitingForLeader") ? [event] : [],
  );
}

function statusOf(world: NodeWorld, pod: number) {
  const overview = new NodeOverview(world.node(pod), new NodeApplication(world.node(pod)));
  const cluster = overview.cluster();
  return { wait: cluster.wait, text: renderStatus(cluster, overview.history(), undefined).replaceAll(/\s+/gu, " ") };
}

const BOUNDED: readonly Wait[] = [
  {
    name: "a first installation without DNS",
    begin: () => installed(({ directory }) => (directory.isDown = true)),
    reason: /there is no Lease.*DNS is failing: the DNS server did not respond/u,
  },
  {
    name: "a Lease that was created empty",
    begin: () => installed(({ groupLease }) => groupLease.put(null)),
    reason: /the Lease is empty/u,
  },
  {
    name: "a restored Lease that names an earlier group",
    begin: async () => {
      const world = await settled(1);
      const record = present(world.groupLease.object?.record ?? null, "the group must have written the Lease");
      setApi(world, UNREACHABLE);
      await untilLeaderless(world);
      const earlier = { groupId: "0".repeat(32), tokenBase: 2 ** 22, tokenCeiling: 2 ** 23 };
      world.env.checks.groups.onUninstall();
      world.groupLease.put({ ...record, ...earlier });
      setApi(world, IMMEDIATE);
      return [world, 0];
    },
    reason: /the Lease names an earlier group/u,
    isRecoverable: true,
  },
  {
    name: "the loss of all pods",
    begin: async () => {
      const world = await settled(1);
      await world.kill(0, "lost");
      await world.add(1, DEFAULTS);
      return [world, 1];
    },
    reason: /trying to join.* 110 s/u,
    isRecoverable: true,
  },
  {
    name: "quorum loss without a recovery ticket",
    begin: async () => {
      const world = await settled(3, { fastRecovery: false });
      const survivor = world.follower();
      for (const pod of world.ordinals()) if (pod !== survivor) await world.kill(pod, "lost");
      await world.run(2_000);
      return [world, survivor];
    },
    reason: /no Raft leader.*has not been renewed/u,
    isRecoverable: true,
  },
  {
    name: "quorum loss after a failed write",
    begin: async () => {
      const world = await settled(3);
      const survivor = world.leader();
      setApi(world, UNREACHABLE);
      await world.run(20_000, 100);
      for (const pod of world.ordinals()) if (pod !== survivor) await world.kill(pod, "lost");
      await world.run(3_000);
      setApi(world, IMMEDIATE);
      return [world, survivor];
    },
    reason: /no Raft leader.*has not been renewed/u,
    isRecoverable: true,
  },
  {
    name: "the long lease of a previous leader",
    begin: async () => {
      const timing = { leaseDurationMs: 40_000, heartbeatIntervalMs: 8_000, clockDrift: 0.1 };
      const world = await settled(1, { timing });
      await world.kill(0);
      await world.start(0);
      return [world, 0];
    },
    reason: /waits for the previous leader's lease/u,
  },
];

const OPEN_ENDED: readonly Wait[] = [
  {
    name: "a first installation without the API server",
    begin: async () => {
      const world = new NodeWorld();
      await world.add(0, DEFAULTS, () => world.setApiTiming(0, UNREACHABLE));
      return [world, 0];
    },
    reason: /request timed out/u,
  },
  ...(["leader", "follower"] as const).map((role): Wait => ({
    name: `an API server outage that outlasts the group lease, in a ${role}`,
    begin: async () => {
      const world = await settled(3);
      setApi(world, UNREACHABLE);
      await untilLeaderless(world);
      await world.run(2_000);
      return [world, world[role]()];
    },
    reason: /the Raft leader, app-\d, must first write the Lease: request timed out/u,
  })),
  {
    name: "an ineligible group",
    begin: async () => {
      const world = await settled(2);
      for (const pod of world.ordinals()) void new NodeApplication(world.node(pod)).setEligible(false);
      await world.run(5_000);
      return [world, world.follower()];
    },
    reason: /is not eligible/u,
  },
];

describe("a wait with a known end", () => {
  it.each(BOUNDED)("is logged and shown with an accurate countdown: $name", async (scenario) => {
    const { begin, reason, isRecoverable } = scenario;
    const [world, pod] = await begin();
    await world.run(10_100);
    const { wait, text } = statusOf(world, pod);
    const leftMs = wait?.leftMs ?? Number.NaN;
    const report = reportsOf(world, pod).at(-1);
    expect(report?.why).toMatch(reason);
    expect(report?.remedy).toBeUndefined();
    expect((report?.leftMs ?? Number.NaN) - leftMs).toBeLessThan(10_500);
    expect(text).toMatch(reason);
    expect(text).toContain(formatElapsed(leftMs));

    await world.run(leftMs - 500, 500);
    expect(world.holders()).toEqual([]);
    const remedy = reportsOf(world, pod).find((each) => each.remedy !== undefined)?.remedy ?? "";
    expect(remedy).toMatch(isRecoverable ? /^if every other pod .* has stopped.*tenure recover/u : /^$/u);
    await world.until("a pod leads", () => world.holders().length === 1, 4_000);
    expect(statusOf(world, pod).wait).toBeNull();
  });

  it("is logged once a minute", async () => {
    const [world, pod] = await installed(({ directory }) => (directory.isDown = true));
    await world.run(299_000, 1_000);
    const secondsLeft = reportsOf(world, pod).map(({ leftMs }) => Math.round((leftMs ?? Number.NaN) / 1_000));
    expect(secondsLeft).toEqual([290, 230, 170, 110, 50]);
  });
});

it.each(OPEN_ENDED)("a wait without a known end is logged once, and shown: $name", async ({ begin, reason }) => {
  const [world, pod] = await begin();
  await world.run(10_100);
  const reports = reportsOf(world, pod);
  expect(reports.at(-1)?.why).toMatch(reason);
  expect(reports.at(-1)?.leftMs).toBeNull();
  expect(reports.at(-1)?.remedy).toBeUndefined();
  const { text } = statusOf(world, pod);
  expect(text).toMatch(reason);
  expect(text).toContain("the wait for a leader has no known end");
  await world.run(100_000, 1_000);
  expect(reportsOf(world, pod)).toEqual(reports);
});

it("a failed DNS lookup is reported as discovery_failed", async () => {
  const [world] = await installed(({ directory }) => (directory.isDown = true));
  await world.run(100);
  expect(world.events.map(({ event }) => event)).toContainEqual(
    expect.objectContaining({ kind: "fault", code: "discovery_failed" }),
  );
});

it("a failover reports no wait", async () => {
  const world = await settled(3);
  world.events.length = 0;
  await world.kill(world.leader());
  await world.run(30_000, 100);
  expect([0, 1, 2].flatMap((pod) => reportsOf(world, pod))).toEqual([]);
});
