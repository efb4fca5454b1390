/** Tables whose reports to a new leader take longer than a TTL (N12), and the limit of a mixed group. */
import { expect, it } from "vitest";
import { MAX_LOCKS_IN_MIXED_GROUP } from "../../src/base/limits.ts";
import { capabilitiesOf } from "../../src/ports/capabilities.ts";
import { D } from "../support/timing.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

const acquireAll = (client: SessionClient, count: number): void =>
  client.send(...Array.from({ length: count }, (_, at) => ({ op: "acquire", id: at + 1, name: `a/${at}` }) as const));

/** Five pods. Reporting the locks of each follower takes 100 round trips, or four lease durations. */
async function startWithSlowReports() {
  const pods = await LockPods.start(5, { limits: { maxLockRows: 2 } });
  const { world } = pods;
  const [leader = 0, ...followers] = pods.byRole;
  const clients = followers.map((pod) => {
    const client = new SessionClient(pods, pod, "shop");
    const names = Array.from({ length: 200 }, (_, at) => `${pod}/${at}`);
    client.send(...names.map((name, at) => ({ op: "acquire", id: at + 1, name }) as const));
    return { pod, client };
  });
  await world.until("all locks are held", () => clients.every(({ client }) => client.all("granted").length === 200));
  const { network } = world.env;
  network.settings = { ...network.settings, latencyMs: D / 50 };
  await world.run(D);
  await world.kill(leader);
  await world.until("a new leader", () => world.holders().length === 1);
  return { pods, world, clients };
}

it("holders keep their locks through a leader crash although their reports outlast the TTL", async () => {
  const { pods, world, clients } = await startWithSlowReports();
  const listed = (): number => pods.locks(world.leader()).list().locks?.length ?? 0;
  await world.run(2 * D);
  expect(listed()).toBeLessThan(800);
  await world.until("the table is complete", () => listed() === 800);
  await world.run(5 * D);
  for (const { client } of clients) expect(client.all("lost")).toEqual([]);
});

it("a lock that was renewed without its name is not granted before its deadline", async () => {
  const { pods, world, clients } = await startWithSlowReports();
  const { pod, client } = clients.find((each) => each.pod !== world.leader()) ?? expect.unreachable();
  await world.run(2 * D);
  world.isolate(pod);
  await pods.acquire(world.leader(), `${pod}/199`, "rival");
  expect(world.clock.nowMs).toBeGreaterThanOrEqual(client.deadlineMs);
});

it("free locks are granted as soon as all reports are complete", async () => {
  const { pods, world } = await startWithSlowReports();
  await world.until("the table is complete", () => pods.locks(world.leader()).list().locks?.length === 800);
  expect(await pods.acquire(world.leader(), "report", "a")).toBeLessThan(D / 2);
});

it("a group keeps the limit of 0.6.0 for as long as a member runs that version", async () => {
  const pods = await LockPods.start(3);
  const { world } = pods;
  const [leader = 0, follower = 0] = pods.byRole;
  const { peers } = world.node(leader);
  const supports = peers.supports.bind(peers);
  let isUpgraded = false;
  peers.supports = (capability, member) =>
    !isUpgraded && member.name === `app-${follower}` ? capabilitiesOf(4).has(capability) : supports(capability, member);
  await world.run(D);
  const client = new SessionClient(pods, leader, "shop");
  acquireAll(client, MAX_LOCKS_IN_MIXED_GROUP + 1);
  const { code, message } = await client.until("error");
  expect([code, client.all("granted").length]).toEqual(["too_many_locks", MAX_LOCKS_IN_MIXED_GROUP]);
  expect(message).toMatch(/limit of 4096 locks per group.*upgrade all sidecars/u);
  isUpgraded = true;
  await world.run(D);
  expect(await pods.acquire(leader, "one-more", "shop-2")).toBeLessThan(D);
});
