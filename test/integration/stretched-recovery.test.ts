/** The recovery times that docs/reference/failures.md states for a fully stretched lease, and the advised timeout. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { FeatureWorld, type NodeWorld } from "../simulation/engine/node-world.ts";
import { stallLeader, withDefaults } from "./support/kubelet.ts";
import { lockClient } from "./support/lock-clients.ts";

const DOCS = join(import.meta.dirname, "../../docs");
const STEP_MS = 100;

/** Returns the number of seconds that follows the text in the page, in milliseconds. */
function statedMs(page: string, text: string): number {
  const [, rest] = readFileSync(join(DOCS, page), "utf8").split(text);
  return 1_000 * Number.parseFloat(present(rest, `${page} must contain "${text}"`));
}

const rowMs = (row: string): number => statedMs("reference/failures.md", `| ${row} | `);

async function stretched(size: number): Promise<NodeWorld> {
  const world = await FeatureWorld.formed(size, withDefaults());
  await world.run(6_000, STEP_MS);
  await stallLeader(world);
  await world.run(2_000, STEP_MS);
  return world;
}

/** Kills the leader and further pods, and returns how long a survivor waits for a leader and for a free lock. */
async function crash(world: NodeWorld, count: number): Promise<{ leaderMs: number; lockMs: number }> {
  const leader = world.leader();
  const others = world.ordinals().filter((pod) => pod !== leader);
  const poll = lockClient(world, present(others.pop(), "a pod must survive"));
  const fromMs = world.clock.nowMs;
  for (const pod of [leader, ...others].slice(0, count)) await world.kill(pod, "lost");

  await world.until("a pod leads", () => world.holders().length > 0);
  const leaderMs = world.clock.nowMs - fromMs;
  await world.until("a free lock is granted", () => poll().isLeader);
  return { leaderMs, lockMs: world.clock.nowMs - fromMs };
}

function expectAbout(measuredMs: number, documentedMs: number): void {
  expect(measuredMs).toBeLessThan(documentedMs + 500);
  expect(measuredMs).toBeGreaterThan(documentedMs - 2_000);
}

describe("under a fully stretched lease, the documented times hold after", () => {
  const lockFailoverMs = rowMs("Named-lock failover");

  it("the crash of the leader of a pair", async () => {
    const { leaderMs, lockMs } = await crash(await stretched(2), 1);
    expectAbout(leaderMs, rowMs("Leader failover"));
    expectAbout(lockMs, lockFailoverMs);
    expect(lockMs).toBeLessThan(statedMs("guides/distributed-locks.md", "only the wait. Use "));
  });

  it("the crash of a leader whose successor has not observed the stall", async () => {
    const world = await stretched(3);
    for (const pod of world.ordinals().filter((each) => each !== world.leader())) {
      await world.kill(pod);
      await world.start(pod);
      await world.run(10_000, STEP_MS);
    }

    const { leaderMs, lockMs } = await crash(world, 1);
    expectAbout(leaderMs, rowMs("Leader failover"));
    expectAbout(lockMs, lockFailoverMs);
  });

  it("quorum loss", async () => {
    const { leaderMs, lockMs } = await crash(await stretched(3), 2);
    expectAbout(leaderMs, rowMs("Recovery from quorum loss"));
    expectAbout(lockMs, rowMs("Named locks after quorum loss"));
  });
});
