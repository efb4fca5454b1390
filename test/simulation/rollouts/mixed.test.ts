/** Verified rollouts beside the released programs of 0.7.0, which knows nothing of verdicts, and 0.8.0. */
import { expect, it } from "vitest";
import { present } from "../../../src/base/assert.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import { outsideMicrotasks } from "../engine/microtasks.ts";
import type { Pod } from "../black-box/pod.ts";
import { CURRENT, RELEASES } from "../upgrade/releases.ts";
import { createWorld, runUntil } from "../upgrade/simulate.ts";
import { RolloutCluster } from "./cluster.ts";
import { MixedHosts } from "./hosts.ts";
import type { Template } from "./pod.ts";

const V07 = present(
  RELEASES.find(({ version }) => version === "0.7.0"),
  "the release must be recorded",
);

/** Valid for 0.7.0 and later. */
const apiOf = ({ sidecar }: Pod) => present(sidecar, "the pod must run").services.application as NodeApplication;

it("a pod is ready at once under a leader of 0.7.0, and a member of 0.7.0 does not hinder a trial", () =>
  outsideMicrotasks(() => {
    const world = createWorld(1, V07, { replicas: 3, rates: "exact", drainTimeoutMs: 0 });
    world.directory.faulty = false;
    const polling = new Set<Pod>();
    const poll = (): void => {
      for (const pod of polling) apiOf(pod).leader();
      world.scheduler.after(200, poll);
    };
    const start = (position: number, podRevision: string | null): NodeApplication => {
      const pod = present(world.pods[position], "the pod must have a slot");
      pod.hasApplication = false;
      pod.image = podRevision === null ? V07 : CURRENT;
      pod.options = { podRevision, verifyRollouts: true, trialDurationMs: 3_000 };
      pod.start();
      expect(runUntil(world, 60_000, () => pod.isReady)).toBe(true);
      polling.add(pod);
      return apiOf(pod);
    };
    poll();
    const released = start(0, null);
    const first = start(1, "v1");
    runUntil(world, 1_000, () => false);
    expect([released.status().isLeader, first.objection()]).toEqual([true, null]);

    void released.transfer("app-1");
    runUntil(world, 10_000, () => false);
    const second = start(2, "v2");
    expect(second.objection()).toBe("revision v2 has not led successfully yet");
    expect(runUntil(world, 20_000, () => second.objection() === null)).toBe(true);
    expect(released.status().name).toBe("app-2");
  }));

const OLD: Template = { revision: "v1", behavior: "works", version: "0.8.0" };

it.each([
  ["works", "v2"],
  ["throws", "v1"],
] as const)("a leader of 0.8.0 tries a release that %s", async (behavior, serving) => {
  const workload = { name: "app", kind: "Deployment", replicas: 2, template: OLD } as const;
  const cluster = await new RolloutCluster(new MixedHosts(1)).install({ ...workload });
  cluster.workload.template = { revision: "v2", behavior, kind: "library" };
  await cluster.run(60_000);
  expect([cluster.serving, cluster.drains("trial"), cluster.everReady.has("v2")]).toEqual([
    serving,
    1,
    serving === "v2",
  ]);
});

it.each([{}, { version: "0.8.0" }])(
  "a pod whose old pods have gone becomes ready under another workload's leader %o",
  async (sidecar) => {
    const cluster = new RolloutCluster(new MixedHosts(1));
    const other = { revision: "o1", behavior: "works", ...sidecar } as const;
    await cluster.install({ name: "other", kind: "Deployment", replicas: 2, template: other });
    const app = {
      name: "app",
      kind: "Deployment",
      replicas: 1,
      template: { ...OLD, options: { verifyRollouts: false } },
    } as const;
    await cluster.install(app);
    cluster.isPaused = true;
    const pod = await cluster.addPod(app, { revision: "v2", behavior: "neverRequests" });
    await cluster.run(10_000);
    expect(pod.passesProbe).toBe(false);
    cluster.podOf("v1").terminate();
    await cluster.run(5_000);
    expect(pod.passesProbe).toBe(false);
    pod.behavior = "works";
    await cluster.run(20_000);
    expect(pod.isReady).toBe(true);
  },
);
