/** A healthy leader hands over to a pod with a higher priority or with access to the API server, without flapping. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { nameOf, NodeWorld, type PodOptions } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { Candidate, holdersSince } from "./support/candidates.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

const DELAY_MS = 5_000;
/** A change reaches the leader, and the leader's next sample, within this time. */
const REPORT_MS = 1_500;
const STEP_MS = 100;
const TAKEOVERS: PodOptions = { ...DEFAULTS, priorityTakeoverDelayMs: DELAY_MS, drainTimeoutMs: 10_000 };

async function groupOf(size: number, options = TAKEOVERS) {
  const world = await NodeWorld.formed(size, options);
  const candidates = world.ordinals().map((pod) => new Candidate(world, pod));
  await world.run(2_000);
  // A learner whose demand is reported before that of the voters has a seat for a while.
  await world.until("an odd number of voters", () => size !== 4 || world.configuration().voters.length === 3, 90_000);
  const [leader, start] = [world.leader(), world.events.length];
  const [other = -1, third = -1] = world.ordinals().filter((pod) => pod !== leader);
  const application = (pod: number): Candidate => present(candidates[pod], "the pod has an application");
  return {
    world,
    leader,
    other,
    third,
    application,
    restartApplication: (pod: number) => (candidates[pod] = new Candidate(world, pod)),
    setPriority: (pod: number, priority: number | null) => application(pod).api.setPriority(priority),
    holders: () => holdersSince(world, start),
    drainCauses: () => world.events.flatMap(({ event }) => (event.kind === "draining" ? [event.cause] : [])),
    untilLeads: (pod: number, limitMs: number) =>
      world.until(`app-${pod} leads`, () => world.holders()[0] === pod, limitMs),
  };
}

