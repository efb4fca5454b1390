/** Verified rollouts of simulated workloads (docs/internals/rollouts.md). */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { MAX_REVISION_PODS } from "../../src/base/limits.ts";
import { diagnose } from "../../src/cli/diagnose.ts";
import { START_TIMEOUT_MS, TRIAL_MS } from "../simulation/rollouts/application.ts";
import { RolloutCluster } from "../simulation/rollouts/cluster.ts";
import { CurrentHosts } from "../simulation/rollouts/hosts.ts";
import type { RolloutPod, Template } from "../simulation/rollouts/pod.ts";
import { DEFAULT_TIMING } from "../simulation/configuration/scenario.ts";
import { withLease } from "./support/lock-clients.ts";
import { featuresOf } from "../simulation/engine/features.ts";

const V1: Template = { revision: "v1", behavior: "works" };
const V2: Template = { revision: "v2", behavior: "works" };
const V3: Template = { revision: "v3", behavior: "works" };
const CRASHING: Template = { revision: "v2", behavior: "crashes" };
const CRASHING_LATER: Template = { ...CRASHING, failsAfterMs: TRIAL_MS + 3_000 };
const FAILED = "the application failed, exited or stopped responding";
const SILENT: Template = { revision: "v2", behavior: "neverRequests" };

async function failedRollout(replicas: number, template = CRASHING, first = V1): Promise<RolloutCluster> {
  const cluster = await RolloutCluster.of(replicas, first);
  cluster.workload.template = template;
  await cluster.until("the failure", () => cluster.verdicts("v2").join() === "failed" && cluster.serving === "v1");
  return cluster;
}

async function runningTrial(template = V2, first = V1): Promise<RolloutCluster> {
  const cluster = await RolloutCluster.of(2, first);
  cluster.workload.template = template;
  await cluster.until("the trial", () => cluster.serving === "v2");
  return cluster;
}

async function pollAnonymously(cluster: RolloutCluster, intervalMs: number, times: number): Promise<void> {
  for (let count = 0; count < times; count += 1) {
    for (const { api } of cluster.pods) api?.leader();
    await cluster.run(intervalMs);
  }
}

async function crashLoop(applicationTimeoutMs: number, startUpMs: number): Promise<RolloutCluster> {
  const poller = { kind: "poller", startUpMs, options: { applicationTimeoutMs } } as const;
  const cluster = await RolloutCluster.of(2, { ...V1, ...poller });
  await cluster.run(20_000);
  cluster.workload.template = { ...CRASHING, ...poller };
  await cluster.run(200_000);
  return cluster;
}

function expectStalled(cluster: RolloutCluster): void {
  expect([cluster.serving, cluster.drains("trial"), [...cluster.everReady]]).toEqual(["v1", 1, ["v1"]]);
}

describe.each([
  ["Deployment", 1],
  ["Deployment", 2],
  ["Deployment", 5],
  ["StatefulSet", 2],
  ["StatefulSet", 3],
] as const)("a %s of %i", (kind, replicas) => {
  it("rolls a working release out with one trial", async () => {
    const cluster = await RolloutCluster.of(replicas, V1, kind);
    const { tenures } = cluster;
    cluster.workload.template = V2;
    await cluster.until("a ready pod", () => cluster.everReady.has("v2"));
    expect(cluster.statusIn(cluster.podOf("v2"), "v2")?.verdict).toBe("proven");
    await cluster.untilComplete();
    expect([cluster.serving, cluster.tenures - tenures]).toEqual(["v2", 1]);
    expect(cluster.outageMs).toBeLessThanOrEqual(1_500);
  });

  it.each([
    ["crashes", "the program exited with status 2", 2_500, V1],
    ["hangs", "the program was not ready within 15 s", START_TIMEOUT_MS + 2_500, V3],
  ] as const)("keeps its pods if a release %s, and then accepts another", async (behavior, reason, outageMs, next) => {
    const cluster = await RolloutCluster.of(replicas, V1, kind);
    cluster.workload.template = { revision: "v2", behavior };
    await cluster.run(90_000);
    expectStalled(cluster);
    expect(cluster.podOf("v2").api?.objection()).toBe(`revision v2 failed: ${reason}`);
    expect(cluster.outageMs).toBeLessThanOrEqual(outageMs);
    cluster.workload.template = next;
    await cluster.untilComplete();
    expect([cluster.serving, cluster.drains("trial")]).toEqual([next.revision, next === V1 ? 1 : 2]);
  });
});

