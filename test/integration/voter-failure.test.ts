/** A voter fails just before a change of voters, which must not make the quorum depend on it. Default settings. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

const STEP_MS = 10;
const STALL_MS = 2_500;
const DELAYS_MS = [0, 50, 200, 500, 900, 1_200, 1_500];

/** Runs until the followers have just acknowledged a heartbeat, so that a failure now is the hardest to detect. */
async function settled(size: number): Promise<{ world: NodeWorld; followers: number[] }> {
  const world = await NodeWorld.formed(size, DEFAULTS);
  await world.run(3_000, 100);
  const leader = world.leader();
  const ackedAt = () => world.core(leader)?.view(world.clock.now()).peers[0]?.ackedRoundSentAt;
  const previous = ackedAt();
  await world.until("a round is acknowledged", () => ackedAt() !== previous);
  return { world, followers: world.ordinals().filter((pod) => pod !== leader) };
}

async function leaderlessMs(world: NodeWorld, durationMs: number): Promise<number> {
  let totalMs = 0;
  for (let passedMs = 0; passedMs < durationMs; passedMs += STEP_MS) {
    await world.run(STEP_MS);
    if (world.holders().length === 0) totalMs += STEP_MS;
  }
  return totalMs;
}

describe.each([3, 5])("of %i voters, a follower shuts down", (size) => {
  it.each(["die", "stall"])("without an outage, just after as many others %s as the group tolerates", async (how) => {
    const outcomes = [];
    for (const delayMs of DELAYS_MS) {
      const { world, followers } = await settled(size);
      const leaver = present(followers.at(-1), "there is a follower");
      for (const pod of followers.slice(0, (size - 1) / 2)) {
        if (how === "die") await world.kill(pod);
        else world.pause(pod);
        if (how === "stall") world.after(STALL_MS, () => world.resume(pod));
      }
      world.after(delayMs, () => void world.leave(leaver));
      outcomes.push({ delayMs, outageMs: await leaderlessMs(world, 4_000), hasLeft: world.hasLeft(leaver) });
    }
    expect(outcomes).toEqual(DELAYS_MS.map((delayMs) => ({ delayMs, outageMs: 0, hasLeft: true })));
  });
});

it("keeps a leaving voter until it has demoted one whose disk hangs", async () => {
  const { world, followers } = await settled(3);
  const [hung = 0, leaver = 0] = followers;
  world.syncMs = (pod) => (pod === hung ? 60_000 : 0);
  world.node(world.leader()).replica?.offer({ kind: "reserve", entries: 1 });
  await world.run(500);
  void world.leave(leaver);
  expect([await leaderlessMs(world, 15_000), world.hasLeft(leaver)]).toEqual([0, true]);
});

it("does not replace a leaving voter with a learner that has just died", async () => {
  const { world, followers } = await settled(4);
  const learner = present(world.configuration().learners[0], "there is a learner");
  const dead = present(
    followers.find((pod) => world.self(pod).id === learner.id),
    "the learner is running",
  );
  const leaver = present(
    followers.find((pod) => pod !== dead),
    "there is another follower",
  );
  await world.kill(dead);
  await world.stop(leaver);
  expect(world.configuration().learners).toEqual([learner]);
});

it.each([1, 100, 300])("promotes and removes voters at a latency of %i ms while the log is busy", async (latencyMs) => {
  const world = await NodeWorld.formed(1, DEFAULTS);
  const { network } = world.env;
  network.settings = { ...network.settings, latencyMs };
  world.syncMs = () => 20;
  const append = (): void => {
    world.node(0).replica?.offer({ kind: "reserve", entries: 1 });
    world.after(50, append);
  };
  append();
  for (const pod of [1, 2]) await world.add(pod, DEFAULTS);
  await world.until("all pods vote", () => world.configuration().voters.length === 3, 15_000);
  await world.run(3_000, 100);
  void world.leave(1);
  // The notice takes one latency, and the waiver of the ticket and the acknowledgements share one round trip.
  await world.until("the removal is appended", () => world.configuration().voters.length === 2, 3 * latencyMs + 50);
});

it("either follower of three voters suffices to renew the lease", async () => {
  for (const nth of [0, 1]) {
    const { world, followers } = await settled(3);
    const leader = world.leader();
    world.isolate(present(followers[nth], "there are two followers"));
    await world.run(1_000);
    expect(world.status(leader).remainingMs).toBeGreaterThan(1_200);
  }
});