describe("a pod with a higher priority", () => {
  it.each([2, 3])("takes over gracefully after the delay in a group of %d, and stays", async (size) => {
    const { world, other, setPriority, holders, drainCauses, untilLeads } = await groupOf(size);
    setPriority(other, 1);
    await world.run(DELAY_MS);
    expect(holders()).toEqual([]);
    await untilLeads(other, REPORT_MS);
    await world.run(4 * DELAY_MS, STEP_MS);
    expect([holders(), drainCauses()]).toEqual([[nameOf(other)], ["priority"]]);
    expect(world.events.map(({ event }) => event)).toContainEqual({ kind: "drained", confirmed: true });
  });

  it("does not take over unless a delay is configured, but succeeds the leader", async () => {
    const { world, leader, other, application, setPriority, holders } = await groupOf(3, DEFAULTS);
    setPriority(other, 1);
    await world.run(6 * DELAY_MS, STEP_MS);
    expect(holders()).toEqual([]);
    application(leader).stop();
    await world.run(STEP_MS);
    expect(holders()).toEqual([nameOf(other)]);
  });

  it("takes over when the leader lowers its own priority, and not before", async () => {
    const { world, leader, other, setPriority, holders, untilLeads } = await groupOf(2, { ...TAKEOVERS, priority: 5 });
    await world.run(4 * DELAY_MS, STEP_MS);
    expect(holders()).toEqual([]);
    setPriority(leader, 4);
    await untilLeads(other, DELAY_MS + REPORT_MS);
  });

  it("takes over as a learner", async () => {
    const { world, setPriority, holders, untilLeads } = await groupOf(7);
    const learner = Number(world.configuration().learners[0]?.name.slice("app-".length));
    setPriority(learner, 1);
    await untilLeads(learner, DELAY_MS + REPORT_MS);
    expect(holders()).toEqual([nameOf(learner)]);
  });

  it("takes over as a learner with a slow disk, and no third pod leads in between", async () => {
    const { world, setPriority, holders, untilLeads } = await groupOf(4);
    const learner = Number(world.configuration().learners[0]?.name.slice("app-".length));
    world.syncMs = (pod) => (pod === learner ? 1_500 : 0);
    setPriority(learner, 1);
    await untilLeads(learner, 2 * DELAY_MS + REPORT_MS);
    expect(holders()).toEqual([nameOf(learner)]);
  });

  it("does not interrupt the leader if it loses its priority while it catches up", async () => {
    const { world, setPriority, holders, drainCauses } = await groupOf(4);
    const learner = Number(world.configuration().learners[0]?.name.slice("app-".length));
    world.syncMs = (pod) => (pod === learner ? 1_500 : 0);
    setPriority(learner, 1);
    await world.until("the promotion", () => world.configuration().learners.length === 0, DELAY_MS + REPORT_MS);
    setPriority(learner, 0);
    await world.run(3 * DELAY_MS, STEP_MS);
    expect([holders(), drainCauses()]).toEqual([[], []]);
  });

  it("does not succeed the leader if it loses its priority during the drain", async () => {
    const world = await NodeWorld.formed(3, TAKEOVERS);
    const leader = new NodeApplication(world.node(world.leader()));
    const [other = -1, third = -1] = world.ordinals().filter((pod) => pod !== world.leader());
    const [preferred, next] = [new Candidate(world, other).api, new Candidate(world, third).api];
    // This application never confirms that it has stopped, so its drain lasts until the timeout.
    const poll = (): void => {
      leader.leader("slow");
      world.after(STEP_MS, poll);
    };
    leader.trackConnection("slow");
    poll();
    const start = world.events.length;
    preferred.setPriority(2);
    await world.until("the drain", () => leader.status().reason === "draining", DELAY_MS + REPORT_MS);
    preferred.setPriority(0);
    next.setPriority(1);
    await world.until("a handover", () => holdersSince(world, start).length > 0, 3 * DELAY_MS);
    expect(holdersSince(world, start)).toEqual([nameOf(third)]);
  });

  it("is visible to itself and to the Raft leader", async () => {
    const { world, leader, other, third, application, setPriority } = await groupOf(3, DEFAULTS);
    setPriority(other, 7);
    await world.run(REPORT_MS);
    const seenBy = (pod: number): readonly unknown[] => {
      const { members } = new NodeOverview(world.node(pod), application(pod).api).cluster();
      return [leader, other, third].map((each) => members.find(({ name }) => name === nameOf(each))?.priority);
    };
    expect(seenBy(leader)).toEqual([0, 7, 0]);
    expect(seenBy(other)).toEqual([null, 7, null]);
  });

  it("does not take over while its application keeps crashing, and does not block the next best pod", async () => {
    const { world, other, third, application, restartApplication, setPriority, holders } = await groupOf(3);
    setPriority(other, 9);
    setPriority(third, 1);
    for (let crashes = 0; crashes < 8; crashes += 1) {
      await world.run(1_000, STEP_MS);
      application(other).stop();
      await world.run(4_000, STEP_MS);
      restartApplication(other);
    }
    expect(holders()).toEqual([nameOf(third)]);
  });

  it("does not take over while its sidecar keeps restarting", async () => {
    const { world, holders } = await groupOf(2);
    await world.add(2, { ...TAKEOVERS, priority: 9 });
    for (let crashes = 0; crashes < 8; crashes += 1) {
      const candidate = new Candidate(world, 2);
      await world.run(DELAY_MS - 1_000, STEP_MS);
      candidate.stop();
      await world.kill(2);
      await world.start(2);
    }
    expect(holders()).toEqual([]);
  });

  it("waits twice as long after each time that it has failed as the leader", async () => {
    const { world, other, application, restartApplication, setPriority, untilLeads } = await groupOf(3);
    setPriority(other, 1);
    const waits: number[] = [];
    for (let failures = 0; failures < 4; failures += 1) {
      const sinceMs = world.clock.nowMs;
      await untilLeads(other, 10 * DELAY_MS);
      waits.push(Math.round((world.clock.nowMs - sinceMs) / DELAY_MS));
      await world.run(STEP_MS);
      application(other).stop();
      await world.run(STEP_MS);
      restartApplication(other);
    }
    expect(waits).toEqual([1, 2, 4, 8]);
  });

  it("is tried less and less often if its disk is too slow for a handover", async () => {
    const { world, other, setPriority, drainCauses, holders } = await groupOf(3);
    // Each reservation of tokens leaves the slow pod behind.
    world.syncMs = (pod) => (pod === other ? 1_500 : 0);
    const append = (): void => {
      for (const pod of world.ordinals()) world.node(pod).replica?.offer({ kind: "reserve", entries: 1 });
      world.after(500, append);
    };
    append();
    setPriority(other, 1);
    await world.run(20 * DELAY_MS, STEP_MS);
    expect(holders()).not.toContain(nameOf(other));
    expect(drainCauses().length).toBeLessThanOrEqual(6);
    expect(world.holders()).toHaveLength(1);
  });

  it("does not undo an operator's transfer until a priority changes", async () => {
    const { world, leader, other, third, application, setPriority, holders, untilLeads } = await groupOf(3);
    setPriority(leader, 9);
    setPriority(third, 5);
    await world.run(REPORT_MS);
    void application(leader).api.transfer(nameOf(other));
    await world.run(10 * DELAY_MS, STEP_MS);
    expect(holders()).toEqual([nameOf(other)]);
    setPriority(leader, 10);
    await untilLeads(leader, DELAY_MS + REPORT_MS);
  });
});

