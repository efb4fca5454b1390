/** Every trigger of a planned change of leader, against every kind of successor and against every other trigger. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import type { FencingToken } from "../../src/base/types.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { HANDOVER_CAUSES, type HandoverCause as AnyCause } from "../../src/core/raft/message.ts";
import { nameOf, NodeWorld, type PodOptions, FeatureWorld } from "../simulation/engine/node-world.ts";
import { UNREACHABLE } from "../simulation/engine/ports/memory-group-lease.ts";
import { DEFAULT_TIMING } from "../simulation/configuration/scenario.ts";
import { Candidate, holdersSince } from "./support/candidates.ts";
import { startLibraryLeaders } from "./support/library-leader.ts";
import { DEFAULTS } from "./support/lock-clients.ts";

/** trial-triggers.test.ts covers the triggers that need pods of several revisions. */
type HandoverCause = Exclude<AnyCause, "trial" | "trial_failed">;
const CAUSES = HANDOVER_CAUSES.filter((cause) => cause !== "trial" && cause !== "trial_failed");

const STEP_MS = 100;
const DRAIN_TIMEOUT_MS = 30_000;
const OPTIONS: PodOptions = {
  ...DEFAULTS,
  timing: DEFAULT_TIMING,
  applicationTimeoutMs: 20_000,
  drainTimeoutMs: DRAIN_TIMEOUT_MS,
};

/** A group whose leader is app-0. Its application stops as soon as it is drained, unless it `isSlow`. */
class Scene {
  readonly world: NodeWorld;
  readonly api: NodeApplication;
  /** The pod that the triggers prefer, and another voter. */
  target = -1;
  other = -1;
  isSlow = false;
  #start = 0;
  #token: FencingToken | null = null;
  #disconnect: (() => void) | null = null;

  private constructor(world: NodeWorld) {
    this.world = world;
    this.api = new NodeApplication(world.node(0));
  }

  /** @param causes The triggers that will be used. The automatic ones depend on settings, or on an anonymous client. */
  static async of(size: number, causes: readonly HandoverCause[]): Promise<Scene> {
    const priorityTakeoverDelayMs = causes.includes("priority") ? 1_000 : null;
    const options = { ...OPTIONS, priorityTakeoverDelayMs, handoverOnApiLoss: causes.includes("api_access") };
    const world = await NodeWorld.formed(size, options);
    if (world.leader() !== 0) await world.moveTo(0);
    const scene = new Scene(world);
    const isAnonymous = causes.includes("idle");
    scene.#poll(isAnonymous ? null : "leader");
    if (!isAnonymous) scene.startCandidates();
    await world.run(2_000, STEP_MS);
    await world.until("three voters", () => world.configuration().voters.length === 3, 90_000);
    const { voters, learners } = world.configuration();
    const pods = [...learners, ...voters]
      .map(({ name }) => Number(name.slice("app-".length)))
      .filter((pod) => pod !== 0);
    // The oldest of the voters, which does not succeed the leader by default.
    [scene.target = -1, scene.other = -1] = pods;
    scene.#start = world.events.length;
    return scene;
  }

  /** The target's application starts first. */
  startCandidates(): void {
    const { world, target } = this;
    for (const pod of world.ordinals().filter((each) => each !== 0))
      world.after(pod === target ? 0 : 500, () => void new Candidate(world, pod));
  }

  prefer(): void {
    this.world.node(this.target).pod.priorityOverride = 1;
  }

  resign(isExpiring = false): void {
    const token = this.#token;
    this.exit();
    if (token !== null) this.api.resign(null, token, isExpiring).catch(() => undefined);
  }

  exit(): void {
    this.#token = null;
    this.#disconnect?.();
    this.#disconnect = null;
  }

