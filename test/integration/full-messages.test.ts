/** One pod requests, holds and releases more locks than fit into one message, with the default limits. */
import { describe, expect, it } from "vitest";
import { MAX_LOCK_ROWS, MAX_LOCKS, MAX_SHARED_LOCKS } from "../../src/base/limits.ts";
import { D } from "../support/timing.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

async function acquireAtOnce(pods: LockPods, pod: number, count: number): Promise<SessionClient> {
  const client = new SessionClient(pods, pod, "shop");
  const requests = Array.from(
    { length: count },
    (_, at) => ({ op: "acquire", id: at + 1, name: `orders/${at}` }) as const,
  );
  client.send(...requests);
  await pods.world.until(`${count} grants`, () => client.all("granted").length === count);
  return client;
}

describe.each([
  ["the leader's pod", 0],
  ["a follower's pod", 1],
])("in %s", (_, role) => {
  it.each([MAX_LOCK_ROWS, MAX_LOCKS])("%i simultaneous requests are granted, and can be released", async (count) => {
    const pods = await LockPods.start(3);
    const pod = pods.byRole[role] ?? 0;
    const client = await acquireAtOnce(pods, pod, count);
    expect(pods.held(pod)).toHaveLength(count);
    client.send(...client.all("granted").map(({ id }) => ({ op: "release", id }) as const));
    await pods.world.run(D / 10);
    expect(pods.locks(pods.world.leader()).list().locks).toEqual([]);
  });

  it("the largest share is assigned", async () => {
    const pods = await LockPods.start(3);
    const client = new SessionClient(pods, pods.byRole[role] ?? 0, "consumer");
    client.send({ op: "share", id: 1, name: "orders", of: MAX_SHARED_LOCKS });
    await client.until("granted");
    await pods.world.run(D);
    expect(client.all("granted")).toHaveLength(MAX_SHARED_LOCKS);
  });
});

it("a pod that holds a full table keeps it when leadership is handed over to it", async () => {
  const pods = await LockPods.start(3);
  const follower = pods.world.follower();
  const client = await acquireAtOnce(pods, follower, MAX_LOCKS);
  await pods.world.moveTo(follower);
  await pods.world.run(4 * D);
  expect(client.all("lost")).toEqual([]);
  expect(pods.locks(follower).list().locks).toHaveLength(MAX_LOCKS);
});

it("two pods that hold half of a full table each keep it when one of them is elected", async () => {
  const pods = await LockPods.start(3);
  const [leader = 0, ...followers] = pods.byRole;
  const clients = followers.map((pod) => new SessionClient(pods, pod, "shop"));
  const ids = Array.from({ length: MAX_LOCKS / 2 }, (_, at) => at + 1);
  for (const [nth, client] of clients.entries()) {
    client.send(...ids.map((id) => ({ op: "acquire", id, name: `orders-${nth}/${id}` }) as const));
    await client.until("granted", ids.length);
  }
  await pods.world.kill(leader);
  await pods.world.run(5 * D);
  expect(clients.flatMap((client) => client.all("lost"))).toEqual([]);
  expect(pods.locks(pods.world.leader()).list().locks).toHaveLength(MAX_LOCKS);
});
