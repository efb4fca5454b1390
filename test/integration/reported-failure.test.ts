/** The leader reports a failure while its work may still be running. extended-drain.test.ts covers the drain. */
import { expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { TenureError } from "../../src/base/errors.ts";
import type { FencingToken } from "../../src/base/types.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { NodeOverview } from "../../src/node/services/overview.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";

const POLL_MS = 100;
const TIMEOUT_MS = 50_000;

/** The process "worker" leads. With `hasRivals`, a process in each other pod requests leadership. */
async function start(size: number, hasRivals: boolean) {
  const world = await NodeWorld.formed(size, { applicationTimeoutMs: 20_000, drainTimeoutMs: TIMEOUT_MS });
  const pod = world.leader();
  const application = new NodeApplication(world.node(pod));
  const others = world.ordinals().filter((each) => each !== pod);
  const rivals = hasRivals ? others.map((each) => new NodeApplication(world.node(each))) : [];
  for (const rival of rivals) rival.trackConnection("rival");
  application.trackConnection("worker");

  const run = async (durationMs: number, step: () => unknown = () => undefined): Promise<void> => {
    for (let ranMs = 0; ranMs < durationMs; ranMs += POLL_MS) {
      step();
      for (const rival of rivals) rival.leader("rival");
      await world.run(POLL_MS, POLL_MS / 10);
    }
  };
  await run(1_000, () => application.leader("worker"));

  return {
    application,
    run,
    token: (): FencingToken => present(application.leader("worker").token, "the worker must lead"),
    hasRivalLed: () => rivals.some((rival) => rival.status().isLeader),
    failures: () => new NodeOverview(world.node(pod), application).sample().failures,
    events: (kind: string) => world.events.map(({ event }) => event).filter((event) => event.kind === kind),
    /** The work hangs, but its process keeps extending and polling. */
    hang(token: FencingToken, durationMs: number): Promise<void> {
      return run(durationMs, () => {
        try {
          if (application.leader("worker").reason === "draining") application.extend(token, false);
        } catch (error) {
          if (!(error instanceof TenureError)) throw error;
        }
      });
    },
  };
}

it("counts a failure at once, and only once", async () => {
  const { application, run, token, failures, events, hasRivalLed } = await start(3, true);
  const failed = token();

  application.fail(failed);
  expect(application.leader("worker").reason).toBe("draining");
  expect(failures().totals.error).toBe(1);

  application.fail(failed);
  await Promise.all([application.resign(null, failed, false, true), run(1_000)]);
  expect(() => application.fail(failed)).toThrow(expect.objectContaining({ code: "not_holder" }));
  expect(hasRivalLed()).toBe(true);
  expect(failures().totals).toEqual({ error: 1, disconnect: 0 });
  expect(events("draining")).toEqual([{ kind: "draining", cause: "failure", timeoutMs: TIMEOUT_MS }]);
  expect(events("tenureSeen").at(-1)).toMatchObject({ cause: "failure" });
});

it("moves leadership from hung work for good, although its process keeps polling", async () => {
  const { application, token, hang, hasRivalLed, failures } = await start(3, true);
  const failed = token();

  application.fail(failed);
  await hang(failed, TIMEOUT_MS - 1_000);
  expect(hasRivalLed()).toBe(false);
  await hang(failed, 2_000);
  expect(hasRivalLed()).toBe(true);

  await hang(failed, 60_000);
  expect(hasRivalLed()).toBe(true);
  expect(failures().totals).toEqual({ error: 1, disconnect: 0 });
});

it.each([1, 3])("keeps leadership for the next process if no other of %i pods requests it", async (size) => {
  const { application, run, token, events } = await start(size, false);
  const failed = token();
  const handovers = events("transferStarted").length;

  application.fail(failed);
  await run(1_000);
  expect(application.leader("next").isLeader).toBe(false);
  await Promise.all([application.resign(null, failed, false, true), run(1_000)]);

  expect(application.leader("next").token).toBeGreaterThan(failed);
  expect(events("transferStarted")).toHaveLength(handovers);
});

it("counts no failure during a drain that has another cause", async () => {
  const { application, run, token, failures, events } = await start(3, true);
  const drained = token();
  void application.transfer(null);
  await run(1_000);

  application.fail(drained);
  await Promise.all([application.resign(null, drained, false, true), run(1_000)]);

  expect(failures().totals.error).toBe(0);
  expect(events("tenureSeen").at(-1)).toMatchObject({ cause: "transfer" });
});

it("does not mistake the long drains of hung work for headway", async () => {
  const { application, token, hang, failures } = await start(1, false);

  for (let count = 0; count < 3; count += 1) {
    const failed = token();
    application.fail(failed);
    await hang(failed, TIMEOUT_MS + 1_000);
  }

  expect(failures().streak.error).toBe(3);
});
