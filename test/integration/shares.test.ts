/** Whole nodes: processes of several pods ask for shares of a set. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { REBALANCE_DELAY_MS } from "../../src/base/limits.ts";
import { shareName } from "../../src/lock-protocol/name.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeLocks } from "../../src/node/services/named-locks.ts";
import type { ShareResponse } from "../../src/ports/named-locks.ts";
import { MIN_REVISION_LOCKS } from "../../src/ports/transport.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D } from "../support/timing.ts";

const S = 2.5 * D;

async function start(size: number) {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs: 0 });
  const pods = world.ordinals().map((at) => new NodeLocks(world.node(at), new NodeApplication(world.node(at))));
  const pod = (at: number): NodeLocks => present(pods[at], "it runs");
  const ask = (at: number, of = 64, client = "a", more = true): ShareResponse =>
    pod(at).share({ name: shareName("orders", of), client, wants: more ? "lock" : "look" }).answer;
  /** These go on asking until that is so. */
  const until = (what: string, asking: readonly number[], isSo: () => boolean, withinMs = 10 * D): Promise<void> =>
    world.until(what, () => asking.map((at) => ask(at)).length > 0 && isSo(), withinMs);
  const counts = (asking: readonly number[]): readonly number[] => asking.map((at) => ask(at).locks.length);
  const isEven = (asking: readonly number[]): boolean => {
    const each = counts(asking);
    return each.reduce((sum, count) => sum + count, 0) === 64 && Math.max(...each) - Math.min(...each) <= 1;
  };
  /** It gives back what is wanted. */
  const yieldAll = (at: number): void => {
    for (const { name, token, wanted } of ask(at).locks) if (wanted) pod(at).resign(name, "a", token, 0);
  };
  return { world, pod, ask, until, counts, isEven, yieldAll };
}

describe("a share", () => {
  it("is as large as the others, also after a pod has come, with one move for each lock that it gets", async () => {
    const { until, counts, isEven, yieldAll, ask, pod } = await start(3);
    await until("two pods have shares", [0, 1], () => isEven([0, 1]), S + REBALANCE_DELAY_MS + D);
    const tokens = [0, 1].flatMap((at) => ask(at).locks.map(({ token }) => token));
    let moves = 0;
    await until(
      "the third one has one, too",
      [0, 1, 2],
      () => {
        for (const at of [0, 1]) {
          moves += ask(at).locks.filter(({ wanted }) => wanted).length;
          yieldAll(at);
        }
        return isEven([0, 1, 2]);
      },
      REBALANCE_DELAY_MS + 2 * D,
    );
    expect(counts([0, 1, 2]).toSorted((a, b) => a - b)).toEqual([21, 21, 22]);
    expect(moves).toBe(21);
    expect(Math.min(...ask(2).locks.map(({ token }) => token))).toBeGreaterThan(Math.min(...tokens));
    expect(pod(0).list().held).toHaveLength(ask(0).locks.length);
  });

  it("goes to the others when its process takes no more and gives back", async () => {
    const { world, until, isEven, ask, pod } = await start(2);
    await until("both have shares", [0, 1], () => isEven([0, 1]), S + REBALANCE_DELAY_MS + D);
    const { locks } = ask(0, 64, "a", false);
    expect(locks).toHaveLength(32);
    for (const { name, token } of locks) pod(0).resign(name, "a", token, 0);
    await world.until("the other one has all", () => ask(1).locks.length === 64, D);
    expect(ask(0, 64, "a", false)).toMatchObject({ locks: [], reason: "waiting", remainingMs: 0 });
  });

  it("goes to the others when its process is gone, and no deadline that it was told is ahead", async () => {
    const { world, until, isEven, ask } = await start(2);
    await until("both have shares", [0, 1], () => isEven([0, 1]), S + REBALANCE_DELAY_MS + D);
    const { remainingMs } = ask(0);
    const from = world.clock.nowMs;
    await until("the other one has all", [1], () => ask(1).locks.length === 64, 2 * S);
    expect(world.clock.nowMs - from).toBeGreaterThanOrEqual(remainingMs);
  });

  it("is empty, and says why, while others share the set out into another number of locks", async () => {
    const { world, until, ask } = await start(2);
    await until("a pod has all", [0], () => ask(0).locks.length === 64, S + REBALANCE_DELAY_MS + D);
    await until("the other one hears why", [0], () => ask(1, 32).reason === "other-size", D);
    await world.until("the old one is gone", () => ask(1, 32).locks.length === 32, 2 * S + REBALANCE_DELAY_MS);
  });

  it("needs a leader that knows shares: until then its process hears so at once", async () => {
    const { world, pod } = await start(3);
    const leader = world.leader();
    const other = world.ordinals().find((at) => at !== leader) ?? 0;
    const program = { version: null, revision: MIN_REVISION_LOCKS };
    world.node(other).peers.connected(world.self(leader), program, world.clock.now().monotonicMs);
    const question = { name: shareName("orders", 64), client: "a", wants: "lock" } as const;
    expect(pod(other).share(question)).toMatchObject({
      isAnswered: true,
      answer: { reason: "old-version", locks: [] },
    });
  });
});
