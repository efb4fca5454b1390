/** Groups recover automatically from a force-deleted leader, scaling, and deletion of their Lease. */
import { beforeAll, describe, expect, it } from "vitest";
import { Group } from "./support/group.ts";
import { clusterSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = clusterSkipReason();
const PODS = ["pod", "--selector=tenure/group=app"];

describe.skipIf(reason !== null)(`a self-healing group${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);

  beforeAll(async () => {
    group = await Group.prepare("tenure-heals");
    defer(() => group.checkAndRemove());
    await group.install("StatefulSet", "--set=replicas=3");
    await kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
  });

  const scale = async (replicas: number): Promise<void> => {
    await kubectl("scale", "statefulset/app", `--replicas=${replicas}`);
    if (replicas > 0) await kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
    else await kubectl("wait", "--for=delete", ...PODS, TIMEOUT_FLAG);
  };

  it("fails over when the leader is force-deleted", async () => {
    const holder = await group.nextHolder(null);
    await kubectl("delete", "pod", holder.name, "--force", "--grace-period=0");
    await group.expectSuccessor(holder, 15_000);
    await kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
  });

  it("recreates a deleted Lease without losing leadership", async () => {
    const holder = await group.nextHolder(null);
    await kubectl("delete", "lease", "app-peers");
    await waitFor(() => kubectl("get", "lease", "app-peers"));
    expect((await group.nextHolder(null)).token).toBe(holder.token);
  });

  it("scales to zero and back, because the last pod releases the group lease", async () => {
    const holder = await group.nextHolder(null);
    const logs = Promise.all(
      ["app-0", "app-1", "app-2"].map((pod) =>
        kubectl("logs", "--follow", pod, "-c", "tenure", "--prefix", "--tail=0").catch(String),
      ),
    );
    await scale(0);
    const released = await kubectl("get", "lease", "app-peers", "-o=jsonpath={.metadata.annotations.tenure/released}");
    expect(released, `the sidecars logged:\n${(await logs).join("")}`).toBe("true");
    await scale(3);
    await group.nextHolder(holder);
  });

  it("scales down to one pod and then up to five", async () => {
    await scale(1);
    await scale(5);
    await group.expectHelmTest(5);
  });

  it("never has two holders", async () => {
    expectNoViolation(await group.violations());
    expect((await group.claims()).length).toBeGreaterThan(2);
  });
});
