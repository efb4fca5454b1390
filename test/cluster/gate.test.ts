/**
 * The gate's test on Kubernetes: the image and the chart with its default settings elect a leader, and replace it. The
 * verdict does not depend on speed, because the leader may change at any time. self-healing.test.ts limits the time.
 */
import { describe, expect, it, onTestFinished } from "vitest";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { Group } from "./support/group.ts";
import { clusterSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = clusterSkipReason();

describe.skipIf(reason !== null)(`a new installation${reason === null ? "" : ` (${reason})`}`, () => {
  it("fails over when the leader is force-deleted, and never has two holders", async () => {
    const group = await Group.prepare("tenure-gate");
    onTestFinished(() => group.checkAndRemove());
    const untilReady = (): Promise<string> =>
      group.namespace.kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
    await group.install("StatefulSet", "--set=replicas=3", TIMEOUT_FLAG);
    await untilReady();

    const holder = await group.nextHolder(null, HANG_TIMEOUT_MS);
    await group.namespace.kubectl("delete", "pod", holder.name, "--force", "--grace-period=0");
    expect((await group.nextHolder(holder, HANG_TIMEOUT_MS)).token).toBeGreaterThan(holder.token);
    await untilReady();
  });
});
