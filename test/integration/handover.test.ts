/**
 * A holder gives up the lock while its application keeps running. The successor acquires it before the last issued
 * deadline only if the application has confirmed that it stopped.
 */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { fencingToken } from "../../src/base/types.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import type { Entry } from "../../src/core/raft/entry.ts";
import { NodeWorld } from "../simulation/engine/node-world.ts";
import { D, H, U } from "../support/timing.ts";

interface Fixture {
  readonly world: NodeWorld;
  readonly holder: number;
  readonly application: NodeApplication;
}

async function withHolder(size = 3, drainTimeoutMs = 0): Promise<Fixture> {
  const world = await NodeWorld.formed(size, { drainTimeoutMs });
  const holder = world.leader();
  return { world, holder, application: new NodeApplication(world.node(holder)) };
}

/** Polls as the application, which issues a deadline. Returns the time until that deadline. */
function poll(application: NodeApplication): number {
  const { isLeader, remainingMs } = application.leader();
  expect(isLeader).toBe(true);
  return remainingMs;
}

/** Returns the time until another pod holds the lock. */
async function successorAfterMs({ world, holder }: Fixture): Promise<number> {
  const fromMs = world.clock.nowMs;
  await world.until("another pod holds the lock", () => world.holders().some((ordinal) => ordinal !== holder));
  return world.clock.nowMs - fromMs;
}

/** Blocks the holder's next write that contains an entry of this kind, and all later writes, until `resume`. */
function blockWrites(
  { world, holder }: Fixture,
  kind: Entry["kind"],
): { readonly resume: () => void; readonly isBlocked: () => boolean } {
  const { storage } = world.node(holder).options;
  const append = storage.append.bind(storage);
  const gate = Promise.withResolvers<void>();
  let isBlocked = false;
  const spy = vi.spyOn(storage, "append").mockImplementation(async (write) => {
    isBlocked ||= write.entries.some((entry) => entry.kind === kind);
    if (isBlocked) await gate.promise;
    await append(write);
  });
  const resume = (): void => {
    spy.mockRestore();
    gate.resolve();
  };
  onTestFinished(resume);
  return { resume, isBlocked: () => isBlocked };
}

describe("an issued deadline", () => {
  it("has passed by the time that another pod takes over from an isolated holder", async () => {
    const fixture = await withHolder();
    const { world, holder, application } = fixture;
    const { deadlineMonotonicNs } = application.leader();
    const { clock } = world.node(holder).options;
    world.isolate(holder);
    await successorAfterMs(fixture);
    const deadlineNs = BigInt(present(deadlineMonotonicNs, "the holder was issued a deadline"));
    expect(deadlineNs).toBeLessThanOrEqual(clock.toMonotonicNs(clock.monotonic()));
  });
});

describe("SIGTERM with a drain timeout of 0", () => {
  it("is not a confirmation, so the successor waits for the last issued deadline", async () => {
    const fixture = await withHolder();
    poll(fixture.application);
    await fixture.world.run(3 * H);
    const leftMs = poll(fixture.application);
    void fixture.world.leave(fixture.holder);
    expect(fixture.application.leader()).toMatchObject({ isLeader: false, reason: "draining" });
    expect(await successorAfterMs(fixture)).toBeGreaterThanOrEqual(leftMs);
  });

  it.each(["SIGTERM", "ineligibility"])("notifies listeners immediately of a drain caused by %s", async (cause) => {
    const { world, holder, application } = await withHolder(3, 1_000);
    poll(application);
    const reasons: string[] = [];
    application.onChange(() => reasons.push(application.leader().reason));
    void (cause === "SIGTERM" ? world.leave(holder, 1_000) : application.setEligible(false));
    await world.run(50);
    expect([...new Set(reasons)]).toEqual(["draining"]);
  });

  it("hands over as soon as the application confirms", async () => {
    const fixture = await withHolder();
    poll(fixture.application);
    const { token } = fixture.application.leader();
    void fixture.world.leave(fixture.holder);
    void fixture.application.resign(null, token);
    expect(await successorAfterMs(fixture)).toBeLessThan(2 * H);
  });

  it("hands over immediately if no deadline was issued", async () => {
    const fixture = await withHolder();
    void fixture.world.leave(fixture.holder);
    expect(await successorAfterMs(fixture)).toBeLessThan(2 * H);
  });

  it("hands over immediately if all issued deadlines have passed, whatever the drain timeout", async () => {
    const fixture = await withHolder();
    poll(fixture.application);
    await fixture.world.run(U + 10);
    void fixture.world.leave(fixture.holder, 60_000);
    expect(await successorAfterMs(fixture)).toBeLessThan(2 * H);
  });

  it("shortens a running drain with a longer timeout", async () => {
    const fixture = await withHolder(3, 60_000);
    const leftMs = poll(fixture.application);
    void fixture.application.transfer(null);
    void fixture.world.leave(fixture.holder);
    expect(await successorAfterMs(fixture)).toBeLessThan(leftMs + 2 * H);
  });
});

describe("a resignation", () => {
  it("stops reporting leadership as soon as it is accepted, even while the disk hangs", async () => {
    const fixture = await withHolder();
    const { world, application } = fixture;
    const { token } = application.leader();
    const disk = blockWrites(fixture, "config");
    // A joining pod makes the leader write a configuration.
    await world.add(3);
    await world.until("a write hangs", disk.isBlocked);
    void application.resign(null, token);
    for (let passedMs = 0; passedMs < U / 2; passedMs += H / 4) {
      expect(application.leader()).toMatchObject({ isLeader: false, deadlineMonotonicNs: null });
      await world.run(H / 4);
    }
    disk.resume();
    expect(await successorAfterMs(fixture)).toBeLessThan(2 * H);
    expect(application.leader().isLeader).toBe(false);
  });

  it("is rejected if its token is not the current one", async () => {
    const { world, holder, application } = await withHolder();
    const token = present(application.leader().token, "the pod holds the lock");
    await expect(application.resign(null, fencingToken(token - 1))).rejects.toMatchObject({ code: "not_holder" });
    await expect(application.resign(null, fencingToken(token + 1))).rejects.toMatchObject({ code: "not_holder" });
    expect(application.leader()).toMatchObject({ isLeader: true, token });
    void world.leave(holder, 60_000);
    await expect(application.resign(null, fencingToken(token - 1))).rejects.toMatchObject({ code: "not_holder" });
    await world.run(2 * D);
    expect(world.holders(), "the drain is still running").toEqual([]);
    void application.resign(null, token);
    await world.until("the successor holds the lock", () => world.holders().length === 1);
  });
});

describe("a pod that is made ineligible while its claim is being written", () => {
  it("does not hold the lock until it is eligible again, even after a repeated request", async () => {
    const [world, holder] = [new NodeWorld(), 0];
    await world.add(holder, {});
    const application = new NodeApplication(world.node(holder));
    const disk = blockWrites({ world, holder, application }, "claim");
    await world.until("the first claim is being written", disk.isBlocked);
    void application.setEligible(false);
    const responses: boolean[] = [];
    application.onChange(() => responses.push(application.leader().isLeader));
    disk.resume();
    await world.run(3 * D);
    expect(world.core(holder)?.view(world.clock.now()).held).toBeNull();
    expect(responses).not.toContain(true);
    void application.setEligible(false);
    await world.run(3 * D);
    expect(application.leader()).toMatchObject({ isLeader: false, reason: "ineligible" });
    void application.setEligible(true);
    await world.until("the pod holds the lock again", () => world.holders()[0] === holder);
  });
});
