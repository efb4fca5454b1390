/** The Raft leader's work for a reply to its heartbeat does not grow with the group. */
import { expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { D, H } from "../support/timing.ts";
import { LockPods } from "./support/lock-pods.ts";
import { SessionClient } from "./support/session-client.ts";

const MAP_ITERATOR = Object.getPrototypeOf(new Map().keys()) as object;
const ACCESSES = [
  [Map.prototype, "get"],
  [Map.prototype, "has"],
  [MAP_ITERATOR, "next"],
] as const;

/** The leader keeps its state of each member in maps, so every visit to a member is a lookup or an iteration step. */
function countMapAccesses(work: () => void): number {
  let count = 0;
  const restorers = ACCESSES.map(([owner, name]) => {
    const original = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
    Reflect.set(owner, name, function (this: unknown, ...args: unknown[]): unknown {
      count += 1;
      return original.apply(this, args);
    });
    return () => Reflect.set(owner, name, original);
  });
  try {
    work();
  } finally {
    for (const restore of restorers) restore();
  }
  return count;
}

/** The most work for a learner's reply, and the work for all inputs of a heartbeat interval divided by the members. */
async function measure(size: number): Promise<{ readonly perReply: number; readonly perMember: number }> {
  const world = await NodeWorld.formed(size);
  await world.run(3 * D);
  // The simulator's own check of each step visits every member.
  present(world.machine(world.leader()).sidecar, "the leader is running").afterStep = () => undefined;
  const replica = present(world.node(world.leader()).replica, "the leader is in a group");
  const learners = new Set(world.configuration().learners.map(({ id }) => id));
  const offer = replica.offer.bind(replica);
  const [replies, inputs]: [number[], number[]] = [[], []];
  replica.offer = (input) => {
    const work = countMapAccesses(() => offer(input));
    inputs.push(work);
    if (input.kind === "message" && learners.has(input.from.id)) replies.push(work);
    return true;
  };
  await world.run(4 * H);
  expect(replies.length).toBeGreaterThanOrEqual(3 * learners.size);
  return { perReply: Math.max(...replies), perMember: inputs.reduce((sum, work) => sum + work) / size / 4 };
}

it("the work for a learner's reply, and for each member in a heartbeat, does not grow with the group", async () => {
  const [small, large] = [await measure(12), await measure(24)];
  expect(large.perReply).toBe(small.perReply);
  expect(large.perMember).toBeLessThanOrEqual(small.perMember);
});

it("the locks of a learner in a large group are renewed within an eighth of a heartbeat of a voter's", async () => {
  const pods = await LockPods.start(12);
  const { world } = pods;
  const { voters, learners } = world.configuration();
  const clients = [voters, learners].map((members) => {
    const pod = pods.byRole.slice(1).find((each) => members.some(({ id }) => id === world.self(each).id));
    const client = new SessionClient(pods, present(pod, "the group has such a follower"), "shop");
    client.send({ op: "acquire", id: 1, name: `orders/${pod}` });
    return client;
  });
  await world.run(3 * D);
  let lateMs = 0;
  for (let elapsedMs = 0; elapsedMs < H; elapsedMs += 1) {
    for (const client of clients) client.send({ op: "renew" });
    const [voterMs = Number.NaN, learnerMs = Number.NaN] = clients.map(({ deadlineMs }) => deadlineMs);
    expect(learnerMs).toBeGreaterThan(world.clock.nowMs);
    if (learnerMs < voterMs - H / 2) lateMs += 1;
    await world.run(1, 1);
  }
  expect(lateMs).toBeLessThan(H / 8);
});

it("a learner of a large group that leaves just after a heartbeat is removed before the next", async () => {
  const world = await NodeWorld.formed(12);
  await world.run(3 * D);
  const core = present(world.core(world.leader()), "the leader has a core");
  const learner = world.ordinals().find((pod) => world.self(pod).id === core.configuration.learners[0]?.id);
  const { round } = core.leadershipView();
  while (core.leadershipView().round === round) await world.run(1, 1);
  void world.leave(present(learner, "the group has a learner"));
  await world.run(H / 4, 1);
  expect(core.members).toHaveLength(11);
});
