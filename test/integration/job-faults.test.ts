/**
 * Each occurrence starts exactly once under any single fault, whichever step of the protocol the fault interrupts. The
 * only exception is a faulty pod that has claimed the occurrence and then cannot start it.
 */
import { describe, expect, it } from "vitest";
import { D } from "../support/timing.ts";
import { JobPods } from "./support/job-pods.ts";

/** Injects a fault, and returns a function that repairs it. */
type Fault = (pods: JobPods, victim: number) => Promise<() => Promise<void> | void>;

const FAULTS: Readonly<Record<string, Fault>> = {
  "is deleted": async ({ world }, victim) => {
    await world.kill(victim, "lost");
    return () => world.start(victim);
  },
  restarts: async ({ world }, victim) => {
    await world.kill(victim);
    await world.start(victim);
    return () => undefined;
  },
  pauses: ({ world }, victim) => {
    world.pause(victim);
    return Promise.resolve(() => world.resume(victim));
  },
  "is partitioned": ({ world }, victim) => {
    world.isolate(victim);
    return Promise.resolve(() => world.heal());
  },
  "shuts down": ({ world }, victim) => {
    void world.leave(victim, D);
    return Promise.resolve(async () => {
      await world.kill(victim, "lost");
      await world.start(victim);
    });
  },
};

/** The time of the fault, relative to the calls. A message takes 0.25 ms and a disk sync 0.5 ms. */
const OFFSETS_MS = [-20, 0.1, 0.4, 0.7, 1, 1.3, 1.6, 1.9, 2.2, 3, 20];

/** The victim calls this much earlier than the others, which is enough for a follower to get the lock. */
const HEAD_START_MS = 0.6;

/** After these faults, the pod may never learn that its claim was committed, or may no longer start a job. */
const FATAL: ReadonlySet<string> = new Set(["is deleted", "shuts down"]);

describe.each([2, 3])("in a group of %i pods", (size) => {
  const cases = Object.entries(FAULTS).flatMap(([name, fault]) =>
    ["leader", "follower"].map((role) => ({ name, fault, role })),
  );

  it.each(cases)("an occurrence starts once if the $role $name", async ({ name, fault, role }) => {
    const pods = await JobPods.start(size);
    const { world } = pods;
    world.syncMs = () => 0.5;
    let [startsElsewhere, claimsByVictim] = [0, 0];
    for (const offsetMs of OFFSETS_MS) {
      const victim = role === "leader" ? world.leader() : world.follower();
      const others = world.ordinals().filter((pod) => pod !== victim);
      const dueAt = pods.now();
      const early = offsetMs < 0 ? await fault(pods, victim) : null;
      const call = (pod: number) => pods.call(pod, { dueAt, keepMs: 1 });
      // After an early fault, the other pods call first, so that a victim that recovers at once does not always win.
      const first = early === null ? [call(victim)] : others.map(call);
      await world.run(early === null ? Math.min(offsetMs, HEAD_START_MS) : -offsetMs);
      const calls = early === null ? [...first, ...others.map(call)] : [call(victim), ...first];
      if (early === null) await world.run(Math.max(0, offsetMs - HEAD_START_MS));
      const repair = early ?? (await fault(pods, victim));
      await world.run(6 * D);
      await repair();
      const results = await pods.results(calls);

      const context = `offset ${offsetMs} ms: ${results.join(", ")}`;
      const isClaimedByVictim = calls.slice(1).every(({ holder }) => holder === `app-${victim}`);
      const starts = results.filter((result) => result === "started").length;
      expect(starts, context).toBeLessThanOrEqual(1);
      const mayMiss = FATAL.has(name) && isClaimedByVictim && results.slice(1).every((each) => each === "already-ran");
      expect(starts === 1 || mayMiss, context).toBe(true);
      claimsByVictim += Number(isClaimedByVictim);
      startsElsewhere += Number(results.slice(1).includes("started"));

      const isHealed = (): boolean => world.holders().length === 1 && world.configuration().voters.length === size;
      await world.until("the group has healed", isHealed, 120_000);
      await world.run(4 * D);
      // A pod that reaches the occurrence late skips it.
      expect(starts === 0 || (await pods.run(victim, { dueAt })) === "already-ran", context).toBe(true);
    }
    // The offsets span the claim.
    expect(claimsByVictim).toBeGreaterThan(0);
    // The leader of two voters continues alone after a partition, so it never has to leave a job to the other.
    if (size > 2 || role !== "leader" || name !== "is partitioned") expect(startsElsewhere).toBeGreaterThan(0);
  });
});
