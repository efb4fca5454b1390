/** A dead application does not keep the lock beside one that asks (src/node/client-sessions.ts, replica.ts). */
import { describe, expect, it } from "vitest";
import { monotonicMs } from "../../src/base/types.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { ApplicationActivity } from "../../src/node/client-sessions.ts";
import { nameOf, NodeWorld } from "../simulation/node-world.ts";
import { D } from "../support/timing.ts";

const TIMEOUT_MS = 100;

function activity(timeoutMs = TIMEOUT_MS) {
  const clock = { nowMs: 5_000, monotonic: () => monotonicMs(clock.nowMs) };
  const watched = new ApplicationActivity(clock, timeoutMs, D);
  const look = (): string => {
    const now = clock.monotonic();
    return watched.isSilent(now) ? "silent" : watched.isActive(now) ? "active" : "neither";
  };
  return { clock, watched, look };
}

describe("an application", () => {
  it("is silent when nobody has asked for as long as the timeout, also since the start", () => {
    const { clock, watched, look } = activity();
    clock.nowMs += TIMEOUT_MS - 1;
    expect(look()).toBe("neither");
    clock.nowMs += 1;
    expect(look()).toBe("silent");
    watched.asked();
    expect(look()).toBe("neither");
  });

  it("is active once it has asked for as long, without a pause of that length", () => {
    const { clock, watched, look } = activity();
    watched.asked();
    clock.nowMs += TIMEOUT_MS - 1;
    watched.asked();
    expect(look()).toBe("neither");
    clock.nowMs += 1;
    expect(look()).toBe("active");
    for (const _ of [1, 2, 3]) {
      clock.nowMs += TIMEOUT_MS;
      watched.asked();
      expect(look(), "asks now and then").toBe("neither");
    }
  });

  it("that waits is not silent, however long", () => {
    const { clock, watched, look } = activity();
    const [first, second] = [watched.waits(), watched.waits()];
    clock.nowMs += 10 * TIMEOUT_MS;
    first();
    expect(look()).toBe("active");
    clock.nowMs += 10 * TIMEOUT_MS;
    second();
    expect(look()).toBe("active");
    clock.nowMs += TIMEOUT_MS;
    expect(look()).toBe("silent");
  });

  it("is neither where the timeout is 0", () => {
    const { clock, watched, look } = activity(0);
    watched.asked();
    clock.nowMs += 1e9;
    expect(look()).toBe("neither");
  });
});

describe("a holder whose application does not ask", () => {
  const applicationTimeoutMs = 4 * D;

  /** Each of these asks at every so many ms, for so long. */
  async function ask(world: NodeWorld, ordinals: readonly number[], everyMs: number, durationMs: number) {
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

  it("hands over to one whose application asks, and stays in the running", async () => {
    const { world, holder, second } = await start();
    await ask(world, [second], D / 4, applicationTimeoutMs + 3 * D);
    expect(world.holders()).toEqual([second]);
    expect(world.node(holder).pod.eligible).toBe(true);
    const drained = world.events.filter(({ event }) => event.kind === "draining");
    expect(drained).toEqual([{ name: nameOf(holder), event: { kind: "draining", cause: "silence", timeoutMs: 0 } }]);
    await world.kill(second);
    await world.until("another one holds", () => world.holders().length === 1);
  });

  it("keeps the lock where nobody asks, and where its own application waits", async () => {
    const { world, holder, first, second } = await start();
    await world.run(3 * applicationTimeoutMs);
    expect(world.holders()).toEqual([holder]);
    const leave = new NodeApplication(world.node(holder)).waits(null);
    await ask(world, [first, second], D / 4, 2 * applicationTimeoutMs);
    expect(world.holders()).toEqual([holder]);
    leave();
    await ask(world, [first, second], D / 4, 2 * applicationTimeoutMs);
    expect(world.holders()).not.toEqual([holder]);
  });

  it("keeps the lock beside applications that ask now and then, as its own does", async () => {
    const { world, holder, first, second } = await start();
    for (const _ of [1, 2, 3]) {
      await ask(world, [holder], applicationTimeoutMs, 1);
      await ask(world, [first], applicationTimeoutMs, 1);
      await ask(world, [second], applicationTimeoutMs, 1);
    }
    expect(world.holders()).toEqual([holder]);
  });
});
