/** What `/cluster` and the metrics report about recovery tickets and about access to the Lease. */
import { expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { nameOf, type NodeWorld } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { published, setApi, settled } from "./support/tickets.ts";

function overviewOf(world: NodeWorld, pod: number): NodeOverview {
  return new NodeOverview(world.node(pod), new NodeApplication(world.node(pod)));
}

const samplesOf = (world: NodeWorld) => world.ordinals().map((pod) => overviewOf(world, pod).sample());

it.each([
  { size: 1, fastRecovery: true, tickets: 0 },
  { size: 2, fastRecovery: false, tickets: 2 },
  { size: 3, fastRecovery: false, tickets: 0 },
  { size: 3, fastRecovery: true, tickets: 3 },
])("every pod of a healthy group reports the expected tickets: %j", async ({ size, fastRecovery, tickets }) => {
  const world = await settled(size, { fastRecovery });
  for (const sample of samplesOf(world)) expect(sample.tickets).toEqual({ usable: tickets, expected: tickets });
  expect(overviewOf(world, 0).cluster().groupLease.expectedRecoveryTickets).toBe(tickets);
});

it("omits a revoked ticket", async () => {
  const world = await settled(3);
  await world.kill(world.follower(), "lost");
  await world.run(3_000);
  for (const pod of world.ordinals())
    expect(overviewOf(world, pod).cluster().groupLease.recoveryTickets).toEqual(world.ordinals().map(nameOf));
});

it.each([0, 20_000])("shows an outage in which requests fail after %i ms, and its end", async (timeoutMs) => {
  const world = await settled(3);
  setApi(world, { ...UNREACHABLE, timeoutMs });
  await world.run(30_100, 100);
  expect(published(world), "the Lease still has the waived tickets").toHaveLength(3);
  for (const { tickets, groupLeaseFailingMs } of samplesOf(world)) {
    expect(tickets).toEqual({ usable: 0, expected: 3 });
    expect(groupLeaseFailingMs).toBeGreaterThan(20_000);
  }
  setApi(world, IMMEDIATE);
  await world.run(30_000, 100);
  for (const sample of samplesOf(world))
    expect(sample).toMatchObject({ tickets: { usable: 3 }, groupLeaseFailingMs: 0 });
});

it("reports no renewal while only reads succeed, because the alert compares with the last one", async () => {
  const world = await settled(1);
  const failure = new TenureError("group_lease_unavailable", "403, the patch is forbidden");
  vi.spyOn(world.node(0).options.groupLease, "write").mockRejectedValue(failure);
  world.events.length = 0;
  await world.run(60_000, 1_000);
  expect(world.events.filter(({ event }) => event.kind === "groupLeaseRenewed")).toEqual([]);
  expect(overviewOf(world, 0).sample().groupLeaseFailingMs).toBeGreaterThan(30_000);
});