describe("an application without tenure-run", () => {
  it.each(["library", "poller"] as const)("is proven by keeping its hold, as a %s", async (kind) => {
    const cluster = await RolloutCluster.of(2, { ...V1, kind });
    cluster.workload.template = { ...V2, kind };
    await cluster.untilComplete();
    expect([cluster.verdicts("v2"), cluster.drains("trial")]).toEqual([["proven"], 1]);
  });

  it.each([
    { blockedMs: 90_000, verdict: "untried" },
    { blockedMs: 140_000, verdict: "failed" },
  ])("is $verdict after blocking for $blockedMs ms, with a timeout of 2 minutes", async ({ blockedMs, verdict }) => {
    const options = { applicationTimeoutMs: 120_000 };
    const cluster = await RolloutCluster.of(1, { ...V1, kind: "library", options });
    cluster.workload.template = { ...SILENT, options };
    await cluster.until("a new pod", () => cluster.podsOf("v2").length > 0);
    const api = present(cluster.podOf("v2").api, "the new pod has a sidecar");
    api.trackConnection("worker");
    await cluster.until("the trial", () => api.leader("worker").isLeader);
    await cluster.run(1_000);
    api.leader("worker");

    await cluster.run(blockedMs);
    expect(cluster.verdicts("v2")).toEqual([verdict]);
    expect(api.leader("worker").isLeader).toBe(verdict === "untried");
  });

  it("gets its trial as a poller without an application timeout", async () => {
    const poller = { kind: "poller", options: { applicationTimeoutMs: 0 } } as const;
    const cluster = await RolloutCluster.of(2, { ...V1, ...poller });
    cluster.workload.template = { ...V2, ...poller };
    await cluster.untilComplete();
    expect(cluster.drains("trial")).toBe(1);
  });

  it("fails as a poller without an application timeout that has ended before its trial", async () => {
    const options = { applicationTimeoutMs: 0 };
    const cluster = await RolloutCluster.of(1, { ...V1, kind: "poller", options });
    cluster.workload.template = { ...SILENT, options };
    await cluster.until("a new pod", () => cluster.podsOf("v2").length > 0);
    cluster.podOf("v2").api?.leader();
    await cluster.run(65_000);
    expectStalled(cluster);
  });

  it("gets no trial for a health check, if the application that it replaces sends a client ID", async () => {
    const cluster = await RolloutCluster.of(1, V1);
    cluster.workload.template = SILENT;
    await pollAnonymously(cluster, 2_000, 12);
    expect([cluster.outageMs, [...cluster.everReady]]).toEqual([0, ["v1"]]);
  });

  it("is not blamed for a resignation at the start of a slow shutdown", async () => {
    const cluster = await RolloutCluster.of(1, V1);
    cluster.isPaused = true;
    const api = present((await cluster.addPod(cluster.workload, SILENT)).api, "the sidecar must run");
    api.trackConnection("client");
    await cluster.until("the trial", () => api.leader("client").isLeader);
    await cluster.run(1_000);
    void api.resign(null, api.leader("client").token);
    await cluster.run(7_000);
    expect([cluster.serving, cluster.verdicts("v2")]).toEqual(["v1", ["untried"]]);
  });

  it.each([
    ["library", "crashes"],
    ["library", "throws"],
    ["poller", "crashes"],
    ["reconnecting poller", "crashes"],
    ["reconnecting poller", "throws"],
  ] as const)("fails as a %s that %s", async (kind, behavior) => {
    const cluster = await failedRollout(2, { revision: "v2", behavior, kind }, { ...V1, kind });
    await cluster.run(30_000);
    expectStalled(cluster);
    expect(cluster.statusIn(cluster.leader, "v2")?.reason).toBe(FAILED);
  });

  it.each([20_000, 0])("fails as a poller in a crash loop, with a timeout of %i ms", async (applicationTimeoutMs) => {
    expectStalled(await crashLoop(applicationTimeoutMs, 0));
  });

  it("fails as a poller in a crash loop that is slow to start", async () => {
    expectStalled(await crashLoop(0, 11_000));
  });

  it("fails as a poller whose first two runs add up to the trial's duration", async () => {
    const options = { applicationTimeoutMs: 20_000, trialDurationMs: 2 * TRIAL_MS };
    const cluster = await RolloutCluster.of(2, { ...V1, kind: "poller", options });
    await cluster.run(30_000);
    cluster.workload.template = { ...CRASHING_LATER, kind: "poller", options };
    await cluster.run(150_000);
    expectStalled(cluster);
  });

  it("is proven as a poller that pauses between its requests", async () => {
    const cluster = await RolloutCluster.of(1, { ...V1, behavior: "neverRequests" });
    await pollAnonymously(cluster, 4_000, 10);
    cluster.workload.template = SILENT;
    await pollAnonymously(cluster, 4_000, 15);
    expect([cluster.verdicts("v2"), cluster.drains("trial")]).toEqual([["proven"], 1]);
  });

  it("fails if it keeps throwing and leading again", async () => {
    const cluster = await RolloutCluster.of(1, { revision: "v1", behavior: "throws", kind: "library" });
    expect(cluster.verdicts("v1")).toEqual(["failed"]);
  });

  it("is not displaced by a failed revision that sends a client ID", async () => {
    const cluster = await failedRollout(2, { revision: "v2", behavior: "hangs" }, { ...V1, kind: "poller" });
    await cluster.run(30_000);
    cluster.leader.terminate();
    await cluster.run(30_000);
    expect([cluster.serving, cluster.podOf("v2").starts]).toEqual(["v1", 1]);
  });
});

