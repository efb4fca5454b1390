/** A closed group decides no claim (G9), which must not hold back the pod's other operations (J4). */
import { expect, it } from "vitest";
import { FeatureWorld } from "../simulation/engine/node-world.ts";
import { JobPods } from "./support/job-pods.ts";
import { evict, replaceAll, startWorkers, withDefaults } from "./support/kubelet.ts";

/** A learner runs the job `early` for three more seconds, and has just returned to a group that has closed. */
async function closedDuringRun(): Promise<JobPods> {
  const world = await FeatureWorld.formed(1, withDefaults());
  startWorkers(world);
  await world.add(1, { ...withDefaults(), locksOnly: true });
  await world.run(15_000, 1_000);
  const pods = new JobPods(world);
  await pods.run(1, { lock: "early", dueAt: pods.now(), workMs: 4_500, outcome: "succeeded" });

  world.isolate(1);
  world.env.listeners[0]?.timeOut(1);
  await world.run(50);
  evict(world, 0, 10_000, 30_000);
  await world.until("the group has closed", () => world.core(0)?.isClosed === true, 1_500);
  world.heal();
  await world.run(500);
  return pods;
}

it("the next group inherits an outcome that followed a refused claim, although its pod is lost", async () => {
  const pods = await closedDuringRun();
  const refused = pods.call(1, { dueAt: pods.now() });
  await pods.world.run(4_000);
  expect(refused.result).toBeNull();

  await pods.world.kill(1, "lost");
  await replaceAll(pods.world, 1);
  expect(pods.records(pods.world.leader())).toMatchObject([{ name: "early", state: "succeeded" }]);
});

it("a refused claim is still withdrawn in the next group, although an outcome has overtaken it", async () => {
  const pods = await closedDuringRun();
  const dueAt = pods.now();
  expect(await pods.run(1, { dueAt, timeoutMs: 1_000 })).toBe("cancelled");
  await pods.world.run(30_000);

  await pods.world.add(2, withDefaults());
  await pods.world.until("the claim has been decided", () => pods.records(2).length === 2, 120_000);
  expect(await pods.run(2, { dueAt })).toBe("started");
});
