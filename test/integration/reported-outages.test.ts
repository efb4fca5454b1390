/** What a pod reports about the loss of a group, and about a lease that expired while the pod was frozen. */
import { expect, it } from "vitest";
import { holderMs } from "../../src/base/types.ts";
import { renderStatus } from "../../src/cli/status.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import type { NodeEvent } from "../../src/ports/observer.ts";
import { nameOf, type NodeWorld } from "../simulation/engine/node-world.ts";
import { leaderlessMs, loseAllBut, settled } from "./support/tickets.ts";

const FREEZE_MS = 15_000;

function overviewOf(world: NodeWorld, pod: number): NodeOverview {
  return new NodeOverview(world.node(pod), new NodeApplication(world.node(pod)));
}

function eventsOf(world: NodeWorld, pod: number, kind: NodeEvent["kind"]): readonly NodeEvent[] {
  return world.events
    .filter(({ name, event }) => name === nameOf(pod) && event.kind === kind)
    .map(({ event }) => event);
}

function between(least: number, most: number): unknown {
  return expect.toSatisfy((value: number) => value >= least && value <= most, `between ${least} and ${most}`);
}

it.each([2, 3])("the survivor of %i pods reports the outage and the lost group", async (size) => {
  const world = await settled(size);
  const survivor = world.follower();
  const predecessor = { groupId: world.node(survivor).groupId, holder: nameOf(world.leader()), released: false };
  const overview = overviewOf(world, survivor);
  const beforeMs = overview.sample().leaderlessMs;
  const { currentLeaseDurationMs } = overview.cluster();
  expect(overview.cluster().predecessor).toBeUndefined();

  await loseAllBut(world, survivor);
  world.events.length = 0;
  const outageMs = await leaderlessMs(world, 30_000);

  const reported = between(Math.max(1, outageMs - currentLeaseDurationMs), outageMs);
  expect(overview.sample().leaderlessMs - beforeMs).toEqual(reported);
  expect(eventsOf(world, survivor, "tenureSeen")).toMatchObject([
    { leaderlessMs: reported, handover: false, cause: "bootstrap" },
  ]);
  expect(overview.cluster().predecessor).toEqual(predecessor);
  expect(renderStatus(overview.cluster(), overview.history(), undefined).replaceAll(/\s+/gu, " ")).toContain(
    `replaces group ${predecessor.groupId}, which was lost; its last known leader was ${predecessor.holder}`,
  );
});

it.each([
  ["lost", (world: NodeWorld) => world.kill(0, "lost"), /which was lost; its last known leader was app-0$/u],
  ["released", (world: NodeWorld) => world.stop(0), /which was released$/u],
])("a new pod knows from the Lease that the previous group was %s", async (_, end, text) => {
  const world = await settled(1);
  await end(world);

  await world.add(1);
  await world.until("the new pod leads", () => world.holders().includes(1), 600_000);

  expect(overviewOf(world, 1).replacement()).toMatch(text);
});

it("a thawed leader reports how long ago its lease expired", async () => {
  const world = await settled(3);
  const leader = world.leader();
  const { remainingMs } = world.status(leader);

  world.pause(leader);
  await world.run(FREEZE_MS);
  world.resume(leader);
  await world.run(100);

  const expiredAgoMs = between(FREEZE_MS - remainingMs - 1, FREEZE_MS - remainingMs + 100);
  expect(eventsOf(world, leader, "lapsed")).toMatchObject([{ expiredAgoMs }]);
});

it("a pod that is frozen as it acquires the lock does not report that acquisition afterward", async () => {
  const world = await settled(1);
  const node = world.node(0);
  const { token } = world.status(0);
  const { clock } = world.machine(0);
  world.events.length = 0;
  const stopListening = node.onChange(() => {
    if ([null, token].includes(world.status(0).token)) return;
    stopListening();
    // No simulated time passes within a step, so the pod's clocks jump instead.
    const holder = clock.holder.bind(clock);
    clock.holder = (trueMs) => holderMs(holder(trueMs) + FREEZE_MS);
  });

  const application = new NodeApplication(node);
  await Promise.all([application.resign(null, application.leader("worker").token), world.run(5_000)]);

  expect(eventsOf(world, 0, "lapsed")).toHaveLength(1);
  expect(eventsOf(world, 0, "holding")).toMatchObject([{ token: world.status(0).token }]);
});