describe("a failed revision", () => {
  it("is not tried again after its sidecar restarts, or because another pod joins it", async () => {
    const cluster = await failedRollout(2);
    cluster.isPaused = true;
    cluster.podOf("v2").restartSidecar();
    await cluster.run(20_000);
    await cluster.addPod(cluster.workload, CRASHING);
    await cluster.run(40_000);
    expectStalled(cluster);
  });

  it("is not tried again by a late pod, however many pods it has", async () => {
    const cluster = await RolloutCluster.of(2, V1);
    cluster.isPaused = true;
    // The pod with the last name gets the trial, because the others do not request leadership yet.
    for (let count = 0; count < MAX_REVISION_PODS; count += 1) await cluster.addPod(cluster.workload, SILENT);
    await cluster.addPod(cluster.workload, CRASHING);
    await cluster.until("the failure", () => cluster.verdicts("v2").join() === "failed" && cluster.serving === "v1");

    await cluster.addPod(cluster.workload, CRASHING);
    await cluster.run(30_000);
    expectStalled(cluster);
  });

  it.each(["Deployment", "StatefulSet"] as const)("succeeds if a %s deploys it again after a repair", async (kind) => {
    const cluster = await RolloutCluster.of(3, V1, kind);
    cluster.workload.template = CRASHING;
    await cluster.until("the failure", () => cluster.verdicts("v2").join() === "failed");
    cluster.workload.template = V1;
    await cluster.untilComplete();
    cluster.workload.template = V2;
    await cluster.untilComplete();
    expect([cluster.serving, cluster.drains("trial")]).toEqual(["v2", 2]);
  });

  it("is tried again if its new pod has joined before the failed one has left", async () => {
    const cluster = await failedRollout(2);
    const failed = cluster.podOf("v2");
    cluster.isPaused = true;
    await cluster.addPod(cluster.workload, V2);
    await cluster.run(5_000);
    failed.terminate();
    await cluster.until("the proof", () => cluster.verdicts("v2").join() === "proven");
    expect(cluster.drains("trial")).toBe(2);
  });

  it.each(["Deployment", "StatefulSet"] as const)("gets three trials in all if a %s replaces its pod", async (kind) => {
    const cluster = await RolloutCluster.of(3, V1, kind);
    cluster.workload.template = CRASHING;
    for (let evictions = 0; evictions < 5; evictions += 1) {
      await cluster.run(60_000);
      cluster.podOf("v2").terminate();
    }
    await cluster.run(60_000);
    expect([cluster.serving, cluster.drains("trial"), [...cluster.everReady]]).toEqual(["v1", 3, ["v1"]]);
  });

  it.each([1, 3])("stays failed and unready after all sidecars restart, beside %i old pods", async (replicas) => {
    const cluster = await failedRollout(replicas, { revision: "v2", behavior: "hangs" });
    for (const pod of cluster.pods) pod.restartSidecar();
    await cluster.run(2_000);
    expect([cluster.verdicts("v1"), cluster.verdicts("v2")]).toEqual([["proven"], ["failed"]]);
    await cluster.run(30_000);
    expectStalled(cluster);
    expect(cluster.podsOf("v1").every(({ isReady }) => isReady)).toBe(true);
  });

  it("stays failed and unready while the group is replaced", async () => {
    const cluster = await failedRollout(1, { revision: "v2", behavior: "hangs" });
    await cluster.run(10_000);
    const { slot } = cluster.podOf("v2");
    const { groupId } = cluster.world.node(slot);
    cluster.podOf("v1").restartSidecar(20_000);
    await cluster.run(45_000);
    expect(cluster.world.node(slot).groupId).not.toBe(groupId);
    expectStalled(cluster);
  });

  it("leads, but stays unready, while the only old pod waits for a new node", async () => {
    const cluster = await failedRollout(1, { revision: "v2", behavior: "hangs" });
    cluster.isPaused = true;
    cluster.podOf("v1").terminate();
    await cluster.run(70_000);
    cluster.podOf("v2").restartSidecar();
    await cluster.run(20_000);
    expect(cluster.leader.template.revision).toBe("v2");
    cluster.isPaused = false;
    await cluster.run(20_000);
    expectStalled(cluster);
  });

  it("turns unready again when a witness joins the group that its pod has formed", async () => {
    const cluster = await failedRollout(2);
    const { world } = cluster;
    await world.add(world.slots - 1, { timing: DEFAULT_TIMING, witness: true });
    await cluster.run(10_000);
    cluster.isPaused = true;
    for (const pod of cluster.pods) pod.terminate();
    await cluster.until("the release", () => world.groupLease.object?.record?.isReleased === true);
    const pod = await cluster.addPod(cluster.workload, CRASHING);
    await cluster.run(5_000);
    expect([world.members().length, pod.api?.objection()]).toEqual([2, expect.stringContaining("revision v2 failed")]);
  });

  it("stays unready while it is cut off from the group", async () => {
    const cluster = await failedRollout(1);
    await cluster.addPod(cluster.workload, V1);
    cluster.isPaused = true;
    await cluster.run(5_000);
    cluster.world.isolate(cluster.podOf("v2").slot);
    await cluster.run(30_000);
    expectStalled(cluster);
  });

  it("does not take over by priority", async () => {
    const options = { priorityTakeoverDelayMs: 1_000 };
    const cluster = await failedRollout(2, { ...CRASHING, options: { ...options, priority: 9 } }, { ...V1, options });
    await cluster.run(30_000);
    cluster.leader.terminate();
    await cluster.run(10_000);
    expect([cluster.serving, cluster.podOf("v2").starts]).toEqual(["v1", 1]);
  });

  it("is ruled out as a successor from the moment at which the winner of an election has the lock", async () => {
    const cluster = await failedRollout(2);
    const { world } = cluster;
    const failed = cluster.podOf("v2");
    await cluster.run(15_000);

    const answers: (boolean | undefined)[] = [];
    for (const { slot, api } of cluster.podsOf("v1").filter((pod) => pod !== cluster.leader)) {
      const policy = world.node(slot).replica?.triggers.policy;
      api?.onChange(() => {
        if (api.status().isLeader) answers.push(policy?.permits(failed.name, world.clock.now()));
      });
    }
    cluster.leader.restartSidecar(10_000);
    await cluster.run(8_000);
    expect(answers[0]).toBe(false);
  });

  it("loses the election after a failover, whatever its priority", async () => {
    const cluster = await failedRollout(2, { ...CRASHING, options: { priority: 9 } });
    await cluster.run(15_000);
    cluster.leader.restartSidecar(10_000);
    await cluster.run(8_000);
    expect([cluster.serving, cluster.drains("trial_failed")]).toEqual(["v1", 0]);
  });

  it.each([
    ["works", "proven", "v2"],
    ["hangs", "failed", "v1"],
  ] as const)("gets another trial from a transfer, and if it then %s, is %s", async (behavior, verdict, serving) => {
    const cluster = await failedRollout(2);
    const pod = cluster.podOf("v2");
    pod.behavior = behavior;
    await cluster.run(5_000);
    void cluster.leader.api?.transfer(pod.name);
    await cluster.run(TRIAL_MS - 1_000);
    expect(cluster.leader).toBe(pod);
    await cluster.run(20_000);
    expect([cluster.verdicts("v2"), cluster.serving]).toEqual([[verdict], serving]);
  });

  it("is let through by a rollout without the setting", async () => {
    const cluster = await failedRollout(2);
    cluster.workload.template = { revision: "v3", behavior: "hangs", options: { verifyRollouts: false } };
    await cluster.untilComplete();
    expect(cluster.drains("trial")).toBe(1);
  });
});

