/**
 * A partitioned pod releases a named lock, and no leader receives the release. Each handover passes the stale hold on,
 * so the pod must still recognize its token when the partition heals (N7).
 */
import { expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { DEFAULTS, withLease } from "./support/lock-clients.ts";
import { featuresOf } from "../simulation/engine/features.ts";
import { FeatureWorld } from "../simulation/engine/node-world.ts";

const PARTITION_MS = 15_000;

it.each([
  { name: "a handover to a pod with a longer lease", leaseMs: 10_000, handoversAtMs: [500] },
  { name: "repeated handovers", leaseMs: 2_000, handoversAtMs: [3_000, 6_500, 10_000, 13_500] },
])("the next holder in that pod gets a higher token after $name", async ({ leaseMs, handoversAtMs }) => {
  const world = new FeatureWorld();
  for (const [pod, options] of [DEFAULTS, DEFAULTS, withLease(leaseMs)].entries()) await world.add(pod, options);
  const isFormed = (): boolean => world.holders().length === 1 && world.configuration().voters.length === 3;
  await world.until("the group has formed", isFormed, 120_000);
  await world.run(3_000);
  if (world.leader() !== 0) await world.moveTo(0);
  await world.run(30_000, 100);
  const locks = featuresOf(world.node(1)).locks;
  const request = (client: string) => locks.requestLock({ name: "report", client, wants: "lock" }).response;
  await world.until("the first client acquires the lock", () => request("first").isLeader);
  const token = present(request("first").token, "a holder has a token");
  await world.run(500);

  world.isolate(1);
  const isolatedAtMs = world.clock.nowMs;
  locks.resign("report", "first", token, 0);
  for (const [index, atMs] of handoversAtMs.entries()) {
    await world.run(isolatedAtMs + atMs - world.clock.nowMs);
    await world.moveTo(index % 2 === 0 ? 2 : 0);
  }
  await world.run(isolatedAtMs + PARTITION_MS - world.clock.nowMs);
  request("second");
  world.heal();

  await world.until("the second client acquires the lock", () => request("second").isLeader, 60_000);
  expect(request("second").token).toBeGreaterThan(token);
});
