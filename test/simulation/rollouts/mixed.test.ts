/** The last release drops the fields of a verdict that it does not know, and reads only the reason. */
import { expect, it } from "vitest";
import { LAST_RELEASE } from "../upgrade/releases.ts";
import { TRIAL_MS } from "./application.ts";
import { RolloutCluster } from "./cluster.ts";
import { MixedHosts } from "./hosts.ts";
import type { Template } from "./pod.ts";

const WORKING: Template = { revision: "v1", behavior: "works" };
const CRASHING_LATER: Template = { revision: "v2", behavior: "crashes", failsAfterMs: TRIAL_MS + 3_000 };

it.each([
  ["an upgrade", { ...WORKING, release: LAST_RELEASE }, CRASHING_LATER],
  ["a rollback", WORKING, { ...CRASHING_LATER, release: LAST_RELEASE }],
])("a revoked proof gets no further trial in %s of tenure", async (_, template, next) => {
  const workload = { name: "app", kind: "Deployment", replicas: 2, template } as const;
  const hosts = new MixedHosts(1);
  const cluster = await new RolloutCluster(hosts).install(workload);
  cluster.workload.template = next;
  await cluster.until("the trial", () => cluster.serving === "v2");
  cluster.isPaused = true;
  const verdicts = (): readonly string[] =>
    hosts.events.flatMap(({ event }) =>
      event.kind === "revisionJudged" && event.revision === "v2" ? event.verdict : [],
    );
  await cluster.until("the revocation", () => verdicts().includes("failed"));

  cluster.podOf("v2").terminate();
  await cluster.run(10_000);
  const pod = await cluster.addPod(cluster.workload, next);
  await cluster.run(30_000);
  expect(verdicts()).toEqual(["proven", "failed"]);
  expect([cluster.serving, pod.starts, pod.isReady]).toEqual(["v1", 0, false]);
});
