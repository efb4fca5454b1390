/** An application that keeps failing as the leader stays visible until the group makes headway. */
import { expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";

const PAUSE_MS = 15_000;
const POLL_MS = 100;
const LONGEST_BACKOFF_MS = 300_000;
const LIBRARY = { acceptsStretch: true, isContinuous: false };
const NONE = { error: 0, disconnect: 0 };

/** Leads once, and resigns. */
async function serveTerm(world: NodeWorld, application: NodeApplication, hasFailed: boolean): Promise<void> {
  const client = `worker-${Math.round(world.clock.nowMs)}`;
  const disconnect = application.trackConnection(client);
  while (!application.leader(client).isLeader) await world.run(POLL_MS);

  const { token } = application.leader(client);
  disconnect();
  await Promise.all([application.resign(null, token, false, hasFailed), world.run(POLL_MS)]);
}

it.each([1, 3])("each of %i pods reports repeated failures until they cease", async (size) => {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs: 20_000 });
  const pods = world.ordinals().map((pod) => {
    const application = new NodeApplication(world.node(pod));
    return { application, overview: new NodeOverview(world.node(pod), application) };
  });
  const playRound = async (hasFailed: boolean): Promise<readonly unknown[]> => {
    for (const { application } of pods) await serveTerm(world, application, hasFailed);
    await world.run(PAUSE_MS, POLL_MS);
    return pods.map(({ overview }) => overview.cluster().trouble);
  };
  const healthy = pods.map(() => null);

  expect(await playRound(true)).toEqual(healthy);
  expect(await playRound(true)).toEqual(healthy);
  for (let failures = 3; failures <= 8; failures += 1) {
    expect(await playRound(true)).toEqual(pods.map((): unknown => expect.stringContaining(`failed ${failures} times`)));
  }
  // TenureFlapping counts these tenures.
  const counted = world.events.filter(({ event }) => event.kind === "holding" && event.isForNextPoll !== true);
  expect(counted.length).toBeGreaterThanOrEqual(8 * size);

  expect(await playRound(false)).toEqual(healthy);
  expect(await playRound(true)).toEqual(healthy);
});

async function startGroup(size: number) {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs: 20_000 });
  const applications = world.ordinals().map((pod) => new NodeApplication(world.node(pod)));
  const application = (pod: number): NodeApplication => present(applications[pod], "the pod exists");
  const overview = (pod: number): NodeOverview => new NodeOverview(world.node(pod), application(pod));

  return {
    world,
    application,
    failures: (pod: number) => overview(pod).sample().failures,
    trouble: (pod: number) => overview(pod).cluster().trouble,
    logged: () => world.events.flatMap(({ event }) => (event.kind === "applicationFailed" ? event.cause : [])),
    /** A process with a library leads for this long, and exits. With 0, it sends no request after its grant. */
    async lead(pod: number, durationMs: number, end: "error" | "resign" | "disconnect"): Promise<void> {
      const client = `worker-${Math.round(world.clock.nowMs)}`;
      const disconnect = application(pod).trackConnection(client);
      while (!application(pod).leader(client, LIBRARY).isLeader) await world.run(POLL_MS);
      for (let ledMs = 0; ledMs < durationMs; ledMs += 5 * POLL_MS) {
        await world.run(5 * POLL_MS, POLL_MS);
        application(pod).leader(client, LIBRARY);
      }

      disconnect();
      const { token } = application(pod).status();
      if (end !== "disconnect") void application(pod).resign(null, token, false, end === "error");
      await world.run(3_000, POLL_MS);
    },
  };
}

it.each(["error", "disconnect"] as const)("a streak of the cause %s outlasts the kubelet's backoff", async (cause) => {
  const { world, lead, failures, trouble, logged } = await startGroup(1);

  for (let count = 1; count <= 3; count += 1) {
    await lead(0, 0, cause);
    await world.run(LONGEST_BACKOFF_MS, 1_000);
    expect(failures(0).streak).toEqual({ ...NONE, [cause]: count });
  }
  expect(logged()).toEqual([cause, cause, cause]);
  expect(trouble(0)).toContain(cause === "error" ? "failed 3 times" : "disconnected without resigning 3 times");

  await world.run(LONGEST_BACKOFF_MS, 1_000);
  expect(failures(0)).toEqual({ streak: NONE, totals: { ...NONE, [cause]: 3 } });
});

it("errors between long terms form no streak", async () => {
  const { lead, failures } = await startGroup(1);

  for (let count = 0; count < 3; count += 1) await lead(0, 65_000, "error");

  expect(failures(0)).toEqual({ streak: { ...NONE, error: 1 }, totals: { ...NONE, error: 3 } });
});

it.each([
  ["a long term", 65_000, "disconnect", 0],
  ["a resignation without an error", 1_000, "resign", 0],
  ["a short term", 30_000, "disconnect", 3],
] as const)("%s in another pod (%i ms, %s) leaves a streak of %i", async (_, durationMs, end, left) => {
  const { lead, failures } = await startGroup(3);
  for (let count = 0; count < 3; count += 1) await lead(0, 0, "error");

  await lead(1, durationMs, end);

  expect(failures(0).streak.error).toBe(left);
});

it("a script that never resigns does not hide a stale Service", async () => {
  const { world, application, lead, trouble } = await startGroup(1);
  for (let count = 0; count < 3; count += 1) await lead(0, 1_000, "disconnect");

  expect(trouble(0)).toContain("without resigning");
  expect(new NodeOverview(world.node(0), application(0), () => "stale").cluster().trouble).toBe("stale");
});

it("a disconnect, which may be a success, ends a streak of errors", async () => {
  const { lead, failures } = await startGroup(1);

  for (const end of ["error", "error", "disconnect", "error"] as const) await lead(0, 1_000, end);

  expect(failures(0).streak).toEqual({ error: 1, disconnect: 1 });
});

it.each([1_900, 30_000])("a client that connects for a poll every %i ms has not failed", async (intervalMs) => {
  const { world, application, failures, logged } = await startGroup(1);

  for (let count = 0; count < 10; count += 1) {
    const disconnect = application(0).trackConnection("curl");
    application(0).leader("curl");
    disconnect();
    await world.run(intervalMs, POLL_MS);
  }

  expect(failures(0).totals).toEqual(NONE);
  expect(logged()).toEqual([]);
});

it.each([1, 2])("%i slow pollers that accept stretched deadlines count only with their first poll", async (pollers) => {
  const { world, application, trouble, logged } = await startGroup(1);

  for (let count = 0; count < 10; count += 1) {
    const client = `script-${count % pollers}`;
    const disconnect = application(0).trackConnection(client);
    expect(application(0).leader(client, LIBRARY).isLeader).toBe(true);
    disconnect();
    await world.run(5_000, POLL_MS);
  }

  expect(logged()).toHaveLength(pollers);
  expect(trouble(0)).toBeNull();
});
