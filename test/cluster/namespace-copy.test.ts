/** Copies the objects of a running release into a second namespace, as Velero does. */
import { describe, expect, it } from "vitest";
import type { ClusterResponse } from "../../src/ports/application.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";

const reason = faultSkipReason();
const PODS = ["app-0", "app-1"];
const OBJECTS = [
  "serviceaccount/app",
  "role/app",
  "rolebinding/app",
  "secret/app-peers-tls",
  "service/app-peers",
  "service/app-leader",
  "statefulset/app",
];
/** The fields that the API server assigns. */
const ASSIGNED = new Set(["uid", "resourceVersion", "creationTimestamp", "clusterIPs", "status"]);

/** Changes the namespaces of the objects and of the RoleBinding's subjects, but not the one in TENURE_SERVICE. */
async function copyObjects(from: Group, to: Group): Promise<void> {
  const replacements = new Map([
    [from.namespace.name, to.namespace.name],
    [from.journal, to.journal],
  ]);
  const text = await from.namespace.kubectl("get", ...OBJECTS, "-o=json");
  const list = JSON.parse(text, (key, value: unknown) => {
    if (ASSIGNED.has(key) || (key === "clusterIP" && value !== "None")) return undefined;
    return typeof value === "string" ? (replacements.get(value) ?? value) : value;
  }) as object;
  expect(JSON.stringify(list)).toContain(`"app-peers.${from.namespace.name}.svc.cluster.local"`);
  await to.namespace.create(list);
}

async function expectOwnPods({ namespace }: Group): Promise<void> {
  const addresses = await namespace.kubectl("get", "pods", ...PODS, "-o=jsonpath={.items[*].status.podIP}");
  const { members, faults } = (await namespace.get("app-0", "/cluster")) as ClusterResponse;
  expect(members.map(({ address }) => address)).toHaveLength(PODS.length);
  expect(new Set(members.map(({ address }) => address))).toEqual(new Set(addresses.split(" ")));
  expect(faults).toEqual([]);
}

describe.skipIf(reason !== null)(`a copy of a namespace${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();

  it("forms its own group, and leaves the original's members and leader alone", async () => {
    const original = await Group.prepare("tenure-original");
    defer(() => original.checkAndRemove());
    const copy = await Group.prepare("tenure-copy");
    defer(() => copy.checkAndRemove());
    // A long lease keeps a stall of the machine from changing the leader.
    const values = `replicas=${PODS.length},lease.duration=10s`;
    await original.install("StatefulSet", `--set=${values}`, "--wait", TIMEOUT_FLAG);
    await waitFor(() => expectOwnPods(original), CLUSTER_TIMEOUT_MS, 2_000);
    const leader = await original.nextHolder(null);

    await copyObjects(original, copy);
    await copy.namespace.kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
    await copy.nextHolder(null);
    await waitFor(() => expectOwnPods(copy), CLUSTER_TIMEOUT_MS, 2_000);

    const groupIdOf = async ({ namespace }: Group): Promise<string | null> =>
      ((await namespace.get("app-0", "/cluster")) as ClusterResponse).groupId;
    const [originalId, copyId] = await Promise.all([original, copy].map(groupIdOf));
    assertSafety(() => expect(copyId).not.toBe(originalId));
    await expectOwnPods(original);
    expect(await original.nextHolder(null)).toMatchObject({ name: leader.name, token: leader.token });
  });
});
