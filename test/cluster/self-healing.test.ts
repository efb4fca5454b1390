/** Groups recover automatically from a force-deleted leader, scaling, and deletion of their Lease. */
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { Group } from "./support/group.ts";
import { clusterSkipReason } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { waitFor } from "../support/timeout.ts";

const reason = clusterSkipReason();
const PODS = ["pod", "--selector=tenure/group=app"];

describe.skipIf(reason !== null)(`a self-healing group${reason === null ? "" : ` (${reason})`}`, () => {
  let group: Group;
  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);

  beforeAll(async () => {
    group = await Group.prepare("tenure-heals");
    await group.install("StatefulSet", "--set=replicas=3");
    await kubectl("rollout", "status", "statefulset/app", "--timeout=2m");
  });

  afterAll(async () => {
    await group.checkAndRemove();
  });

  const scale = async (replicas: number): Promise<void> => {
    await kubectl("scale", "statefulset/app", `--replicas=${replicas}`);
    if (replicas > 0) await kubectl("rollout", "status", "statefulset/app", "--timeout=2m");
    else await kubectl("wait", "--for=delete", ...PODS, "--timeout=1m");
  };

  it("fails over when the leader is force-deleted", async () => {
    const holder = await group.nextHolder(null);
    await kubectl("delete", "pod", holder.name, "--force", "--grace-period=0");
    await group.nextHolder(holder, 15_000);
    await kubectl("rollout", "status", "statefulset/app", "--timeout=2m");
  });

  it("recreates a deleted Lease without losing leadership", async () => {
    const holder = await group.nextHolder(null);
    await kubectl("delete", "lease", "app-peers");
    await waitFor(() => kubectl("get", "lease", "app-peers"), 15_000);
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
    await group.nextHolder(holder, 15_000);
  });

  it("scales down to one pod and then up to five", async () => {
    await scale(1);
    await scale(5);
    expect(await group.namespace.helm("test", "app", "--logs")).toContain("leaders: 1 of 5 responding pods");
  });

  it("never has two holders", async () => {
    const claims = await group.claims();
    expect(claims.length).toBeGreaterThan(2);
    expectNoViolation(await group.violations());
  });
});
