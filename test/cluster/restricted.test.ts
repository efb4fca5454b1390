/**
 * A restricted cluster: the namespace has a numeric name and a quota that requires limits on every container, and one
 * node is tainted. The high-availability preset must run there, and nodes must remain drainable.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { CHART } from "../support/chart/helm.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, clusterSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = clusterSkipReason();
const TAINT = "team=other:NoSchedule";
const LIMITS = { limits: { cpu: "1", memory: "256Mi" }, requests: { cpu: "50m", memory: "64Mi" } };

describe.skipIf(reason !== null)(`a restricted cluster${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
  const awaitRollout = (): Promise<string> => kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);

  beforeAll(async () => {
    group = await Group.prepare("");
    defer(() => group.checkAndRemove());
    const tainted = await kubectl("get", "nodes", "-o", "jsonpath={.items[0].metadata.name}");
    await kubectl("taint", "node", tainted, TAINT);
    defer(() => kubectl("taint", "node", tainted, `${TAINT}-`));
    await kubectl("create", "quota", "limits", "--hard=limits.cpu=30,limits.memory=20Gi");
    const resources = ["sidecar", "workload"].map((part) => `--set-json=${part}.resources=${JSON.stringify(LIMITS)}`);
    // Use a long lease, because five pods share two nodes on a machine that may be busy.
    const values = "--set=lease.duration=10s,commonLabels.rules=strict";
    await group.install("StatefulSet", "-f", join(CHART, "values-ha.yaml"), values, ...resources);
    await awaitRollout();
  });

  it("runs all five pods and reports one leader", async () => {
    await group.expectHelmTest(5);
  });

  it("hands over promptly when the leader's node is drained", async () => {
    const holder = await group.nextHolder(null);
    const drained = await kubectl("get", "pod", holder.name, "-o", "jsonpath={.spec.nodeName}");
    defer(() => kubectl("uncordon", drained));
    // Drain only this group's pods, because pods of other tests may run on the same node.
    const pods = ["--pod-selector=rules=strict", "--delete-emptydir-data"];
    await kubectl("drain", drained, ...pods, TIMEOUT_FLAG);
    await group.expectSuccessor(holder, 15_000);
    await awaitRollout();
    expectNoViolation(await group.violations());
  });

  it("recreates a deleted certificate Secret", async () => {
    await kubectl("delete", "secret", "app-peers-tls");
    await kubectl("create", "job", "certs-again", "--from=cronjob/app-certs");
    // Poll, because `kubectl wait --for=create` requires kubectl 1.31.
    await waitFor(() => kubectl("get", "secret", "app-peers-tls"), CLUSTER_TIMEOUT_MS, 500);
    await kubectl("delete", "pod", "app-0");
    const running = "-o=jsonpath={.status.initContainerStatuses[0].state.running}";
    await waitFor(
      async () => expect(await kubectl("get", "pod", "app-0", running)).not.toBe(""),
      CLUSTER_TIMEOUT_MS,
      1_000,
    );
    // The new pod now has another CA than its peers. A change to a pod makes the kubelet deliver the Secret at once,
    // instead of within 90 s.
    await kubectl("annotate", "pods", "--selector=tenure/group=app", "refreshed=true");
    await awaitRollout();
  });
});
