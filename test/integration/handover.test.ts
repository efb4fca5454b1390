/**
 * Whole nodes: a holder gives up the lock while its application lives on. The next one begins early only if the
 * application has said that it stopped.
 */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { present } from "../../src/base/assert.ts";
import { fencingToken } from "../../src/base/types.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import type { Entry } from "../../src/raft/entry.ts";
import { NodeWorld } from "../simulation/node-world.ts";
import { D, H, U } from "../support/timing.ts";

interface Scene {
  readonly world: NodeWorld;
  readonly holder: number;
  readonly application: NodeApplication;
}

async function held(size = 3, drainTimeoutMs = 0): Promise<Scene> {
  const world = await NodeWorld.formed(size, { drainTimeoutMs });
  const holder = world.leader();
  return { world, holder, application: new NodeApplication(world.node(holder)) };
}

/** What is left of the deadline that the application is told now, in ms. */
function told(application: NodeApplication): number {
  const { isLeader, remainingMs } = application.leader();
  expect(isLeader).toBe(true);
  return remainingMs;
}

/** How long it takes until another one holds, in ms. */
async function successorAfterMs({ world, holder }: Scene): Promise<number> {
  const fromMs = world.clock.nowMs;
  await world.until("another one holds", () => world.holders().some((ordinal) => ordinal !== holder));
  return world.clock.nowMs - fromMs;
}

/** The next write of this node that has such an entry waits until `goOn`, and all after it. */
function hang(
  { world, holder }: Scene,
  kind: Entry["kind"],
): { readonly goOn: () => void; readonly hangs: () => boolean } {
  const { storage } = world.node(holder).options;
  const append = storage.append.bind(storage);
  const gate = Promise.withResolvers<void>();
  let hangs = false;
  const spy = vi.spyOn(storage, "append").mockImplementation(async (write) => {
    hangs ||= write.entries.some((entry) => entry.kind === kind);
    if (hangs) await gate.promise;
    await append(write);
  });
  const goOn = (): void => {
    spy.mockRestore();
    gate.resolve();
  };
  onTestFinished(goOn);
  return { goOn, hangs: () => hangs };
}

describe("SIGTERM without drain time", () => {
  it("does not say that the application has stopped: the next one waits for the last deadline told", async () => {
    const scene = await held();
    told(scene.application);
    await scene.world.run(3 * H);
    const leftMs = told(scene.application);
    void scene.world.leave(scene.holder);
    expect(scene.application.leader()).toMatchObject({ isLeader: false, reason: "draining" });
    expect(await successorAfterMs(scene)).toBeGreaterThanOrEqual(leftMs);
  });

  it.each(["a signal", "no more eligible"])("tells who waits at once that it drains: %s", async (cause) => {
    const { world, holder, application } = await held(3, 1_000);
    told(application);
    const reasons: string[] = [];
    application.onChange(() => reasons.push(application.leader().reason));
    void (cause === "a signal" ? world.leave(holder, 1_000) : application.setEligible(false));
    await world.run(50);
    expect([...new Set(reasons)]).toEqual(["draining"]);
  });

  it("passes the lock on as soon as the application confirms", async () => {
    const scene = await held();
    told(scene.application);
    const { token } = scene.application.leader();
    void scene.world.leave(scene.holder);
    void scene.application.resign(null, token);
    expect(await successorAfterMs(scene)).toBeLessThan(2 * H);
  });

  it("passes it on at once where nobody was told a deadline", async () => {
    const scene = await held();
    void scene.world.leave(scene.holder);
    expect(await successorAfterMs(scene)).toBeLessThan(2 * H);
  });

  it("passes it on at once where all deadlines told have passed, whatever the drain time", async () => {
    const scene = await held();
    told(scene.application);
    await scene.world.run(U + 10);
    void scene.world.leave(scene.holder, 60_000);
    expect(await successorAfterMs(scene)).toBeLessThan(2 * H);
  });

  it("ends a drain that would last longer", async () => {
    const scene = await held(3, 60_000);
    const leftMs = told(scene.application);
    void scene.application.transfer(null);
    void scene.world.leave(scene.holder);
    expect(await successorAfterMs(scene)).toBeLessThan(leftMs + 2 * H);
  });
});

describe("a resignation", () => {
  it("counts from the moment it is accepted: while the disk hangs, the answer is no", async () => {
    const scene = await held();
    const { world, application } = scene;
    const { token } = application.leader();
    const disk = hang(scene, "config");
    // A pod that joins makes the leader write.
    await world.add(3);
    await world.until("a write hangs", disk.hangs);
    void application.resign(null, token);
    for (let passedMs = 0; passedMs < U / 2; passedMs += H / 4) {
      expect(application.leader()).toMatchObject({ isLeader: false, deadlineMonotonicNs: null });
      await world.run(H / 4);
    }
    disk.goOn();
    expect(await successorAfterMs(scene)).toBeLessThan(2 * H);
    expect(application.leader().isLeader).toBe(false);
  });

  it("of another token than the present one changes nothing", async () => {
    const { world, holder, application } = await held();
    const token = present(application.leader().token, "it holds");
    await expect(application.resign(null, fencingToken(token - 1))).rejects.toMatchObject({ code: "not_holder" });
    await expect(application.resign(null, fencingToken(token + 1))).rejects.toMatchObject({ code: "not_holder" });
    expect(application.leader()).toMatchObject({ isLeader: true, token });
    void world.leave(holder, 60_000);
    await expect(application.resign(null, fencingToken(token - 1))).rejects.toMatchObject({ code: "not_holder" });
    await world.run(2 * D);
    expect(world.holders(), "it still drains").toEqual([]);
    void application.resign(null, token);
    await world.until("it is released", () => world.holders().length === 1);
  });
});

describe("a pod that is made ineligible while its claim is being written", () => {
  it("does not hold afterwards, and neither does it once it was asked again", async () => {
    const [world, holder] = [new NodeWorld(), 0];
    await world.add(holder, {});
    const application = new NodeApplication(world.node(holder));
    const disk = hang({ world, holder, application }, "claim");
    await world.until("its first claim is being written", disk.hangs);
    void application.setEligible(false);
    const answers: boolean[] = [];
    application.onChange(() => answers.push(application.leader().isLeader));
    disk.goOn();
    await world.run(3 * D);
    expect(world.core(holder)?.view(world.clock.now()).held).toBeNull();
    expect(answers).not.toContain(true);
    void application.setEligible(false);
    await world.run(3 * D);
    expect(application.leader()).toMatchObject({ isLeader: false, reason: "ineligible" });
    void application.setEligible(true);
    await world.until("it holds again", () => world.holders()[0] === holder);
  });
});
