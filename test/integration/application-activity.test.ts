/**
 * A pod with an idle application yields the lock to one with an active application
 * (src/node/default-lock/handover-triggers.ts).
 */
import { describe, expect, it } from "vitest";
import { monotonicMs } from "../../src/base/types.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { ApplicationActivity } from "../../src/node/application-activity.ts";
import { nameOf, NodeWorld } from "../simulation/engine/node-world.ts";
import { D, TIMING } from "../support/timing.ts";

const TIMEOUT_MS = 100;

function createActivity(timeoutMs = TIMEOUT_MS) {
  const clock = { nowMs: 5_000, monotonic: () => monotonicMs(clock.nowMs) };
  const activity = new ApplicationActivity(clock, timeoutMs, TIMING);
  const state = (): string => {
    const now = clock.monotonic();
    return activity.hasTimedOut(now) ? "timed out" : activity.isActive(now) ? "active" : "neither";
  };
  return { clock, activity, state };
}

describe("ApplicationActivity", () => {
  it("times out without a request for the timeout, counting from the start", () => {
    const { clock, activity, state } = createActivity();
    clock.nowMs += TIMEOUT_MS - 1;
    expect(state()).toBe("neither");
    clock.nowMs += 1;
    expect(state()).toBe("timed out");
    activity.touch();
    expect(state()).toBe("neither");
  });

  it("becomes active after sending requests for a full timeout period without timing out", () => {
    const { clock, activity, state } = createActivity();
    activity.touch();
    clock.nowMs += TIMEOUT_MS - 1;
    activity.touch();
    expect(state()).toBe("neither");
    clock.nowMs += 1;
    expect(state()).toBe("active");
    for (const _ of [1, 2, 3]) {
      clock.nowMs += TIMEOUT_MS;
      activity.touch();
      expect(state(), "occasional requests do not count").toBe("neither");
    }
  });

  it("does not time out while a request is pending", () => {
    const { clock, activity, state } = createActivity();
    const [first, second] = [activity.trackWait(), activity.trackWait()];
    clock.nowMs += 10 * TIMEOUT_MS;
    first();
    expect(state()).toBe("active");
    clock.nowMs += 10 * TIMEOUT_MS;
    second();
    expect(state()).toBe("active");
    clock.nowMs += TIMEOUT_MS;
    expect(state()).toBe("timed out");
  });

  it("neither times out nor becomes active if the timeout is 0", () => {
    const { clock, activity, state } = createActivity(0);
    activity.touch();
    clock.nowMs += 1e9;
    expect(state()).toBe("neither");
  });
});

describe("a holder with an idle application", () => {
  const applicationTimeoutMs = 4 * D;

  /** Polls from the given pods every `everyMs` for `durationMs`. */
  async function poll(world: NodeWorld, ordinals: readonly number[], everyMs: number, durationMs: number) {
    const applications = ordinals.map((ordinal) => new NodeApplication(world.node(ordinal)));
    for (let leftMs = durationMs; leftMs > 0; leftMs -= everyMs) {
      for (const application of applications) application.leader();
      await world.run(everyMs);
    }
  }

  async function start() {
    const world = await NodeWorld.formed(3, { applicationTimeoutMs });
    const holder = world.leader();
    const [first = 0, second = 0] = world.ordinals().filter((ordinal) => ordinal !== holder);
    return { world, holder, first, second };
  }

  it("hands over to a pod with an active application, and stays eligible", async () => {
    const { world, holder, second } = await start();
    await poll(world, [second], D / 4, applicationTimeoutMs + 3 * D);
    expect(world.holders()).toEqual([second]);
    expect(world.node(holder).pod.eligible).toBe(true);
    const drained = world.events.filter(({ event }) => event.kind === "draining");
    expect(drained).toEqual([{ name: nameOf(holder), event: { kind: "draining", cause: "silence", timeoutMs: 0 } }]);
    await world.kill(second);
    await world.until("another pod holds the lock", () => world.holders().length === 1);
  });

  it("keeps the lock while all applications are idle, or while its own has a pending request", async () => {
    const { world, holder, first, second } = await start();
    await world.run(3 * applicationTimeoutMs);
    expect(world.holders()).toEqual([holder]);
    const endWait = new NodeApplication(world.node(holder)).trackWait(null);
    await poll(world, [first, second], D / 4, 2 * applicationTimeoutMs);
    expect(world.holders()).toEqual([holder]);
    endWait();
    await poll(world, [first, second], D / 4, 2 * applicationTimeoutMs);
    expect(world.holders()).not.toEqual([holder]);
  });

  it("keeps the lock if all applications poll only occasionally", async () => {
    const { world, holder, first, second } = await start();
    for (const _ of [1, 2, 3]) {
      await poll(world, [holder], applicationTimeoutMs, 1);
      await poll(world, [first], applicationTimeoutMs, 1);
      await poll(world, [second], applicationTimeoutMs, 1);
    }
    expect(world.holders()).toEqual([holder]);
  });
});
