/**
 * Random releases, with scaling, evictions, transfers, sidecar crashes and losses of the group in between. Whatever has
 * happened, a working release must roll out afterward without an operator.
 */
import { expect, it } from "vitest";
import { MAX_TRIALS } from "../../../src/base/limits.ts";
import { Prng } from "../prng.ts";
import { RolloutCluster } from "./cluster.ts";
import type { Template } from "./pod.ts";

const SEEDS = Array.from({ length: Number(process.env["ROLLOUT_SEEDS"] ?? 24) }, (_, index) => index + 1);
const STEPS = 12;
const BROKEN: readonly Template["behavior"][] = ["crashes", "hangs", "resigns", "neverRequests"];

const DISTURBANCES: readonly ((cluster: RolloutCluster, prng: Prng) => void)[] = [
  ({ pods }, prng) => prng.pickOrUndefined(pods)?.terminate(prng.happens(0.5)),
  ({ pods }, prng) => prng.pickOrUndefined(pods)?.restartSidecar(prng.between(100, 5_000)),
  ({ pods }) => pods.find(({ api }) => api?.status().isLeader === true)?.restartSidecar(),
  ({ pods }, prng) => {
    for (const pod of pods) pod.restartSidecar(prng.between(100, 5_000));
  },
  ({ pods }, prng) => {
    const target = prng.pickOrUndefined(pods)?.name ?? null;
    for (const { api } of pods) void api?.transfer(target).catch(() => undefined);
  },
  ({ world, pods }, prng) => {
    world.isolate(prng.pickOrUndefined(pods)?.slot ?? 0);
    world.after(prng.between(1_000, 15_000), () => world.heal());
  },
  ({ workload }, prng) => void (workload.replicas = 1 + prng.below(4)),
];

it.each(SEEDS)("verified rollouts neither deadlock nor repeat trials forever, with seed %i", async (seed) => {
  const prng = new Prng(seed);
  let releases = 0;
  const release = (behavior: Template["behavior"]): Template => {
    releases += 1;
    const kind = behavior === "hangs" ? "tenure-run" : prng.pick(["tenure-run", "library"] as const);
    return { revision: `${behavior}-${releases}`, behavior, kind, ignoresDrain: seed % 4 === 0 };
  };
  const first = { ...release("works"), options: { verifyRollouts: prng.happens(0.8) } };
  const cluster = await RolloutCluster.of(1 + prng.below(3), first, prng.pick(["Deployment", "StatefulSet"] as const));
  if (prng.happens(0.3)) {
    const template = release(prng.pick(["works", "neverRequests"] as const));
    cluster.workloads.push({ name: "other", kind: "Deployment", replicas: 1, template });
  }
  for (let step = 0; step < STEPS; step += 1) {
    if (step % 4 === 0) cluster.workload.template = release(prng.happens(0.4) ? "works" : prng.pick(BROKEN));
    else prng.pick(DISTURBANCES)(cluster, prng);
    await cluster.run(prng.logUniform(500, 15_000));
  }
  // A group that has lost its quorum without a ticket waits for its group lease.
  await cluster.run(15_000);
  await cluster.until(
    "a group",
    () => cluster.pods.every(({ api }) => /^(?:holder|follower)$/u.test(api?.status().reason ?? "")),
    900_000,
  );
  cluster.workload.template = release("works");
  await cluster.untilComplete(240_000);
  await cluster.run(30_000);
  const { tenures } = cluster;
  await cluster.run(20_000);
  expect(cluster.tenures).toBe(tenures);
  expect(cluster.serving).toMatch(/^works/u);
  expect(cluster.drains("trial")).toBeLessThanOrEqual(MAX_TRIALS * releases);
  const verdicts = cluster.world.events.flatMap(({ event }) => (event.kind === "revisionJudged" ? [event] : []));
  expect(verdicts.filter(({ revision, verdict }) => verdict === "proven" && !revision.startsWith("works"))).toEqual([]);
  const blamed = verdicts.filter(({ revision, verdict }) => verdict === "failed" && revision.startsWith("works"));
  expect(blamed.filter(({ reason }) => reason?.includes("interrupted") !== true)).toEqual([]);
});
