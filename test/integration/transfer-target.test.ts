/** A transfer to a named pod reaches that pod, or fails with the cause before it has interrupted the leader. */
import { describe, expect, it, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { messageOf } from "../../src/base/errors.ts";
import { nameOf, FeatureWorld } from "../simulation/engine/node-world.ts";
import { Candidate, holdersSince } from "./support/candidates.ts";
import { DEFAULTS } from "./support/lock-clients.ts";
import { operatorOf } from "../simulation/engine/features.ts";

const SLOW_SYNC_MS = 1_500;

describe.each(["the leader's pod", "another pod"])("a transfer that is requested in %s", (route) => {
  async function start(targetRole: "learners" | "voters", syncMs: number) {
    const world = await FeatureWorld.formed(4, { ...DEFAULTS, drainTimeoutMs: 10_000 });
    const candidates = world.ordinals().map((pod) => new Candidate(world, pod));
    const operators = world.ordinals().map((pod) => operatorOf(world.node(pod)));
    await world.run(3_000);
    // A learner whose demand is reported before that of the voters has a seat for a while.
    await world.until("an odd number of voters", () => world.configuration().voters.length === 3, 90_000);
    await world.run(1_000);
    const [leader, first] = [world.leader(), world.events.length];
    const member = world.configuration()[targetRole].find(({ name }) => name !== nameOf(leader));
    const target = present(member, "the group has such a member").name;
    const other = world.ordinals().find((pod) => pod !== leader && nameOf(pod) !== target) ?? -1;
    world.syncMs = (pod) => (nameOf(pod) === target ? syncMs : 0);
    const api = present(route === "another pod" ? operators[other] : candidates[leader]?.api, "the pod is running");
    /** Resolves to "done" or to the error message. */
    const transfer = async (): Promise<string | null> => {
      let outcome: string | null = null;
      api.transfer(target).then(
        () => (outcome = "done"),
        (error: unknown) => (outcome = messageOf(error)),
      );
      await world.until("the request has ended", () => outcome !== null, 20_000);
      if (outcome === "done") await world.run(4_000);
      return outcome;
    };
    const append = (): void => void world.node(leader).replica?.offer({ kind: "reserve", entries: 1 });
    const keepAppending = (intervalMs: number): void => {
      append();
      world.after(intervalMs, () => keepAppending(intervalMs));
    };
    const holders = (): readonly string[] => holdersSince(world, first);
    const drains = (): number => world.events.slice(first).filter(({ event }) => event.kind === "draining").length;
    return { world, leader, target, transfer, append, keepAppending, holders, drains };
  }

  it("reaches a learner with a slow disk", async () => {
    const { target, transfer, holders } = await start("learners", SLOW_SYNC_MS);
    expect([await transfer(), holders()]).toEqual(["done", [target]]);
  });

  it("reaches a voter with a slow disk that falls behind during the drain", async () => {
    const { world, leader, target, transfer, append, holders } = await start("voters", SLOW_SYNC_MS);
    const { drainer } = present(world.node(leader).replica, "the leader is in a group").lock;
    const startDrain = drainer.start.bind(drainer);
    vi.spyOn(drainer, "start").mockImplementationOnce((...args) => {
      append();
      return startDrain(...args);
    });
    expect([await transfer(), holders()]).toEqual(["done", [target]]);
  });

  it("reaches a voter that keeps up with a log that grows all the time", async () => {
    const { world, target, transfer, keepAppending, holders } = await start("voters", 50);
    keepAppending(20);
    await world.run(500);
    expect([await transfer(), holders()]).toEqual(["done", [target]]);
  });

  it("fails without a drain if the pod cannot keep up, and can be repeated once it does", async () => {
    const { world, target, transfer, keepAppending, holders, drains } = await start("voters", SLOW_SYNC_MS);
    keepAppending(500);
    await world.run(100);
    expect(await transfer()).toMatch(`"${target}" has not caught up with the leader's log in 8 s`);
    expect([holders(), drains()]).toEqual([[], 0]);
    world.syncMs = () => 0;
    await world.run(4_000);
    expect([await transfer(), holders()]).toEqual(["done", [target]]);
  });

  it("does not delay another handover that starts before the pod has caught up", async () => {
    const { world, leader, target, transfer, keepAppending } = await start("voters", SLOW_SYNC_MS);
    const third = world.configuration().voters.find(({ name }) => name !== target && name !== nameOf(leader));
    const { name } = present(third, "the group has three voters");
    const { handovers } = present(world.node(leader).replica, "the leader is in a group");
    keepAppending(500);
    await world.run(100);
    let holders: readonly string[] = [];
    world.after(1_000, () => void handovers.transfer(name));
    world.after(1_300, () => (holders = world.holders().map(nameOf)));
    await transfer();
    await world.run(500);
    expect(holders).toEqual([name]);
  });

  it.each([
    [1_300, "is a learner and could not be promoted"],
    [3_000, "is not responding to the leader"],
  ])("fails for a learner that has been paused for %i ms, and does not happen later", async (pausedMs, cause) => {
    const { world, target, transfer, holders, drains } = await start("learners", 0);
    const learner = Number(target.slice("app-".length));
    world.pause(learner);
    await world.run(pausedMs);
    expect(await transfer()).toMatch(`"${target}" ${cause}`);
    world.resume(learner);
    await world.run(10_000);
    expect([holders(), drains()]).toEqual([[], 0]);
  });
});
