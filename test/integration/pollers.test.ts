/**
 * An application that only polls `/leader` gets to work at any interval, with the sidecar's default settings
 * (src/node/application-activity.ts).
 */
import { describe, expect, it } from "vitest";
import { logLineFor } from "../../src/adapters/ops/log-lines.ts";
import { assert } from "../../src/base/assert.ts";
import { ABORTED_POLL_GRACE_MS, HTTP_KEEP_ALIVE_TIMEOUT_MS } from "../../src/base/limits.ts";
import { readSettings } from "../../src/config/read-settings.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { nameOf, NodeWorld, type PodOptions } from "../simulation/engine/node-world.ts";
import { holdersSince } from "./support/candidates.ts";
import { LibraryLeader } from "./support/library-leader.ts";

function defaultOptions(env = {}): Required<Pick<PodOptions, "timing">> & PodOptions {
  const result = readSettings(
    { TENURE_TLS_DIR: "/tls", TENURE_DATA_DIR: "/data", TENURE_GROUP_LEASE: "file:/group", ...env },
    "app-0",
  );
  assert(result.kind === "settings", JSON.stringify(result));
  const { leaseDurationMs, clockDrift, heartbeatIntervalMs, maxLeaseStretch } = result.settings;
  const { applicationTimeoutMs, renewalTimeoutMs, drainTimeoutMs, keepsSilentElectors } = result.settings;
  const timing = { leaseDurationMs, clockDrift, heartbeatIntervalMs, maxLeaseStretch };
  return { timing, applicationTimeoutMs, renewalTimeoutMs, drainTimeoutMs, keepsSilentElectors };
}

const DEFAULTS = defaultOptions();
const { leaseDurationMs: LEASE_MS, heartbeatIntervalMs: HEARTBEAT_MS } = DEFAULTS.timing;
const { drainTimeoutMs: DRAIN_MS = 0 } = DEFAULTS;

/** Includes both sides of the deadline, the lease, the application timeout and the keep-alive timeout. */
const INTERVALS_MS = [50, 1_000, 1_500, 1_800, 2_100, 6_000, 19_000, 21_000, 70_000, 300_000];
/** The time from a request until curl has exited. */
const REQUEST_MS = 2;

interface Caller {
  readonly clientId: (poll: number) => string | null;
  /** How long a connection stays open after a request. */
  readonly openMs: number;
}

/** The sidecar does not track the connections of anonymous callers, so one row covers both kinds. */
const CALLERS = {
  "no client ID": { clientId: () => null, openMs: REQUEST_MS },
  "a client ID and a connection for each poll": { clientId: () => "worker", openMs: REQUEST_MS },
  "a client ID and a persistent connection": { clientId: () => "worker", openMs: HTTP_KEEP_ALIVE_TIMEOUT_MS },
} satisfies Record<string, Caller>;
const CURL = CALLERS["a client ID and a connection for each poll"];
const PERSISTENT = CALLERS["a client ID and a persistent connection"];

/** The pollers of a pod share its API. */
const applications = new WeakMap<object, NodeApplication>();

/** `while :; do curl -f /leader && work; sleep INTERVAL; done` */
class Poller {
  /** When it received the status 200. */
  readonly workedAtMs: number[] = [];
  isStopped = false;
  readonly #world: NodeWorld;
  readonly #application: NodeApplication;
  readonly #caller: Caller;
  readonly #intervalMs: number;
  readonly #workMs: number;
  #polls = 0;
  #disconnect: (() => void) | null = null;