describe("a leader without access to the API server", () => {
  const MONITORING = { ...TAKEOVERS, handoverOnApiLoss: true };

  it.each([2, 3])("hands over in a group of %d, and its priority counts only once it has access", async (size) => {
    const { world, leader, setPriority, holders, drainCauses, untilLeads } = await groupOf(size, MONITORING);
    setPriority(leader, 9);
    world.setApiTiming(leader, UNREACHABLE);
    await world.until("a handover", () => holders().length > 0, 27_000);
    await world.run(60_000, STEP_MS);
    expect([holders().length, drainCauses()]).toEqual([1, ["api_access"]]);
    world.setApiTiming(leader, IMMEDIATE);
    await untilLeads(leader, 30_000);
  });

  it("hands over to the only pod that has access, even a learner", async () => {
    const { world, holders } = await groupOf(6, MONITORING);
    const learner = world.configuration().learners[0]?.name;
    for (const pod of world.ordinals()) if (nameOf(pod) !== learner) world.setApiTiming(pod, UNREACHABLE);
    await world.run(40_000, STEP_MS);
    expect(holders()).toEqual([learner]);
  });

  it("stays through outages that affect all pods", async () => {
    const { world, holders } = await groupOf(3, MONITORING);
    for (const outageMs of [8_000, 13_000, 21_000, 47_000]) {
      for (const pod of world.ordinals()) world.setApiTiming(pod, UNREACHABLE);
      await world.run(outageMs, STEP_MS);
      for (const pod of world.ordinals()) world.setApiTiming(pod, IMMEDIATE);
      await world.run(12_000, STEP_MS);
    }
    expect(holders()).toEqual([]);
  });

  it("stays while the API server is overloaded for all pods", async () => {
    const { world, holders } = await groupOf(3, MONITORING);
    for (const pod of world.ordinals()) {
      world.setApiTiming(pod, { requestMs: 0, responseMs: 19_500 - 1_100 * pod, timeoutMs: 20_000 });
    }
    await world.run(200_000, STEP_MS);
    expect(holders()).toEqual([]);
  });

  it("stays by default", async () => {
    const { world, leader, holders } = await groupOf(3);
    world.setApiTiming(leader, UNREACHABLE);
    await world.run(40_000, STEP_MS);
    expect(holders()).toEqual([]);
  });
});
