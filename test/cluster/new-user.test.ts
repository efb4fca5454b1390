/**
 * A user who has read only the README, the installation page and the page on Prometheus. The chart, the poll and the
 * scrape configuration come from those pages, and the test judges what that user sees: the work and the alerts.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { TIMEOUT_FLAG } from "./support/kubernetes.ts";
import {
  expectShortPauses,
  FAILOVER_MS,
  LABEL,
  nowMs,
  PollerRelease,
  pollerSkipReason,
} from "./support/poller-release.ts";

const reason = pollerSkipReason();

describe.skipIf(reason !== null)(`a new user${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let shop: PollerRelease;

  beforeAll(async () => {
    shop = await PollerRelease.prepare("tenure-new-user", defer);
    await shop.deploy("podAnnotations.release=first");
    await shop.group.nextHolder(null);
    await shop.expectNoPage();
  });

  it("deploys releases, which keep the pods apart", async () => {
    const pausesMs = [];
    for (const release of ["second", "third"]) {
      pausesMs.push(await shop.pauseDuring(() => shop.deploy(`podAnnotations.release=${release}`)));
      expect(await shop.ofPods(".spec.nodeName")).toEqual(["node-1", "node-2", "node-3"]);
    }
    await shop.expectNoPage();
    expectShortPauses("a release", pausesMs, FAILOVER_MS);
  });

  it("drains the leader's node", async () => {
    const { node } = await shop.leader();
    const pauseMs = await shop.pauseDuring(async () => {
      try {
        // The selector spares the cluster's DNS pods, which later tests expect on separate nodes.
        await shop.kubectl("drain", node, `--pod-selector=${LABEL}`, "--delete-emptydir-data", TIMEOUT_FLAG);
        await shop.waitForPods();
      } finally {
        await shop.kubectl("uncordon", node);
      }
    });
    expect(await shop.ofPods(".spec.nodeName")).not.toContain(node);
    await shop.expectNoPage();
    expectShortPauses("a drain", [pauseMs], FAILOVER_MS);
  });

  it("scales to one pod, to zero and back", async () => {
    const downMs = await shop.pauseDuring(() => shop.deploy("replicaCount=1"));
    await shop.expectNoPage();
    await shop.deploy("replicaCount=0");
    await shop.expectNoPage();
    const stoppedMs = nowMs();
    await shop.deploy("replicaCount=3");
    const [startedMs = Number.NaN] = await shop.timesOf("startedMs", stoppedMs);
    const upMs = await shop.longestPause(startedMs);
    await shop.expectNoPage();
    expectShortPauses("scaling", [downMs, upMs], FAILOVER_MS);
  });

  it("moves the work when the leader's application crashes", async () => {
    const crash = (): Promise<number> => shop.pauseDuring(() => shop.crash("application"));
    // The kubelet restarts a container at once after its first crash, which would hide a slow failover.
    const pausesMs = [await crash(), await crash()];
    await shop.expectNoPage();
    expectShortPauses("a crash", pausesMs, FAILOVER_MS);
  });

  it("is warned when a release never polls", async () => {
    await shop.waitForPollingHistory();
    await shop.deploy("pollUrl=");
    await shop.expectWarning("TenureLeaderIdle");
    await shop.expectNoPage();
  });
});