  get holders(): readonly string[] {
    return holdersSince(this.world, this.#start);
  }

  get isDraining(): boolean {
    return this.api.status().reason === "draining";
  }

  /** The cause in the history of the given pod. */
  causeSeenBy(pod: number): unknown {
    const node = this.world.node(pod);
    return new NodeOverview(node, new NodeApplication(node)).history().tenures[0]?.cause;
  }

  get choice(): unknown {
    return this.world.events.slice(this.#start).find(({ event }) => event.kind === "successorChosen")?.event;
  }

  async untilSucceeded(): Promise<void> {
    await this.world.until("a new leader", () => this.holders.length > 0, 40_000);
    await this.world.run(500, STEP_MS);
  }

  #poll(client: string | null): void {
    this.#disconnect = client === null ? () => undefined : this.api.trackConnection(client);
    const poll = (): void => {
      if (this.#disconnect === null) return;
      this.world.after(STEP_MS, poll);
      const { token, reason } = this.api.leader(client);
      this.#token = token ?? this.#token;
      if (reason === "draining" && !this.isSlow) this.resign();
    };
    poll();
  }
}

const TRIGGERS: Readonly<Record<HandoverCause, (scene: Scene) => void>> = {
  transfer: ({ api, target }) => void api.transfer(nameOf(target)).catch(() => undefined),
  signal: ({ world }) => void world.leave(0, DRAIN_TIMEOUT_MS),
  ineligible: ({ api }) => void api.setEligible(false),
  api_access: ({ world }) => world.setApiTiming(0, UNREACHABLE),
  priority: (scene) => scene.prefer(),
  idle: (scene) => scene.startCandidates(),
  failure: (scene) => scene.exit(),
  expiry: (scene) => scene.resign(true),
  resign: (scene) => scene.resign(),
};

describe.each(CAUSES)("the trigger %s", (cause) => {
  async function sceneOf(size: number): Promise<Scene> {
    const scene = await Scene.of(size, [cause]);
    if (cause === "priority") return scene;
    scene.prefer();
    await scene.world.run(900, STEP_MS);
    return scene;
  }

  it.each([
    ["voter", 3],
    ["learner", 4],
  ])("moves leadership directly to a preferred %s, and every pod knows why", async (_, size) => {
    const scene = await sceneOf(size);
    TRIGGERS[cause](scene);
    await scene.untilSucceeded();
    expect(scene.holders).toEqual([nameOf(scene.target)]);
    expect([scene.causeSeenBy(scene.target), scene.causeSeenBy(scene.other)]).toEqual([cause, cause]);
    expect(scene.choice).toMatchObject({
      cause,
      why: expect.stringMatching(/requested|requests leadership|highest priority/u) as unknown,
    });
  });

  it("waits for a lagging pod only if the application can keep working meanwhile", async () => {
    const scene = await sceneOf(3);
    const { world, target, other } = scene;
    world.syncMs = (pod) => (pod === target ? 3_000 : 0);
    const lag = (): void => void world.node(0).replica?.offer({ kind: "reserve", entries: 1 });
    // A loss of access takes effect only after 25 s.
    world.after(cause === "api_access" ? 23_000 : 0, lag);
    await world.run(10);
    TRIGGERS[cause](scene);
    await scene.untilSucceeded();
    const waits = ["transfer", "api_access", "priority", "idle"].includes(cause);
    expect(scene.holders).toEqual([nameOf(waits ? target : other)]);
  });

  it("passes over a dead pod, or leaves the leader alone if only that pod was wanted", async () => {
    const scene = await sceneOf(3);
    const { world, target, other } = scene;
    if (cause === "priority") scene.prefer();
    await world.run(cause === "priority" ? 100 : 0);
    await world.kill(target);
    await world.run(2_500, STEP_MS);
    if (cause !== "priority") TRIGGERS[cause](scene);
    const stays = cause === "transfer" || cause === "priority";
    await (stays ? world.run(10_000, STEP_MS) : scene.untilSucceeded());
    expect(scene.holders).toEqual(stays ? [] : [nameOf(other)]);
    expect(world.holders()).toEqual([stays ? 0 : other]);
  });
});

/** An operator's transfer wins, then SIGTERM, then ineligibility. Otherwise the first trigger does. */
const STRONG: readonly HandoverCause[] = ["transfer", "signal", "ineligible"];
/** The other triggers end the application at once, so they cannot come first. */
const DRAINING: readonly HandoverCause[] = [...STRONG, "api_access", "priority", "idle"];

describe.each(DRAINING)("a drain for %s", (first) => {
  // A takeover needs another pod with an active application, to which an idle leader would already have yielded.
  const canFollow = (cause: HandoverCause): boolean => cause !== first && (cause !== "idle" || STRONG.includes(first));

  it.each(CAUSES.filter((cause) => canFollow(cause)))("and %s move leadership once", async (second) => {
    const scene = await Scene.of(3, [first, second]);
    const { world } = scene;
    scene.isSlow = true;
    TRIGGERS[first](scene);
    await world.until("the drain", () => scene.isDraining, 40_000);
    TRIGGERS[second](scene);
    await world.run(second === "api_access" ? 26_000 : 1_500, STEP_MS);
    scene.resign();
    await scene.untilSucceeded();
    const cause = STRONG.find((each) => each === first || each === second) ?? first;
    expect(scene.holders).toHaveLength(1);
    if (cause === "transfer") expect(scene.holders).toEqual([nameOf(scene.target)]);
    expect(scene.causeSeenBy(scene.other)).toBe(cause);
  });
});

describe("a pod whose application has failed as the leader", () => {
  /** Ends the leader's application in the given way and restarts it, and returns the successive leaders. */
  async function leadersAfter(end: (candidate: Candidate) => void, priorities: readonly number[]) {
    const world = await FeatureWorld.formed(priorities.length, OPTIONS);
    if (world.leader() !== 0) await world.moveTo(0);
    const candidates = world.ordinals().map((pod) => new Candidate(world, pod));
    for (const [pod, { api }] of candidates.entries()) api.setPriority(priorities[pod] ?? 0);
    await world.run(2_000, STEP_MS);
    const leaders: number[] = [];
    for (let turn = 0; turn < 5; turn += 1) {
      const leader = world.leader();
      end(present(candidates[leader], "the leader has an application"));
      await world.until("another leader", () => (world.holders()[0] ?? leader) !== leader);
      candidates[leader] = new Candidate(world, leader);
      await world.run(1_000, STEP_MS);
      leaders.push(world.leader());
    }
    return leaders;
  }

  it("ranks last, and behind the pods that failed before it", async () => {
    expect(await leadersAfter((candidate) => candidate.crash(), [9, 5, 0])).toEqual([1, 2, 0, 1, 2]);
  });

  it("includes one whose library resigns because its function has thrown", async () => {
    const fail = (candidate: Candidate): void => {
      void candidate.api.resign(null, candidate.api.status().token, false, true);
      candidate.crash();
    };
    expect(await leadersAfter(fail, [9, 5, 0])).toEqual([1, 2, 0, 1, 2]);
  });

  it("includes one that reports its error without a token", async () => {
    const scene = await Scene.of(3, []);
    scene.exit();
    void scene.api.resign(null, null, false, true);
    await scene.untilSucceeded();
    expect(scene.causeSeenBy(scene.other)).toBe("failure");
  });

  it.each([
    [1, "failure"],
    [0, "transfer"],
  ])("counts %i errors as failures if the cause of the handover is %s", async (failures, cause) => {
    const scene = await Scene.of(3, []);
    const { token } = scene.api.status();
    scene.isSlow = true;
    if (cause === "transfer") TRIGGERS.transfer(scene);
    scene.exit();
    void scene.api.resign(null, token, false, true);
    await scene.untilSucceeded();
    expect([Number(scene.world.node(0).pod.failure !== null), scene.causeSeenBy(scene.other)]).toEqual([
      failures,
      cause,
    ]);
  });

  it.each([
    [1, [1, 2, 0, 1, 2]],
    [0, [1, 0, 1, 0, 1]],
  ])("includes one whose program exits with status %i only if that is an error", async (status, leaders) => {
    const exit = (candidate: Candidate): void => {
      const token = present(candidate.api.status().token, "the pod leads");
      candidate.programs.reportProgram({ token, state: "exited", exit: { status, cause: "self" } });
      candidate.stop();
    };
    expect(await leadersAfter(exit, [9, 5, 0])).toEqual(leaders);
  });

  it.each([500, 900])("is not tried again before a healthy learner if syncs take %i ms", async (syncMs) => {
    const world = await NodeWorld.formed(7, OPTIONS);
    const candidates = world.ordinals().map((pod) => new Candidate(world, pod));
    await world.run(2_000, STEP_MS);
    world.syncMs = () => syncMs;
    const leaders = [world.leader()];
    while (leaders.length < 7) {
      const leader = world.leader();
      candidates[leader]?.crash();
      await world.until("another leader", () => (world.holders()[0] ?? leader) !== leader, 20_000);
      candidates[leader] = new Candidate(world, leader);
      await world.run(200, STEP_MS);
      leaders.push(world.leader());
    }
    expect(leaders.toSorted((a, b) => a - b)).toEqual(world.ordinals());
  });

  it("differs from one that has resigned, which keeps its priority", async () => {
    expect(await leadersAfter((candidate) => candidate.stop(), [9, 5, 0])).toEqual([1, 0, 1, 0, 1]);
  });
});

it("a crash is a failure even if a stretched deadline outlasts the activity of the application", async () => {
  const timing = { leaseDurationMs: 2_000, clockDrift: 0.1, heartbeatIntervalMs: 400, maxLeaseStretch: 4 };
  const world = await NodeWorld.formed(3, { ...OPTIONS, timing });
  const leader = world.leader();
  const candidates = world.ordinals().map((pod) => new Candidate(world, pod));
  await world.run(6_000, STEP_MS);
  world.pause(leader);
  await world.run(1_200);
  world.resume(leader);
  await world.run(1_000, STEP_MS);
  const candidate = present(candidates[leader], "the leader has an application");
  const { token, remainingMs } = candidate.api.leader("worker", { acceptsStretch: true, isContinuous: false });
  expect(remainingMs).toBeGreaterThan(2 * timing.leaseDurationMs);
  candidate.crash();
  await world.until("another leader", () => (world.holders()[0] ?? leader) !== leader);
  expect(world.node(world.leader()).replica?.tenures.cause).toBe("failure");
  expect(world.node(leader).pod.failure?.token).toBe(token);
});

it("a leader that dies is recorded as a failover", async () => {
  const scene = await Scene.of(3, []);
  await scene.world.kill(0);
  await scene.untilSucceeded();
  expect([scene.causeSeenBy(scene.target), scene.causeSeenBy(scene.other)]).toEqual(["failover", "failover"]);
});

it("an idle leader yields to a waiting client again as soon as a lease duration has passed", async () => {
  const world = await NodeWorld.formed(3, OPTIONS);
  await world.run(21_000, STEP_MS);
  const [idle, worker] = [world.leader(), world.follower()];
  for (const _ of [1, 2]) {
    const candidate = new Candidate(world, worker);
    await world.until("the worker leads", () => world.holders()[0] === worker, 1_000);
    await world.run(2_000, STEP_MS);
    candidate.stop();
    await world.run(2_500, STEP_MS);
    await world.moveTo(idle);
  }
  expect(world.holders()).toEqual([idle]);
});

it("a library's resignation before its deadline does not undo a pair's recovery from a dead follower", async () => {
  const world = await NodeWorld.formed(2, OPTIONS);
  const [leader, follower] = [world.leader(), world.follower()];
  const applications = startLibraryLeaders(world);
  await world.run(6_000);
  const start = world.events.length;
  world.setApiTiming(leader, { requestMs: 350, responseMs: 350, timeoutMs: 20_000 });
  await world.kill(follower, "lost");
  await world.run(3_000);
  expect(applications[leader]?.tokens).toHaveLength(2);
  expect(world.events.slice(start).filter(({ event }) => event.kind === "roleChanged")).toEqual([]);
});

it("takeovers back off in a pair, although each failover starts a new group", async () => {
  const world = await NodeWorld.formed(2, { ...OPTIONS, priorityTakeoverDelayMs: 5_000 });
  const [leader, preferred] = [world.leader(), world.follower()];
  const candidates = world.ordinals().map((pod) => new Candidate(world, pod));
  await world.run(2_000, STEP_MS);
  candidates[preferred]?.api.setPriority(1);
  const delays: number[] = [];
  for (let failures = 0; failures < 3; failures += 1) {
    const sinceMs = world.clock.nowMs;
    await world.until("the takeover", () => world.holders()[0] === preferred);
    delays.push(Math.round((world.clock.nowMs - sinceMs) / 5_000));
    await world.run(3_000, STEP_MS);
    world.pause(preferred);
    await world.until("the failover", () => world.holders().includes(leader));
    world.resume(preferred);
    await world.until("the pod has joined again", () => world.members().length === 2);
  }
  expect(delays).toEqual([1, 2, 4]);
});

it("a pod of a new revision that is already a voter precedes a newer learner, whatever the pods' names", async () => {
  const world = await NodeWorld.formed(2, { ...OPTIONS, podRevision: "old" });
  for (const pod of [2, 3]) {
    await world.add(pod, { ...OPTIONS, podRevision: "new" });
    await world.run(3_000, STEP_MS);
  }
  const start = world.events.length;
  await world.stop(world.leader());
  expect(holdersSince(world, start)).toEqual(["app-2"]);
});

it("an idle leader is succeeded by a preferred learner although a voter is active too", async () => {
  const world = await NodeWorld.formed(7, { ...OPTIONS, applicationTimeoutMs: 4_000 });
  const polling = new Map(world.ordinals().map((pod) => [pod, new NodeApplication(world.node(pod))]));
  const poll = (): void => {
    for (const api of polling.values()) api.leader();
    world.after(500, poll);
  };
  poll();
  await world.run(8_000, STEP_MS);
  const { name } = present(world.configuration().learners[0], "the group has a learner");
  polling.get(Number(name.slice("app-".length)))?.setPriority(1);
  const start = world.events.length;
  polling.delete(world.leader());
  await world.run(6_000, STEP_MS);
  expect(holdersSince(world, start)).toEqual([name]);
});

it("two voters of three keep their group if the leader dies under a stretched lease", async () => {
  const world = await NodeWorld.formed(3, OPTIONS);
  await world.run(6_000, STEP_MS);
  const [leader, survivor] = [world.leader(), world.follower()];
  const { groupId } = world.node(survivor);
  for (const stallMs of [600, 1_450]) {
    world.pause(leader);
    await world.run(stallMs);
    world.resume(leader);
    await world.run(3_000, STEP_MS);
  }
  world.syncMs = () => 1_200;
  await world.kill(leader, "lost");
  await world.run(25_000, STEP_MS);
  expect([world.node(survivor).groupId, world.holders().length]).toEqual([groupId, 1]);
});
