/** Containers and machines that restart with their disks intact. State lost in the restart must not delay recovery. */
import { expect, it } from "vitest";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { D } from "../support/timing.ts";

/** Crashes the leader's sidecar and restarts it before the election. Returns the time until there is a holder. */
async function crash(world: NodeWorld, backAfterMs: number): Promise<number> {
  const leader = world.leader();
  const fromMs = world.clock.nowMs;
  await world.kill(leader);
  await world.run(backAfterMs);
  await world.start(leader);
  await world.until("a pod holds the lock", () => world.holders().length === 1);
  const tookMs = world.clock.nowMs - fromMs;
  await world.run(2 * D);
  return tookMs;
}

it.each([0.15, 0.35, 0.5, 0.75])(
  "fails over within one lease if the leader restarts after %d of a lease",
  async (part) => {
    const world = await NodeWorld.formed(3);
    await world.run(2 * D);
    for (let crashes = 0; crashes < 12; crashes += 1) expect(await crash(world, part * D)).toBeLessThanOrEqual(D + 10);
  },
);

it.each([
  [1, 1],
  [2, 2],
  [2, 3],
  [3, 3],
])("has a holder soon after %i of %i machines return from a power failure", async (lost, size) => {
  const world = await NodeWorld.formed(size);
  await world.run(90_000);
  for (let at = 0; at < lost; at += 1) await world.kill(at, "kept");
  await world.run(60_000);
  for (let at = 0; at < lost; at += 1) await world.start(at);
  const backAt = world.clock.nowMs;
  await world.until("a pod holds the lock", () => world.holders().length > 0, 600_000);
  expect(world.clock.nowMs - backAt).toBeLessThan(15_000);
});

it("does not assume the membership on another pod's disk, even after a second restart", async () => {
  const world = await NodeWorld.formed(3);
  const ordinal = world.follower();
  world.isolate(ordinal);
  for (const _ of ["first", "next"]) {
    await world.kill(ordinal);
    await world.start(ordinal, ({ options }) => void Object.assign(options, { podUid: "another pod" }));
    await world.run(100);
    expect(world.node(ordinal).groupId).toBeNull();
  }
});

it("resumes as the same member, with every entry that it has acknowledged", async () => {
  const world = await NodeWorld.formed(3);
  const ordinal = world.follower();
  const state = () => ({
    self: world.self(ordinal),
    lastIndex: world.core(ordinal)?.view(world.clock.now()).lastIndex,
  });
  world.node(world.leader()).replica?.offer({ kind: "reserve", entries: 3 });
  await world.run(D);
  world.isolate(ordinal);
  const before = state();
  await world.kill(ordinal);
  await world.start(ordinal);
  expect(state()).toEqual(before);
});

it("exits and leaves the disk untouched if it is corrupt", async () => {
  const world = await NodeWorld.formed(1);
  const machine = world.machine(0);
  const member = world.self(0);
  await world.kill(0);
  machine.disk.damaged = true;
  await world.start(0);
  expect(machine.running).toBe(false);
  machine.disk.damaged = false;
  await world.start(0);
  expect(world.self(0)).toEqual(member);
});