describe("a trial", () => {
  it.each([
    ["a transfer", "tenure-run", (cluster: RolloutCluster): void => void cluster.leader.api?.transfer(null)],
    ["a restart of the sidecar", "tenure-run", (cluster: RolloutCluster) => cluster.leader.restartSidecar(5_000)],
    ["an eviction", "tenure-run", (cluster: RolloutCluster) => cluster.leader.terminate()],
    ["an eviction", "library", (cluster: RolloutCluster) => cluster.leader.terminate()],
    ["an eviction that kills the application", "library", (cluster: RolloutCluster) => cluster.leader.terminate(false)],
  ] as const)("is repeated after %s, with %s", async (_, kind, interrupt) => {
    const cluster = await runningTrial({ ...V2, kind });
    interrupt(cluster);
    await cluster.untilComplete();
    expect([cluster.verdicts("v2"), cluster.drains("trial")]).toEqual([["proven"], 2]);
  });

  it.each([
    ["follows a long drain", { ignoresDrain: true, options: { drainTimeoutMs: 30_000 } }],
    ["is shorter than a heartbeat", { options: { timing: present(withLease(10_000).timing, "the timing is set") } }],
  ])("is not repeated after a crash, if it %s", async (_, changes) => {
    const cluster = await failedRollout(2, { ...CRASHING, ...changes }, { ...V1, ...changes });
    await cluster.run(15_000);
    expectStalled(cluster);
  });

  it("is repeated ever more rarely if the application keeps resigning, and the status says so", async () => {
    const cluster = await runningTrial({ revision: "v2", behavior: "resigns", kind: "library", failsAfterMs: 1_000 });
    await cluster.run(120_000);
    expect([cluster.drains("trial"), [...cluster.everReady]]).toEqual([4, ["v1"]]);
    expect(diagnose(cluster.overviewIn(cluster.leader))[0]?.text).toContain("v2 of app was interrupted 4 times");
    expect(featuresOf(cluster.world.node(cluster.podOf("v2").slot)).rollouts.revisions.reportedVerdict).toBe("failed");
  });

  const stallSidecar = ({ world }: RolloutCluster, { slot }: RolloutPod): void => {
    world.pause(slot);
    world.after(6_000, () => world.resume(slot));
  };
  const stallApplication = (durationMs: number) => (_: RolloutCluster, pod: RolloutPod) =>
    pod.freezeApplication(durationMs);
  // A stretched lease would outlast most of the stalls, which would then interrupt too few trials.
  const unstretched = { timing: { ...DEFAULT_TIMING, maxLeaseStretch: 1 } };

  it.each([
    ["its whole pod", { kind: "tenure-run", options: unstretched }, stallSidecar],
    ["tenure-run", { kind: "tenure-run" }, stallApplication(6_000)],
    ["a library", { kind: "library" }, stallApplication(6_000)],
  ] as const)("does not fail if a saturated node keeps stalling %s", async (_, changes, stall) => {
    const cluster = await runningTrial({ ...V2, ...changes });
    for (let stalls = 0; stalls < 6 && cluster.drains("trial") < 4; stalls += 1) {
      stall(cluster, cluster.leader);
      await cluster.run(7_000);
      await cluster.until("the next trial", () => cluster.serving === "v2");
    }
    expect(cluster.drains("trial")).toBe(4);
    await cluster.untilComplete();
    expect(cluster.judgements.filter(({ verdict }) => verdict === "failed")).toEqual([]);
  });

  it.each(["tenure-run", "library"] as const)(
    "is repeated if a %s returns after its revision has failed",
    async (kind) => {
      const cluster = await runningTrial({ ...V2, kind });
      cluster.leader.freezeApplication(30_000);
      await cluster.untilComplete();
      const verdicts = cluster.judgements.filter(({ revision }) => revision === "v2").map(({ verdict }) => verdict);
      expect(verdicts).toEqual(["failed", "untried", "proven"]);
    },
  );

  it("is repeated after one stall of a poller that connects for each poll", async () => {
    const cluster = await runningTrial({ ...V2, kind: "reconnecting poller" });
    cluster.leader.freezeApplication(6_000);
    await cluster.untilComplete();
    expect([cluster.verdicts("v2"), cluster.drains("trial")]).toEqual([["proven"], 2]);
  });

  it("is held at most three times for a crashing poller whose every process has the same ID", async () => {
    const cluster = await failedRollout(2, { ...CRASHING, kind: "reconnecting poller", hasFixedId: true });
    await cluster.run(300_000);
    expect([cluster.serving, cluster.verdicts("v2"), cluster.drains("trial")]).toEqual(["v1", ["failed"], 3]);
  });

  it("does not fail if a controller exits after losing its lease, while its pod has the next tenure", async () => {
    const cluster = await runningTrial({ ...V2, kind: "library", exitsOnLoss: true });
    const pod = cluster.leader;
    cluster.isPaused = true;
    for (const old of cluster.podsOf("v1")) old.behavior = "neverRequests";
    await cluster.until(
      "an idle old revision",
      () => !cluster.overviewIn(pod).members.some((each) => !each.self && each.wantsLeadership === true),
    );
    pod.freezeApplication(1_500);
    await cluster.run(15_000);
    expect([cluster.world.node(pod.slot).pod.failure === null, cluster.verdicts("v2")]).toEqual([false, ["proven"]]);
    expect(cluster.judgements.filter(({ verdict }) => verdict === "failed")).toEqual([]);
  });

  it("is interrupted neither by a takeover nor by the trial of an overlapping rollout", async () => {
    const options = { priorityTakeoverDelayMs: 1_000 };
    const cluster = await runningTrial({ ...V2, options }, { ...V1, options: { ...options, priority: 9 } });
    cluster.isPaused = true;
    await cluster.addPod(cluster.workload, V3);
    await cluster.until("both proofs", () => cluster.verdicts("v3").join() === "proven");
    expect([cluster.verdicts("v2"), cluster.drains("trial")]).toEqual([["proven"], 2]);
  });

  it("does not fail if a one-off task is followed at once by the pod's service", async () => {
    const cluster = await RolloutCluster.of(1, SILENT);
    const pod = cluster.leader;
    const api = present(pod.api, "the sidecar must run");
    const close = api.trackConnection("client");
    const token = present(api.leader("client").token, "the pod must lead");
    featuresOf(cluster.world.node(pod.slot)).programs.reportProgram({
      token,
      state: "exited",
      exit: { status: 0, cause: "self" },
    });
    void api.resign(null, token);
    close();
    pod.behavior = "works";
    await cluster.until("the service", () => cluster.serving === "v2");
    await cluster.run(1_000);
    expect(cluster.verdicts("v2")).toEqual(["untried"]);
  });

  it("is awaited by a pod that loses the group just after joining it", async () => {
    const cluster = await RolloutCluster.of(3, V1);
    cluster.isPaused = true;
    const pod = await cluster.addPod(cluster.workload, SILENT);
    const { transport } = cluster.world.node(pod.slot).options;
    const send = transport.send.bind(transport);
    transport.send = (to, message) => message.kind !== "verdicts" && send(to, message);
    await cluster.world.until("the join", () => pod.api?.ready() === true);
    cluster.world.isolate(pod.slot);
    await cluster.run(10_000);
    expect([featuresOf(cluster.world.node(pod.slot)).rollouts.revisions.view, pod.passesProbe]).toEqual([null, false]);
  });

  it("protects pods without the setting", async () => {
    const cluster = await failedRollout(2, CRASHING, { ...V1, options: { verifyRollouts: false } });
    expectStalled(cluster);
  });
});