  constructor(world: NodeWorld, pod: number, caller: Caller, intervalMs: number, { delayMs = 0, workMs = 0 } = {}) {
    this.#world = world;
    const node = world.node(pod);
    this.#application = applications.get(node) ?? new NodeApplication(node);
    applications.set(node, this.#application);
    this.#caller = caller;
    this.#intervalMs = intervalMs;
    this.#workMs = workMs;
    world.after(delayMs, () => this.#poll());
  }

  #poll(): void {
    if (this.isStopped) return;
    const poll = (this.#polls += 1);
    const client = this.#caller.clientId(poll);
    if (client !== null) this.#disconnect ??= this.#application.trackConnection(client);
    const { isLeader } = this.#application.leader(client);
    if (isLeader) this.workedAtMs.push(this.#world.clock.nowMs);
    this.#world.after(this.#caller.openMs, () => {
      if (poll !== this.#polls) return;
      this.#disconnect?.();
      this.#disconnect = null;
    });
    this.#world.after(REQUEST_MS + (isLeader ? this.#workMs : 0) + this.#intervalMs, () => this.#poll());
  }
}

/** Runs for some rounds, and returns the longest time without work, in rounds, and how many pods have worked. */
async function observe(world: NodeWorld, pollers: readonly Poller[], roundMs: number, rounds: number) {
  const fromMs = world.clock.nowMs;
  await world.run(rounds * roundMs, HEARTBEAT_MS);
  const work = pollers.map(({ workedAtMs }) => workedAtMs.filter((atMs) => atMs >= fromMs));
  const times = [fromMs, ...work.flat().toSorted((a, b) => a - b), world.clock.nowMs];
  const pauseMs = Math.max(...times.map((atMs, index) => atMs - (times[index - 1] ?? atMs)));
  return { pauseRounds: pauseMs / (roundMs + REQUEST_MS), workers: work.filter(({ length }) => length > 0).length };
}

/** At least three rounds, and enough of them for a short interval to outlast the application timeout. */
function roundsFor(intervalMs: number): number {
  return Math.max(3, Math.ceil((12 * LEASE_MS) / intervalMs));
}

/** The rounding error of `pauseRounds`. */
const ONE_ROUND = 1.001;

describe.each(Object.entries(CALLERS))("a poller with %s", (_, caller) => {
  const groups = [
    { pods: 1, phase: "alone" },
    ...[2, 3].flatMap((pods) => ["in phase", "out of phase"].map((phase) => ({ pods, phase }))),
  ];

  it.each(INTERVALS_MS.flatMap((intervalMs) => groups.map((group) => ({ intervalMs, ...group }))))(
    "works in every round of $intervalMs ms, in $pods pods $phase",
    async ({ intervalMs, pods, phase }) => {
      const world = await NodeWorld.formed(pods, DEFAULTS);
      const stepMs = phase === "in phase" ? 0 : intervalMs / pods;
      const pollers = world
        .ordinals()
        .map((pod) => new Poller(world, pod, caller, intervalMs, { delayMs: pod * stepMs }));
      // The first request on a persistent connection counts as demand after one lease, and may move the lock once.
      if (caller === PERSISTENT) await world.run(intervalMs + LEASE_MS, HEARTBEAT_MS);
      const { pauseRounds, workers } = await observe(world, pollers, intervalMs, roundsFor(intervalMs));
      expect(pauseRounds).toBeLessThan(ONE_ROUND);
      expect(workers, "leadership stays in one pod").toBe(1);
    },
  );

  it.each([0, 20, 400, 1_900])("runs a timer's first ticks although the leader's is %i ms late", async (lateMs) => {
    const world = await NodeWorld.formed(3, DEFAULTS);
    const leader = world.leader();
    const pollers = world
      .ordinals()
      .map((pod) => new Poller(world, pod, caller, 60_000, { delayMs: pod === leader ? lateMs : 0 }));
    const runs = (): number => pollers.flatMap(({ workedAtMs }) => workedAtMs).length;
    await world.run(30_000, HEARTBEAT_MS);
    expect(runs()).toBe(1);
    await world.run(60_000, HEARTBEAT_MS);
    expect(runs()).toBe(2);
  });

  it.each([1_000, 1_500, 6_000, 30_000])(
    "takes over from an application that has stopped, at an interval of %i ms",
    async (intervalMs) => {
      const world = await NodeWorld.formed(3, DEFAULTS);
      const pollers = world
        .ordinals()
        .map((pod) => new Poller(world, pod, caller, intervalMs, { delayMs: (pod * intervalMs) / 3 }));
      await world.run(2 * intervalMs + LEASE_MS, HEARTBEAT_MS);
      for (const [pod, poller] of pollers.entries()) poller.isStopped = pod === world.leader();
      await world.run(3 * intervalMs + 11 * LEASE_MS, HEARTBEAT_MS);
      const { pauseRounds, workers } = await observe(world, pollers, intervalMs, 3);
      expect(pauseRounds).toBeLessThan(ONE_ROUND);
      expect(workers).toBe(1);
    },
  );
});

/** The tenures that TenureFlapping counts. */
function countedTenures({ events }: NodeWorld): number {
  return events.filter(({ event }) => event.kind === "holding" && event.isForNextPoll !== true).length;
}

function overviewOf(world: NodeWorld, pod: number): NodeOverview {
  const node = world.node(pod);
  return new NodeOverview(node, applications.get(node) ?? new NodeApplication(node));
}

describe.each([
  ...Object.entries(CALLERS),
  ["a new client ID for each poll", { ...CURL, clientId: (poll: number) => `worker-${poll}` }] as const,
])("a slow poller with %s", (_, caller) => {
  it.each([8_000, 25_000, 70_000])("causes no alert and no trouble while it polls every %i ms", async (intervalMs) => {
    const world = await NodeWorld.formed(2, DEFAULTS);
    const pods = world.ordinals();
    const pollers = pods.map((pod) => new Poller(world, pod, caller, intervalMs, { delayMs: pod * 3_000 }));
    const troubles = (): readonly unknown[] => pods.map((pod) => overviewOf(world, pod).cluster().trouble);
    await world.run(2 * intervalMs + 5_000, HEARTBEAT_MS);
    const before = countedTenures(world);
    for (let step = 0; step < 30; step += 1) {
      await world.run(intervalMs / 10, HEARTBEAT_MS);
      expect(troubles()).toEqual([null, null]);
      // TenureLeaderIdle needs a follower that wants leadership for two minutes.
      if (intervalMs > 20_000) expect(overviewOf(world, world.follower()).sample().wantsLeadership).toBe(false);
    }
    expect(countedTenures(world)).toBe(before);
    expect(world.events.filter(({ event }) => event.kind === "lapsed")).toEqual([]);
    for (const poller of pollers) poller.isStopped = true;
    await world.run(Math.max(2 * intervalMs, 20_000) + LEASE_MS, HEARTBEAT_MS);
    expect(troubles()).toEqual(pods.map((): unknown => expect.stringContaining("Is it running?")));
  });
});

it("TenureFlapping does not count the tokens of a poller that narrowly misses its deadline", async () => {
  const world = await NodeWorld.formed(1, DEFAULTS);
  void new Poller(world, 0, CURL, 1_800);
  await world.run(30_000, HEARTBEAT_MS);
  expect(holdersSince(world, 0).length).toBeGreaterThan(10);
  expect(countedTenures(world)).toBeLessThanOrEqual(2);
});

it("an application that keeps crashing in its only pod counts as flapping, and is reported as silent", async () => {
  const world = await NodeWorld.formed(1, DEFAULTS);
  for (let crashes = 1; crashes <= 4; crashes += 1) {
    const poller = new Poller(world, 0, { ...CURL, clientId: () => `worker-${crashes}` }, 200);
    await world.run(LEASE_MS);
    poller.isStopped = true;
    await world.run(25_000, HEARTBEAT_MS);
    expect(countedTenures(world)).toBe(1 + crashes);
    const hint = crashes < 3 ? "Is it running?" : `disconnected without resigning ${crashes} times`;
    expect(overviewOf(world, 0).cluster().trouble).toContain(hint);
  }
});

describe("a job of two minutes between the polls of an application without a client ID", () => {
  async function start(applicationTimeoutMs: number) {
    const world = await NodeWorld.formed(2, { ...DEFAULTS, applicationTimeoutMs });
    const pollers = [world.leader(), world.follower()].map(
      (pod, nth) => new Poller(world, pod, CALLERS["no client ID"], 25_000, { delayMs: nth * 8_000, workMs: 120_000 }),
    );
    await world.run(115_000, HEARTBEAT_MS);
    const warnings = world.events.flatMap(({ event }) =>
      event.kind === "clientTimedOut" ? [logLineFor(event, undefined).text] : [],
    );
    return { runs: pollers.flatMap(({ workedAtMs }) => workedAtMs).length, warnings };
  }

  it("runs twice, with a warning that names the remedy", async () => {
    const warning: unknown = expect.stringMatching(
      /can run twice.*TENURE_APPLICATION_TIMEOUT.*applicationTimeout\) to more than/u,
    );
    expect(await start(20_000)).toEqual({ runs: 2, warnings: [warning] });
  });

  it.each([0, 150_000])("runs once with an application timeout of %i ms", async (timeoutMs) => {
    expect(await start(timeoutMs)).toEqual({ runs: 1, warnings: [] });
  });
});

describe.each([
  { kind: "a client with an ID", caller: PERSISTENT, intervalMs: 250 },
  { kind: "an anonymous poller", caller: CALLERS["no client ID"], intervalMs: 250 },
  { kind: "an anonymous poller", caller: CALLERS["no client ID"], intervalMs: 9_000 },
])("a default rollout of $kind with an interval of $intervalMs ms", ({ caller, intervalMs }) => {
  const MIN_READY_MS = 10_000;

  /** Rolls three pods in steps of "-pod" and "+pod", and returns the number of changes of leader. */
  async function changesOf(leader: number, steps: string): Promise<number> {
    const world = await NodeWorld.formed(3, DEFAULTS);
    if (world.leader() !== leader) await world.moveTo(leader);
    const pollers = new Map(world.ordinals().map((pod) => [pod, new Poller(world, pod, caller, intervalMs)]));
    await world.run(30_000, HEARTBEAT_MS);
    const start = world.events.length;
    for (const step of steps.split(" ")) {
      const pod = Math.abs(Number(step));
      const poller = pollers.get(pod);
      if (step.startsWith("-") && poller !== undefined) {
        poller.isStopped = true;
        await world.stop(pod);
        await world.kill(pod, "lost");
        continue;
      }
      await (poller === undefined ? world.add(pod, DEFAULTS) : world.start(pod));
      await world.until("the new pod has joined", () => world.core(pod)?.isMember === true);
      pollers.set(pod, new Poller(world, pod, caller, intervalMs));
      await world.run(MIN_READY_MS, HEARTBEAT_MS);
    }
    return holdersSince(world, start).length;
  }

  it("changes the leader of a StatefulSet once, or twice if its last pod leads", async () => {
    const changes = [];
    for (const leader of [0, 1, 2]) changes.push(await changesOf(leader, "-2 +2 -1 +1 -0 +0"));
    expect(changes).toEqual([1, 1, 2]);
  });

  it("changes the leader of a Deployment once", async () => {
    const changes = [];
    for (const leader of [0, 1, 2]) changes.push(await changesOf(leader, "+3 -2 +4 -1 +5 -0"));
    expect(changes).toEqual([1, 1, 1]);
  });
});

it("leadership stays in one pod if slow pollers without a client ID send two requests in each round", async () => {
  const world = await NodeWorld.formed(3, DEFAULTS);
  const startAll = (offsetMs: number): readonly Poller[] =>
    world
      .ordinals()
      .map((pod) => new Poller(world, pod, CALLERS["no client ID"], 90_000, { delayMs: pod * 30_000 + offsetMs }));
  const pollers = startAll(0);
  startAll(1_000);
  await world.run(180_000, HEARTBEAT_MS);
  const { pauseRounds, workers } = await observe(world, pollers, 90_000, 2);
  expect(pauseRounds).toBeLessThan(ONE_ROUND);
  expect(workers).toBe(1);
});

it("two requests in a preferred pod do not take leadership from an anonymous poller", async () => {
  const options = { ...DEFAULTS, priorityTakeoverDelayMs: 5_000 };
  const world = await NodeWorld.formed(2, options);
  void new Poller(world, world.leader(), CALLERS["no client ID"], 250);
  await world.add(2, { ...options, priority: 10 });
  await world.run(30_000, HEARTBEAT_MS);
  const start = world.events.length;
  const curl = new Poller(world, 2, CALLERS["no client ID"], 1_000);
  await world.run(1_500);
  curl.isStopped = true;
  await world.run(25_000, HEARTBEAT_MS);
  expect(holdersSince(world, start)).toEqual([]);
});

/** Runs a poller with a client ID in a follower for ten rounds, while every pod has a health check of `/leader`. */
async function besideHealthChecks(intervalMs: number): Promise<{ world: NodeWorld; poller: Poller }> {
  const world = await NodeWorld.formed(3, DEFAULTS);
  for (const pod of world.ordinals()) void new Poller(world, pod, CALLERS["no client ID"], 10_000);
  await world.run(25_000, HEARTBEAT_MS);
  const poller = new Poller(world, world.follower(), CURL, intervalMs);
  await world.run(10 * intervalMs, HEARTBEAT_MS);
  return { world, poller };
}

describe.each([1_250, 1_800])("a poller with a client ID that misses its deadline in rounds of %i ms", (intervalMs) => {
  it("takes over from a health check, after one drain", async () => {
    const { world, poller } = await besideHealthChecks(intervalMs);
    await world.run(DRAIN_MS, HEARTBEAT_MS);
    expect(poller.workedAtMs.length).toBeGreaterThanOrEqual(7);
    expect(world.events.filter(({ event }) => event.kind === "occasionalPolling")).toEqual([]);
  });

  it("leaves the pod if it resigns after a failure", async () => {
    const world = await NodeWorld.formed(2, DEFAULTS);
    const [leader, follower] = [world.leader(), world.follower()];
    const pollers = [leader, follower].map((pod) => new Poller(world, pod, CURL, intervalMs));
    await world.until("the poller has worked three times", () => pollers[0]?.workedAtMs.length === 3);
    void applications.get(world.node(leader))?.resign(null, null, false, true);
    await world.until("the other pod leads", () => world.holders()[0] === follower, 2 * HEARTBEAT_MS);
    expect(world.holders()).toEqual([follower]);
  });

  it("takes over with a higher priority", async () => {
    const options = { ...DEFAULTS, priorityTakeoverDelayMs: 5_000 };
    const world = await NodeWorld.formed(2, options);
    await world.add(2, { ...options, priority: 10 });
    const pollers = [0, 1, 2].map((pod) => new Poller(world, pod, CURL, intervalMs, { delayMs: pod * 300 }));
    await world.run(20_000, HEARTBEAT_MS);
    expect((await observe(world, pollers.slice(2), intervalMs, 10)).pauseRounds).toBeLessThan(ONE_ROUND);
  });
});

describe.each([2_000, 5_000, 9_500])("%i ms after a poll that the leader's application remembers for 10 s", (agoMs) => {
  const INTERVAL_MS = 10_000;

  async function start(ignoresDeadline: boolean) {
    const world = await NodeWorld.formed(2, DEFAULTS);
    const [leader, follower] = [world.leader(), world.follower()];
    const application = new NodeApplication(world.node(leader));
    const terms = { acceptsStretch: false, isContinuous: false, ignoresDeadline };
    let isWorking = false;
    const poll = (): void => {
      isWorking = application.leader(null, terms).isLeader;
      world.after(INTERVAL_MS, poll);
    };
    poll();
    void new Poller(world, follower, CALLERS["no client ID"], 1_000);
    await world.run(INTERVAL_MS + agoMs, HEARTBEAT_MS);
    expect(isWorking).toBe(true);
    const hasMoved = (): boolean => world.holders()[0] === follower;
    return { world, follower, application, hasMoved, isWorking: () => isWorking };
  }

  it.each(["/", "/leader"])("a client with an ID takes over once a caller of %s has stopped", async (path) => {
    const { world, follower, hasMoved, isWorking } = await start(path === "/");
    void new LibraryLeader(world, follower);
    await world.until("the client's pod leads", hasMoved, DRAIN_MS + LEASE_MS);
    expect(isWorking()).toBe(false);
  });

  it("a transfer waits until a caller of / has stopped", async () => {
    const { world, application, hasMoved, isWorking } = await start(true);
    void application.transfer(null);
    await world.until("the other pod leads", hasMoved, DRAIN_MS + LEASE_MS);
    expect(isWorking()).toBe(false);
  });

  it("a transfer does not wait for a caller of /leader, which knows that its deadline has passed", async () => {
    const { world, application, hasMoved } = await start(false);
    void application.transfer(null);
    await world.run(HEARTBEAT_MS);
    expect(hasMoved()).toBe(true);
  });
});

describe("under a drain timeout of two minutes, a client with an ID takes over", () => {
  it.each([
    { caller: "a health check of /leader", ignoresDeadline: false, intervalMs: 10_000, waitMs: 10_000 },
    { caller: "a fast poller of /leader", ignoresDeadline: false, intervalMs: 500, waitMs: 120_000 },
    { caller: "a poller of /", ignoresDeadline: true, intervalMs: 10_000, waitMs: 120_000 },
  ])("from $caller after $waitMs ms", async ({ ignoresDeadline, intervalMs, waitMs }) => {
    const world = await NodeWorld.formed(2, { ...DEFAULTS, drainTimeoutMs: 120_000 });
    const follower = world.follower();
    const application = new NodeApplication(world.node(world.leader()));
    const poll = (): void => {
      application.leader(null, { acceptsStretch: false, isContinuous: false, ignoresDeadline });
      world.after(intervalMs, poll);
    };
    poll();
    await world.run(25_000, HEARTBEAT_MS);

    void new LibraryLeader(world, follower);
    await world.run(waitMs - LEASE_MS, HEARTBEAT_MS);
    expect(world.holders()).not.toContain(follower);
    await world.run(2 * LEASE_MS, HEARTBEAT_MS);
    expect(world.holders()).toEqual([follower]);
  });
});

describe("beside a health check of /leader, and under a drain timeout of one minute", () => {
  it.each([
    { agoMs: 45_000, waitMs: 60_000 },
    { agoMs: 65_000, waitMs: 0 },
  ])("a transfer takes $waitMs ms if the last GET / was $agoMs ms ago", async ({ agoMs, waitMs }) => {
    const world = await NodeWorld.formed(2, { ...DEFAULTS, drainTimeoutMs: 60_000 });
    const [leader, follower] = [world.leader(), world.follower()];
    const application = new NodeApplication(world.node(leader));
    application.leader(null, { acceptsStretch: false, isContinuous: false, ignoresDeadline: true });
    void new Poller(world, leader, CALLERS["no client ID"], 10_000);
    void new Poller(world, follower, CALLERS["no client ID"], 10_000);
    await world.run(agoMs, HEARTBEAT_MS);

    void application.transfer(null);
    await world.run(Math.max(0, waitMs - LEASE_MS), HEARTBEAT_MS);
    expect(world.holders()).not.toContain(follower);
    await world.run(2 * LEASE_MS, HEARTBEAT_MS);
    expect(world.holders()).toEqual([follower]);
  });
});

describe("a leader whose application falls silent while another pod polls GET /", () => {
  const ELECTOR = { acceptsStretch: false, isContinuous: false, ignoresDeadline: true };

  async function start(env = {}) {
    const world = await NodeWorld.formed(2, defaultOptions(env));
    const [leader, follower] = [world.leader(), world.follower()];
    const waiting = new NodeApplication(world.node(follower));
    const poll = (): void => {
      waiting.leader(null, ELECTOR);
      world.after(1_000, poll);
    };
    poll();
    const hasMovedAfter = async (ms: number): Promise<boolean> => {
      await world.run(ms, HEARTBEAT_MS);
      return world.holders().includes(follower);
    };
    return { world, application: new NodeApplication(world.node(leader)), hasMovedAfter };
  }

  it("keeps leadership through long jobs once GET / has named it, and logs that once", async () => {
    const { world, application, hasMovedAfter } = await start();
    for (let job = 0; job < 2; job += 1) {
      expect(application.leader(null, ELECTOR).isLeader).toBe(true);
      expect(await hasMovedAfter(300_000)).toBe(false);
    }
    expect(world.events.filter(({ event }) => event.kind === "leaderSilent")).toHaveLength(1);
  });

  it("does not claim in its status that no other pod is waiting", async () => {
    const { world, application, hasMovedAfter } = await start();
    application.leader(null, ELECTOR);
    expect(await hasMovedAfter(60_000)).toBe(false);

    const { trouble } = new NodeOverview(world.node(world.leader()), application).cluster();
    expect(trouble).toMatch(/has not requested the lock for \d+ s\. Is it running\?$/u);
  });

  it("yields if the user has set the application timeout", async () => {
    const { application, hasMovedAfter } = await start({ TENURE_APPLICATION_TIMEOUT: "20s" });
    application.leader(null, ELECTOR);
    expect(await hasMovedAfter(25_000)).toBe(true);
  });

  it("yields if its application has never polled", async () => {
    expect(await (await start()).hasMovedAfter(25_000)).toBe(true);
  });

  it("yields if it polled /leader, although an operator once sent GET /", async () => {
    const { application, hasMovedAfter } = await start();
    application.leader(null, ELECTOR);
    for (let second = 0; second < 25; second += 1) {
      application.leader();
      expect(await hasMovedAfter(1_000)).toBe(false);
    }
    expect(await hasMovedAfter(25_000)).toBe(true);
  });
});

describe("an occasional poller with a client ID", () => {
  const INTERVAL_MS = 6_000;

  it("keeps leadership although its work makes its rounds longer than those of the other pods", async () => {
    const world = await NodeWorld.formed(3, DEFAULTS);
    const pollers = world
      .ordinals()
      .map((pod) => new Poller(world, pod, CURL, INTERVAL_MS, { delayMs: pod * 2_000, workMs: 1_000 }));
    const { pauseRounds, workers } = await observe(world, pollers, INTERVAL_MS + 1_000, 15);
    expect(pauseRounds).toBeLessThan(ONE_ROUND);
    expect(workers).toBe(1);
  });

  it.each([
    { ids: "one ID", caller: CURL },
    { ids: "a new ID for each poll", caller: { ...CURL, clientId: (poll: number) => `worker-${poll}` } },
  ])("works from its third poll if the leader has no application, with $ids", async ({ caller }) => {
    const world = await NodeWorld.formed(3, DEFAULTS);
    const poller = new Poller(world, world.follower(), caller, INTERVAL_MS, { delayMs: HEARTBEAT_MS });
    await world.run(4.5 * INTERVAL_MS);
    expect(poller.workedAtMs).toHaveLength(3);
  });

  it("keeps leadership in one pod if every pod sends two requests in each round", async () => {
    const world = await NodeWorld.formed(3, DEFAULTS);
    const pollers = world.ordinals().map((pod) => new Poller(world, pod, CURL, INTERVAL_MS, { delayMs: pod * 2_000 }));
    for (const pod of world.ordinals()) void new Poller(world, pod, CURL, INTERVAL_MS, { delayMs: pod * 2_000 + 50 });
    await world.run(2 * INTERVAL_MS);
    const { pauseRounds, workers } = await observe(world, pollers, INTERVAL_MS, 4);
    expect(pauseRounds).toBeLessThan(ONE_ROUND);
    expect(workers).toBe(1);
  });

  it("logs once why it waits while a health check polls in the leader's pod", async () => {
    const { world, poller } = await besideHealthChecks(INTERVAL_MS);
    const reports = world.events.filter(({ event }) => event.kind === "occasionalPolling");
    expect([poller.workedAtMs, reports.map(({ name }) => name)]).toEqual([[], [nameOf(world.follower())]]);
  });

  it("takes over after one anonymous request to the leader, without an application timeout", async () => {
    const world = await NodeWorld.formed(3, { ...DEFAULTS, applicationTimeoutMs: 0 });
    new NodeApplication(world.node(world.leader())).leader();
    const poller = new Poller(world, world.follower(), CURL, INTERVAL_MS, { delayMs: HEARTBEAT_MS });
    await world.run(4.5 * INTERVAL_MS, HEARTBEAT_MS);
    expect(poller.workedAtMs).toHaveLength(3);
  });

  it("yields to a client library for good", async () => {
    const world = await NodeWorld.formed(3, DEFAULTS);
    const pod = world.follower();
    const pollers = world
      .ordinals()
      .filter((other) => other !== pod)
      .map((other) => new Poller(world, other, CURL, INTERVAL_MS));
    await world.run(2.5 * INTERVAL_MS);
    const library = new LibraryLeader(world, pod);
    await world.until("the library leads", () => library.isWorking, 2 * HEARTBEAT_MS);
    expect((await observe(world, pollers, INTERVAL_MS, 4)).workers).toBe(0);
    expect(library.tokens).toHaveLength(1);
  });
});

describe("a new client in a group whose leader has no application", () => {
  it.each([
    { kind: "curl", caller: CURL, intervalMs: 100, poll: 3 },
    { kind: "an open connection", caller: PERSISTENT, intervalMs: 100, poll: 3 },
    { kind: "an open connection", caller: PERSISTENT, intervalMs: 1_000, poll: 3 },
    { kind: "an open connection", caller: PERSISTENT, intervalMs: 3_000, poll: 2 },
    { kind: "an open connection", caller: PERSISTENT, intervalMs: 60_000, poll: 2 },
  ])("works from poll $poll with $kind and an interval of $intervalMs ms", async ({ caller, intervalMs, poll }) => {
    const world = await NodeWorld.formed(3, DEFAULTS);
    const poller = new Poller(world, world.follower(), caller, intervalMs);
    await world.run(Math.max((poll - 1) * (intervalMs + REQUEST_MS) + 1, 2 * HEARTBEAT_MS));
    expect(poller.workedAtMs).not.toEqual([]);
  });
});

it("a leader whose new application polls is not reported as idle, whatever the application timeout", async () => {
  const world = await NodeWorld.formed(2, { ...DEFAULTS, applicationTimeoutMs: 3_600_000 });
  const poller = new Poller(world, world.leader(), CALLERS["no client ID"], 500);
  await world.run(5_000, HEARTBEAT_MS);
  expect(poller.workedAtMs).not.toEqual([]);
  expect(overviewOf(world, world.leader()).sample().wantsLeadership).toBe(true);
});

describe("a follower's client whose long poll has ended", () => {
  async function start() {
    const world = await NodeWorld.formed(3, DEFAULTS);
    const pod = world.follower();
    void new LibraryLeader(world, world.leader());
    const application = new NodeApplication(world.node(pod));

    /** Sends a long poll on a new connection, which closes when the poll ends. */
    const poll = async (waitMs: number, isAnswered: boolean): Promise<void> => {
      const disconnect = application.trackConnection("worker");
      application.leader("worker");
      const endWait = application.trackWait("worker");
      await world.run(waitMs);
      endWait(isAnswered);
      disconnect();
    };
    const isCandidate = (): boolean => {
      const { replica, options } = world.node(world.leader());
      const peers = replica?.core.view(options.clock.now()).peers ?? [];
      return peers.some(({ member, wantsLock }) => member.name === nameOf(pod) && wantsLock);
    };
    return { world, application, poll, isCandidate };
  }

  it.each([0, 0.25, 0.5, 0.75])("stops counting soon after an abort, %f into a heartbeat", async (phase) => {
    const { world, poll, isCandidate } = await start();
    await poll(LEASE_MS + phase * HEARTBEAT_MS, false);
    await world.run(ABORTED_POLL_GRACE_MS - 10);
    expect(isCandidate()).toBe(true);
    await world.run(30);
    expect(isCandidate()).toBe(false);
  });

  it("keeps counting after an abort while it has another connection", async () => {
    const { world, application, poll, isCandidate } = await start();
    application.trackConnection("worker");
    await poll(LEASE_MS, false);
    await world.run(2 * LEASE_MS);
    expect(isCandidate()).toBe(true);
  });

  it("counts without interruption once it has returned from an abort, as in a curl loop with --max-time", async () => {
    const { world, poll, isCandidate } = await start();
    const samples: boolean[] = [];
    for (let round = 0; round < 4; round += 1) {
      await poll(LEASE_MS, false);
      await world.run(LEASE_MS / 2);
      samples.push(isCandidate());
    }
    expect(samples).toEqual([false, true, true, true]);
  });

  it("counts for one lease after a response, as in a shell loop that sleeps, despite an earlier abort", async () => {
    const { world, poll, isCandidate } = await start();
    await poll(LEASE_MS, false);
    await poll(LEASE_MS, true);
    await world.run(LEASE_MS - 10);
    expect(isCandidate()).toBe(true);
    await world.run(2 * HEARTBEAT_MS);
    expect(isCandidate()).toBe(false);
  });
});
