/** The named-lock state of each pod is proportional to the locks in use, and returns to its idle size. */
import { expect, it } from "vitest";
import { MAX_LOCK_ROWS } from "../../src/base/limits.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { D } from "../support/timing.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";
import { featuresOf } from "../simulation/engine/features.ts";

const BATCH = 50;
const [ACQUIRE, SHARE] = [{ op: "acquire" }, { op: "share", of: 2 }] as const;
/** A lock or a share appears in several collections. */
const ENTRIES_PER_ITEM = 8;

function footprints(pods: LockPods): readonly number[] {
  return pods.world.ordinals().map((pod) => {
    const { member, leader } = featuresOf(pods.world.node(pod)).locks.local.footprint;
    return member + leader;
  });
}

it.each([
  ["locks", "a follower's pod", 1],
  ["locks", "the leader's pod", 0],
  ["shares", "a follower's pod", 1],
] as const)("cancelled %s in %s are not retained while the leader cannot grant", async (kind, _, role) => {
  const pods = await LockPods.start(3);
  const { world } = pods;
  const pod = pods.byRole[role] ?? 0;
  await world.run(5 * D);
  const idle = footprints(pods);
  const healthy = world.machine(pod).apiTiming;
  for (const each of world.ordinals()) world.setApiTiming(each, UNREACHABLE);
  await world.until("the group lease has expired", () => world.holders().length === 0, 600_000);

  const client = new SessionClient(pods, pod, "shop");
  for (let round = 0; round < 100; round += 1) {
    const ids = Array.from({ length: BATCH }, (__, at) => round * BATCH + at + 1);
    const name = (id: number): string => `orders/${id}`;
    client.send(...ids.map((id) => ({ id, name: name(id), ...(kind === "locks" ? ACQUIRE : SHARE) }) as const));
    await world.run(D / 4, D / 4);
    client.send(...ids.map((id) => ({ op: "release", id }) as const));
  }
  await world.run(D);
  expect(client.all("granted")).toEqual([]);
  expect(Math.max(...footprints(pods))).toBeLessThan(ENTRIES_PER_ITEM * MAX_LOCK_ROWS);

  for (const each of world.ordinals()) world.machine(each).apiTiming = healthy;
  await world.until("the group has a leader again", () => world.holders().length === 1, 600_000);
  await world.run(10 * D);
  expect(footprints(pods).toSorted((a, b) => a - b)).toEqual(idle.toSorted((a, b) => a - b));
});

it("requests that end while their pod knows no leader are removed from the table when it returns", async () => {
  const pods = await LockPods.start(3);
  const { world } = pods;
  const [leader = 0, holder = 0, isolated = 0] = pods.byRole;
  await pods.holdAll(holder, ["report"]);
  await world.run(5 * D);
  const before = footprints(pods);
  const client = new SessionClient(pods, isolated, "shop");
  client.send({ op: "acquire", id: 1, name: "report" }, { op: "share", id: 2, name: "orders", of: 4 });
  pods.locks(isolated).requestLock({ name: "watched", client: "viewer", wants: "watch" });
  await world.run(D / 4);
  world.isolate(isolated);
  await world.run(3 * D);
  client.send({ op: "release", id: 1 }, { op: "release", id: 2 });
  await world.run(D);
  world.heal();
  await world.run(10 * D);
  expect(world.leader()).toBe(leader);
  expect(footprints(pods)).toEqual(before);
});