describe("a proven revision", () => {
  async function provenBesideOld(): Promise<RolloutCluster> {
    const cluster = await runningTrial(V2);
    cluster.isPaused = true;
    await cluster.addPod(cluster.workload, V2);
    await cluster.until("the proof", () => cluster.verdicts("v2").join() === "proven");
    return cluster;
  }

  it("keeps leadership when an old sidecar restarts, or when its leader is evicted", async () => {
    const cluster = await provenBesideOld();
    cluster.podOf("v1").restartSidecar();
    await cluster.addPod(cluster.workload, V1);
    await cluster.run(15_000);
    cluster.leader.terminate();
    await cluster.run(5_000);
    expect([cluster.serving, cluster.drains("trial")]).toEqual(["v2", 1]);
  });

  it.each([
    ["tenure-run", "crashes"],
    ["library", "throws"],
  ] as const)("fails under %s if it %s while the previous revision has pods", async (kind, behavior) => {
    const cluster = await runningTrial({ ...CRASHING_LATER, kind, behavior });
    cluster.isPaused = true;
    await cluster.until("the proof", () => cluster.verdicts("v2").join() === "proven");
    await cluster.run(30_000);
    expect([cluster.verdicts("v2"), cluster.serving]).toEqual([["failed"], "v1"]);
    expect(cluster.podsOf("v2").map(({ isReady, starts }) => [isReady, starts])).toEqual([[false, 1]]);
  });

  it("gets no further trial once its proof is revoked, even in a new pod", async () => {
    const cluster = await runningTrial(CRASHING_LATER);
    cluster.isPaused = true;
    await cluster.until("the revocation", () => cluster.verdicts("v2").join() === "failed");
    cluster.podOf("v2").terminate();
    await cluster.run(10_000);
    const pod = await cluster.addPod(cluster.workload, CRASHING_LATER);
    await cluster.run(60_000);
    expect([cluster.drains("trial"), pod.starts, pod.isReady]).toEqual([1, 0, false]);
    // A sidecar of 0.20.0 recognizes a revoked proof by this ending.
    expect(cluster.statusIn(pod, "v2")?.reason).toMatch(/after a successful trial$/u);
  });

  it("stays failed if its stalled leader returns", async () => {
    const cluster = await provenBesideOld();
    cluster.leader.freezeApplication(15_000);
    await cluster.run(40_000);
    expect([cluster.verdicts("v2"), cluster.serving]).toEqual([["failed"], "v1"]);
  });

  it("regains its proof from a leader that was healthy before the verdict arrived", async () => {
    const template: Template = { ...V2, kind: "library", options: { trialDurationMs: 3_000 } };
    const cluster = await runningTrial(template);
    cluster.isPaused = true;
    await cluster.addPod(cluster.workload, template);
    for (const pod of cluster.podsOf("v1")) pod.behavior = "neverRequests";
    await cluster.run(25_000);
    cluster.leader.application?.crash("crashes");
    await cluster.run(10_000);
    expect(cluster.judgements.slice(-2).map(({ verdict }) => verdict)).toEqual(["failed", "proven"]);
  });

  it.each([true, false])(
    "reports while it fails too after a failed release, if verified: %s",
    async (verifyRollouts) => {
      const cluster = await runningTrial({ ...CRASHING, failsAfterMs: 2_000 }, { ...V1, options: { verifyRollouts } });
      const advice = (): string =>
        diagnose(cluster.overviewIn(cluster.podOf("v1")))
          .map(({ text }) => text)
          .join("\n");
      for (const pod of cluster.podsOf("v1")) pod.behavior = "crashes";
      await cluster.run(10_000);
      expect(advice()).toContain("revision v1 of app worked before the failed release, but now fails too");
      expect(advice()).not.toContain("Roll back");
      for (const pod of cluster.podsOf("v1")) pod.behavior = "works";
      await cluster.run(40_000);
      expect(advice()).not.toContain("fails too");
      expect(advice()).toContain("Roll back");
      expectStalled(cluster);
    },
  );

  it("keeps its proof if only a later revision has pods, so that a rollback stays possible", async () => {
    const cluster = await provenBesideOld();
    for (const pod of cluster.podsOf("v1")) pod.behavior = "crashes";
    void cluster.leader.api?.transfer(cluster.podOf("v1").name);
    await cluster.until("two crashes", () =>
      cluster.podsOf("v1").every(({ slot }) => cluster.world.node(slot).pod.failure !== null),
    );
    await cluster.run(5_000);
    expect(cluster.verdicts("v1")).toEqual(["proven"]);
  });
});

