/** `tenure raise-tokens` in simulated groups, whose checks judge every deadline and token (G8). */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import type { RaiseResult } from "../../src/cli/raise-tokens.ts";
import { ceilingOf, tokenBaseOf } from "../../src/core/lease/token.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import type { GroupRecord } from "../../src/ports/group-lease.ts";
import { featuresOf } from "../simulation/engine/features.ts";
import { FeatureWorld, type NodeWorld, type PodOptions } from "../simulation/engine/node-world.ts";
import { IMMEDIATE, RESPONSE_LOST, UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { runRaiseTokens, YEAR_SECONDS } from "../simulation/faults/token-raises.ts";
import { evict, startWorkers, withDefaults } from "./support/kubelet.ts";
import { setPromoted } from "./support/promotion.ts";
import { afterFirstRun, ENDLESS } from "./support/scheduled.ts";
import { loseAllBut, setApi, settled } from "./support/tickets.ts";

const REPAIR_MS = 30_000;
const OUTAGE = { ...UNREACHABLE, timeoutMs: 200 };

const recordOf = ({ groupLease }: NodeWorld): GroupRecord => present(groupLease.object?.record ?? null, "it exists");
const releases = ({ events }: NodeWorld): number => events.filter(({ event }) => event.kind === "raisingTokens").length;

/** The first token of a group that is bootstrapped now, on a clock that is ahead by this much. */
function foreignToken(world: NodeWorld, aheadSeconds = 0): number {
  return tokenBaseOf(world.machine(0).clock.wallSeconds(world.clock.nowMs) + aheadSeconds) + 1;
}

function begin(world: NodeWorld, pod: number, token: number, store = world.groupLease.connect()): Promise<RaiseResult> {
  return runRaiseTokens(world.env, present(world.machine(pod).sidecar, "the pod must run"), store, token);
}

async function settle<T>(world: NodeWorld, command: Promise<T>): Promise<T> {
  let isDone = false;
  const result = command.finally(() => (isDone = true));
  await world.until("the command has ended", () => isDone, 2 * REPAIR_MS);
  return result;
}

const raise = (world: NodeWorld, pod: number, token: number) => settle(world, begin(world, pod, token));

async function untilLeaderAbove(world: NodeWorld, token: number, limitMs = REPAIR_MS): Promise<void> {
  const isAbove = (): boolean => world.holders().some((pod) => (world.status(pod).token ?? 0) > token);
  await world.until("a leader has a higher token", isAbove, limitMs);
}

async function untilLockAbove(world: NodeWorld, pod: number, token: number): Promise<void> {
  const { locks } = featuresOf(world.node(pod));
  const mutex = { name: "order", client: "web", wants: "lock", isFifo: true } as const;
  const isAbove = (): boolean => (locks.requestLock(mutex).response.token ?? 0) > token;
  await world.until("a mutex has a higher token", isAbove, REPAIR_MS);
}

/** A group whose applications hold leadership and a named lock each. The witnesses come last. */
async function working(pods: number, witnesses = 0, options: PodOptions = {}): Promise<NodeWorld> {
  const world = new FeatureWorld(pods + witnesses);
  world.directory.size = pods;
  for (let pod = 0; pod < pods; pod += 1) await world.add(pod, { ...withDefaults(), ...options });
  startWorkers(world, () => true);
  for (let pod = pods; pod < pods + witnesses; pod += 1) await world.add(pod, { ...withDefaults(), witness: true });
  await world.run(15_000, 100);
  return world;
}

describe("raise-tokens ends the lockout of leadership and named locks within 30 s", () => {
  it.each([
    { pods: 1, witnesses: 0, pod: 0, options: {} },
    { pods: 2, witnesses: 0, pod: 1, options: {} },
    { pods: 3, witnesses: 0, pod: 0, options: {} },
    { pods: 3, witnesses: 0, pod: 2, options: { groupLeaseDurationMs: 3_600_000, fastRecovery: false } },
    { pods: 7, witnesses: 0, pod: 6, options: {} },
    { pods: 1, witnesses: 2, pod: 2, options: {} },
    { pods: 3, witnesses: 2, pod: 1, options: {} },
  ])("in pod $pod of $pods with $witnesses witnesses and $options", async ({ pods, witnesses, pod, options }) => {
    const world = await working(pods, witnesses, options);
    const [token, startMs] = [foreignToken(world), world.clock.nowMs];
    const nodes = world.ordinals().map((each) => world.node(each));

    expect(await raise(world, pod, token)).toEqual({
      kind: "raised",
      message: `the group's tokens are now above ${token}`,
    });
    await untilLeaderAbove(world, token);
    await untilLockAbove(world, pods - 1, token);
    await world.until("all pods are members", () => world.ordinals().every((each) => world.isMember(each)));
    expect(world.clock.nowMs - startMs).toBeLessThan(REPAIR_MS);

    await world.run(15_000, 100);
    expect(releases(world)).toBe(1);
    expect(nodes.every((node, each) => node === world.node(each))).toBe(true);
  });

  it("with a token that is a year ahead, and tokens stay above it after the loss of all pods", async () => {
    const world = await working(1);
    const token = foreignToken(world, YEAR_SECONDS);
    expect(await raise(world, 0, token)).toMatchObject({ kind: "raised" });
    await world.kill(0, "lost");
    await world.start(0);
    await untilLeaderAbove(world, token, 330_000);
  });

  it.each([
    ["a follower", 3, 0],
    ["a witness", 2, 1],
  ])("while %s is dead", async (_, pods, witnesses) => {
    const world = await working(pods, witnesses);
    await world.kill(2, "lost");
    const token = foreignToken(world);
    expect(await raise(world, 1, token)).toMatchObject({ kind: "raised" });
    await untilLeaderAbove(world, token);
  });

  it.each(["unpromoted", "locks-only"])("in a single pod that is %s", async (role) => {
    const world = await working(1, 0, { locksOnly: role === "locks-only" });
    if (role === "unpromoted") setPromoted(world, [0], false);
    await world.run(1_000);
    const token = foreignToken(world);
    expect(await raise(world, 0, token)).toMatchObject({ kind: "raised" });
    await untilLockAbove(world, 0, token);
  });

  const moments: Record<string, (world: NodeWorld) => boolean> = {
    "at the same time": () => true,
    "after the first has written": (world) => ceilingOf(recordOf(world)) > foreignToken(world),
    "during the release": (world) => releases(world) > 0,
    "while its pod has no group": (world) =>
      world.core(2) === null || world.node(2).groupId !== recordOf(world).groupId,
  };

  describe.each([
    ["higher", 3_600, 7_200],
    ["lower", 7_200, 3_600],
  ])("if a second operator has a %s token", (_, firstSeconds, secondSeconds) => {
    it.each(Object.entries(moments))("%s", async (_moment, isDue) => {
      const world = await working(3);
      const [firstToken, secondToken] = [foreignToken(world, firstSeconds), foreignToken(world, secondSeconds)];
      const first = begin(world, 1, firstToken);
      await world.until("the second command is due", () => isDue(world));
      const results = await settle(world, Promise.all([first, begin(world, 2, secondToken)]));
      expect(results.map(({ kind }) => kind).join()).toMatch(/^raised,(?:raised|unchanged)$/u);
      await untilLeaderAbove(world, Math.max(firstToken, secondToken));
    });
  });
});

describe("raise-tokens writes nothing", () => {
  async function expectNoWrite(world: NodeWorld, pod: number, token: number): Promise<RaiseResult> {
    const requests: string[] = [];
    const store = world.groupLease.connect((request) => {
      requests.push(request);
      return IMMEDIATE;
    });
    const result = await settle(world, begin(world, pod, token, store));
    expect(requests).not.toContain("write");
    return result;
  }

  it("for the token that a failover has printed", async () => {
    const world = await working(3);
    await world.moveTo(1);
    const token = present(world.status(1).token, "the pod leads");
    expect(await expectNoWrite(world, 0, token)).toMatchObject({ kind: "unchanged" });
  });

  it("for a token that lacks a digit, and shows the group's own beside it", async () => {
    const world = await working(1);
    const token = present(world.status(0).token, "the pod leads");
    const { message } = await expectNoWrite(world, 0, Math.floor(token / 10));
    expect(Number(/now at about (\d+)/u.exec(message)?.[1])).toBeGreaterThanOrEqual(token);
  });

  it("in a partitioned member whose log lacks that token", async () => {
    const world = await working(3);
    world.isolate(2);
    await world.run(5_000);
    await world.moveTo(1);
    const token = present(world.status(1).token, "the pod leads");
    expect(await expectNoWrite(world, 2, token)).toMatchObject({ kind: "refused" });
  });

  it("in a group without a quorum, whose successor the write would delay", async () => {
    const world = await settled(3, { fastRecovery: false });
    await loseAllBut(world, 2);
    await world.run(5_000);
    expect(await expectNoWrite(world, 2, foreignToken(world))).toMatchObject({ kind: "refused" });
  });

  it("for a token with an extra digit, and names the year to confirm", async () => {
    const world = await working(1);
    const { kind, message } = await expectNoWrite(world, 0, foreignToken(world, 18 * YEAR_SECONDS));
    expect([kind, message]).toEqual(["unconfirmed", expect.stringMatching(/mistyped.*--confirm 20\d\d$/su)]);
  });
});

describe("a token ahead of the clock", () => {
  const HOUR_SECONDS = 3_600;

  it.each([
    [14 * HOUR_SECONDS, "raised", "are now above"],
    [25 * HOUR_SECONDS, "unconfirmed", "is more than a day ahead"],
    [(276 * 24 + 1) * HOUR_SECONDS, "unconfirmed", "is 276 days ahead"],
  ])("by %i s is %s without a confirmation", async (aheadSeconds, kind, text) => {
    const world = await working(1);
    const sidecar = present(world.machine(0).sidecar, "the pod must run");
    const command = runRaiseTokens(
      world.env,
      sidecar,
      world.groupLease.connect(),
      foreignToken(world, aheadSeconds),
      "",
    );
    const result = await settle(world, command);
    expect([result.kind, result.message]).toEqual([kind, expect.stringContaining(text)]);
  });
});

describe("a request in the Lease", () => {
  it("takes effect although the response to its write was lost", async () => {
    const world = await working(3);
    const token = foreignToken(world);
    const store = world.groupLease.connect((request) => (request === "write" ? RESPONSE_LOST : IMMEDIATE));
    const { kind, message } = await settle(world, begin(world, 1, token, store));
    expect([kind, message]).toEqual(["pending", expect.stringContaining("safe to repeat")]);
    await untilLeaderAbove(world, token);
  });

  it("keeps the tickets and the duration, and restarts the time of the jobs' copy", async () => {
    const { world, pods } = await afterFirstRun(3);
    await world.run(15_000, 100);
    const before = recordOf(world);
    expect([before.tickets?.length, before.jobsCopy?.jobs.length]).toEqual([3, 1]);
    const writtenAt = pods.now(1);
    void begin(world, 1, foreignToken(world));
    await world.run(1, 1);
    const { tokenCeiling } = recordOf(world);
    expect(recordOf(world)).toEqual({ ...before, tokenCeiling, jobsCopy: { ...before.jobsCopy, writtenAt } });
  });

  it("leaves the holder alone during an API server outage, and takes effect after it", async () => {
    const world = await working(3);
    const [token, leader] = [foreignToken(world), world.leader()];
    setApi(world, OUTAGE, [leader]);
    const { kind, message } = await raise(world, world.follower(), token);
    expect([kind, message]).toEqual(["pending", expect.stringContaining(`the leader app-${leader}`)]);
    expect([world.holders(), releases(world)]).toEqual([[leader], 0]);
    setApi(world, IMMEDIATE);
    await untilLeaderAbove(world, token);
  });

  it("is released only after the holder's last deadline", async () => {
    const world = await working(3, 0, withDefaults(15_000));
    await world.run(40_000, 100);
    let deadlineMs = 0;
    const application = new NodeApplication(world.node(world.leader()));
    void begin(world, 1, foreignToken(world));
    await world.until("the release begins", () => {
      deadlineMs = Math.max(deadlineMs, world.clock.nowMs + application.leader().remainingMs);
      return releases(world) > 0;
    });
    const { groupId } = recordOf(world);
    await world.until("the group has ended", () => recordOf(world).isReleased || recordOf(world).groupId !== groupId);
    expect(world.clock.nowMs).toBeGreaterThanOrEqual(deadlineMs);
  });

  it("is released only after the deadline of a leader that was evicted without confirming its stop", async () => {
    const world = await working(2, 0, withDefaults(15_000));
    await world.run(40_000, 100);
    const [leader, successor] = [world.leader(), world.follower()];
    const deadlineMs = world.clock.nowMs + new NodeApplication(world.node(leader)).leader().remainingMs;
    const { groupId } = recordOf(world);
    evict(world, leader);
    await world.until("the successor is the only voter", () => world.core(successor)?.isSoleVoter === true);

    void begin(world, successor, foreignToken(world));
    world.after(100, () => world.node(successor).groupLease.requestRead());
    await world.until("the group has ended", () => recordOf(world).isReleased || recordOf(world).groupId !== groupId);
    expect(world.clock.nowMs).toBeGreaterThanOrEqual(deadlineMs);
  });

  const faults: Record<string, (world: NodeWorld, leader: number) => Promise<void>> = {
    "restart of the leader": async (world, leader) => {
      await world.kill(leader);
      await world.start(leader);
    },
    "replacement of the leader": async (world, leader) => {
      await world.stop(leader);
      await world.kill(leader, "lost");
      await world.start(leader);
    },
    "pause of the leader": async (world, leader) => {
      world.pause(leader);
      await world.run(5_000);
      world.resume(leader);
    },
    "API server outage": async (world) => {
      setApi(world, OUTAGE);
      await world.run(20_000);
      setApi(world, IMMEDIATE);
    },
  };
  const steps: Record<string, (world: NodeWorld, leader: number) => boolean> = {
    "first demotion": (world, leader) => world.core(leader)?.configuration.voters.length === 2,
    "last demotion": (world, leader) => world.core(leader)?.configuration.voters.length === 1,
    "wait for the deadline": (world) => releases(world) > 0,
    "stored release": (world, leader) => (world.machine(leader).disk.release ?? null) !== null,
  };

  describe.each(Object.entries(faults))("survives the %s", (_fault, inject) => {
    it.each(Object.entries(steps))("at the %s", async (_step, isReached) => {
      const world = await working(3);
      const [token, leader] = [foreignToken(world), world.leader()];
      // Each step then lasts long enough to be seen.
      world.syncMs = () => 30;
      void begin(world, world.follower(), token);
      await world.until("the step is reached", () => isReached(world, leader));
      await inject(world, leader);
      await untilLeaderAbove(world, token);
    });
  });

  it("costs the group lease if the only voter is lost, and is completed by the next group", async () => {
    const world = await working(3);
    const [token, leader] = [foreignToken(world, YEAR_SECONDS), world.leader()];
    void begin(world, world.follower(), token);
    await world.until("the release begins", () => releases(world) > 0);
    await world.kill(leader, "lost");
    await untilLeaderAbove(world, token, recordOf(world).durationMs + REPAIR_MS);
  });
});

describe("after raise-tokens", () => {
  it("a pause and the last run stay", async () => {
    const scheduled = await afterFirstRun(3);
    const { world } = scheduled;
    await settle(world, scheduled.jobs(0).steering.setPaused("report", true));
    const { history } = scheduled.jobs(1).list("report");
    expect(history).toMatchObject([{ outcome: "succeeded" }]);

    expect(await raise(world, 1, foreignToken(world))).toMatchObject({ kind: "raised" });
    await world.run(REPAIR_MS, 100);
    expect(scheduled.jobs(1).list("report")).toMatchObject({ history, statuses: [{ state: "paused" }] });
    expect(scheduled.dueTimes).toEqual([0]);
  });

  it("a run that was in progress is reported as interrupted", async () => {
    const scheduled = await afterFirstRun(3, { work: ENDLESS });
    expect(await raise(scheduled.world, 1, foreignToken(scheduled.world))).toMatchObject({ kind: "raised" });
    await scheduled.world.run(2 * REPAIR_MS, 100);
    expect(scheduled.jobs(1).list("report").history).toMatchObject([{ outcome: "interrupted" }]);
    expect(scheduled.dueTimes).toEqual([0]);
  });

  it.each([0, 3_000])("no pod reports a lost group, if the leader's disk takes %i ms", async (syncMs) => {
    const world = await working(5);
    const leader = world.leader();
    world.syncMs = (pod) => (pod === leader && releases(world) > 0 && !recordOf(world).isReleased ? syncMs : 0);
    const [token, follower] = [foreignToken(world), world.follower()];
    // This follower certainly misses both the request and the release.
    setApi(world, OUTAGE, [follower]);
    await raise(world, leader, token);
    await untilLeaderAbove(world, token);
    setApi(world, IMMEDIATE);
    await world.until("all pods are members", () => world.ordinals().every((pod) => world.isMember(pod)));

    const replacementIn = (pod: number): string | null =>
      new NodeOverview(world.node(pod), new NodeApplication(world.node(pod))).replacement();
    expect(replacementIn(leader)).toContain("was released");
    expect(world.ordinals().map(replacementIn).join()).not.toContain("was lost");
  });
});

it("a Lease without a ceiling is no request, but accepts one", async () => {
  const world = await working(3);
  const { tokenCeiling: _, ...legacy } = recordOf(world);
  world.groupLease.put(legacy);
  await world.run(60_000, 100);
  expect(recordOf(world)).toMatchObject({ groupId: legacy.groupId, tokenCeiling: ceilingOf(legacy) });

  const token = foreignToken(world);
  expect(await raise(world, 1, token)).toMatchObject({ kind: "raised" });
  await untilLeaderAbove(world, token);
});
