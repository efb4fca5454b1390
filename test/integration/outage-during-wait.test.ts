/** API server outages while a pod waits for the group lease (G6) or releases it (G7), with the default settings. */
import { describe, expect, it, vi } from "vitest";
import { TenureError } from "../../src/base/errors.ts";
import type { NodeWorld } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { setApi, settled, TIMING } from "./support/tickets.ts";

function scheduleOutage(world: NodeWorld, fromSeconds: number, seconds: number): void {
  world.after(1_000 * fromSeconds, () => setApi(world, UNREACHABLE));
  world.after(1_000 * (fromSeconds + seconds), () => setApi(world, IMMEDIATE));
}

describe("the replacement of the only pod", () => {
  it.for([
    ["an early outage", [10], 25, 112],
    ["an outage just before the end of its wait", [80], 25, 128],
    ["an outage in every minute", [20, 80, 140, 200, 260], 25, 130],
    ["an outage that outlasts its wait", [5], 400, 447],
  ] as const)("does not begin its wait again after %s", async ([, starts, seconds, limitSeconds]) => {
    const world = await settled(1);
    await world.kill(0, "lost");
    await world.add(1, { timing: TIMING });
    for (const start of starts) scheduleOutage(world, start, seconds);

    await world.run(109_000, 1_000);
    expect(world.holders()).toEqual([]);
    await world.run(1_000 * (limitSeconds - 109), 1_000);
    expect(world.holders()).toEqual([1]);
  });
});

it.for([25, 100, 400])(
  "a live group outlasts an outage of %i s that ends first for a pod that waits",
  async (seconds) => {
    const world = await settled(1);
    const groupId = world.groupLease.object?.record?.groupId;
    world.isolate(1);
    await world.add(1, { timing: TIMING });
    scheduleOutage(world, 10, seconds + 15);
    world.after(1_000 * (10 + seconds), () => setApi(world, IMMEDIATE, [1]));

    await world.run(1_000 * (seconds + 60), 1_000);
    expect([world.holders(), world.groupLease.object?.record?.groupId]).toEqual([[0], groupId]);
  },
);

it("the last pod releases its group after an outage of 20 s", async () => {
  const world = await settled(1);
  scheduleOutage(world, 0, 20);
  await world.run(100);
  await world.stop(0);
  expect(world.groupLease.object?.record?.isReleased).toBe(true);
});

it("the last pod does not wait that long if its Role has been deleted", async () => {
  const world = await settled(1);
  const cause = new TenureError("kubernetes_forbidden", "denied");
  const denial = new TenureError("group_lease_unavailable", "denied", { cause });
  for (const request of ["read", "write"] as const)
    vi.spyOn(world.node(0).options.groupLease, request).mockRejectedValue(denial);

  void world.leave(0);
  await world.run(15_000, 100);
  expect(world.hasLeft(0)).toBe(true);
});