describe("no trial is awaited", () => {
  it.each(["hangs", "neverRequests"] as const)("by a first installation that %s", async (behavior) => {
    const cluster = new RolloutCluster(new CurrentHosts());
    cluster.workloads.push({ name: "app", kind: "StatefulSet", replicas: 3, template: { revision: "v1", behavior } });
    await cluster.untilComplete(15_000);
    expect(cluster.drains("trial")).toBe(0);
  });

  it("by an application that polls too rarely to be handed leadership", async () => {
    const cluster = await RolloutCluster.of(1, { ...SILENT, revision: "v1" });
    await pollAnonymously(cluster, 65_000, 2);
    expect(cluster.verdicts("v1")).toEqual(["untried"]);
    cluster.workload.template = SILENT;
    await cluster.untilComplete(10_000);
  });

  it.each([V2, SILENT])(
    "by a StatefulSet of one that $behavior, although the list has outlived its pod",
    async (next) => {
      const cluster = await RolloutCluster.of(1, V1, "StatefulSet");
      await cluster.install({ name: "other", kind: "Deployment", replicas: 2, template: { ...V1, revision: "o1" } });
      cluster.workload.template = next;
      await cluster.untilComplete(6_000);
      expect([cluster.verdicts("v1"), cluster.verdicts("v2")]).toEqual([["proven"], ["untried"]]);
    },
  );

  it("by new pods of a proven revision", async () => {
    const cluster = await RolloutCluster.of(1, V1);
    cluster.workload.replicas = 6;
    await cluster.untilComplete(5_000);
    expect([cluster.drains("trial"), cluster.outageMs]).toEqual([0, 0]);
  });

  it("by another workload that never requests leadership, or by a locks-only pod", async () => {
    const cluster = await RolloutCluster.of(2, V1);
    const template: Template = { revision: "web1", behavior: "neverRequests", options: { verifyRollouts: false } };
    const web = { name: "web", kind: "Deployment" as const, replicas: 2, template };
    cluster.workloads.push(web);
    for (const revision of ["web1", "web2", "web3"]) {
      web.template = revision === "web1" ? template : { ...template, revision, options: {} };
      await cluster.untilComplete(20_000);
    }
    cluster.isPaused = true;
    const job = await cluster.addPod(cluster.workload, { ...V2, options: { locksOnly: true } });
    await cluster.until("a ready pod", () => job.isReady, 5_000);
    expect([cluster.drains("trial"), cluster.outageMs]).toEqual([0, 0]);
  });

  it("after all pods have been lost", async () => {
    const cluster = await failedRollout(2);
    cluster.workload.template = V3;
    for (const pod of cluster.pods) {
      pod.restartSidecar();
      pod.terminate();
    }
    await cluster.untilComplete(60_000);
    await cluster.until("a leader", () => cluster.serving === "v3", 900_000);
    expect(cluster.drains("trial")).toBe(1);
  });
});
