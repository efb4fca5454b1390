/**
 * One node fails, with the default settings. The first group loses both followers, the second its leader and one
 * follower, and the third its only pod. So does the fourth, which has a witness on another node.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import type { Claim } from "../support/oracle.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, machine } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
const [STABLE, FAILING] = ["node-1", "node-3"] as const;
/** A tenth of the group lease. Recovery takes 10 s on an idle machine. */
const RECOVERY_MS = 30_000;
const PLUGIN = join(import.meta.dirname, "../../clients/kubectl/kubectl-tenure");

const defer = cleanUpAfterAll();

/** Installs a group whose pod i runs on `nodes[i]`. Pod 0 starts first and so becomes the leader. */
async function installOn(name: string, nodes: readonly string[], ...args: readonly string[]): Promise<Group> {
  const group = await Group.prepare(name);
  defer(() => group.checkAndRemove());
  const { namespace } = group;
  await group.install("StatefulSet", "--set=replicas=0", ...args);
  const spec = { replicas: nodes.length, template: { spec: { schedulerName: "manual" } } };
  await namespace.kubectl("patch", "statefulset/app", "-p", JSON.stringify({ spec }));
  for (const [index, node] of nodes.entries()) {
    await namespace.bind(`app-${index}`, node);
    await group.nextHolder(null);
  }
  return group;
}

async function installWithWitness(): Promise<Group> {
  const selector = `--set-json=witness.nodeSelector={"kubernetes.io/hostname":"${STABLE}"}`;
  const values = ["--set=witness.enabled=true,networkPolicy.enabled=true,networkPolicy.openOtherPorts=true", selector];
  const group = await installOn("tenure-witness", [FAILING], ...values);
  await group.namespace.kubectl("scale", "deployment/app-witness", "--replicas=1");
  await group.namespace.kubectl("rollout", "status", "deployment/app-witness");
  await waitForTickets(group, 2);
  return group;
}

async function replaceOnlyPod({ namespace }: Group): Promise<void> {
  await namespace.kubectl("delete", "pod", "app-0", "--force", "--grace-period=0");
  await namespace.bind("app-0", STABLE);
}

async function waitForTickets({ namespace }: Group, count: number): Promise<void> {
  const path = "jsonpath={.metadata.annotations.tenure/tickets}";
  const check = async (): Promise<void> => {
    expect((await namespace.kubectl("get", "lease", "app-peers", "-o", path)).split(" ")).toHaveLength(count);
  };
  await waitFor(check, CLUSTER_TIMEOUT_MS, 500);
}

describe.skipIf(reason !== null)(`quorum loss${reason === null ? "" : ` (${reason})`}`, () => {
  let groups: readonly Group[];
  let lost: Group;
  let witnessed: Group;
  let holders: readonly Claim[];
  let lostHolder: Claim;

  beforeAll(async () => {
    [lost, witnessed, ...groups] = await Promise.all([
      installOn("tenure-lost", [FAILING]),
      installWithWitness(),
      installOn("tenure-followers", [STABLE, FAILING, FAILING]),
      installOn("tenure-leader", [FAILING, FAILING, STABLE]),
    ]);
    await Promise.all(groups.map((group) => waitForTickets(group, 3)));
    holders = await Promise.all(groups.map((group) => group.nextHolder(null)));
    lostHolder = await lost.nextHolder(null);
    defer(() => machine("up"));
    await machine("halt", FAILING);
    // The new pod takes half a minute to find that its group is lost. The first tests run in the meantime.
    await replaceOnlyPod(lost);
  });

  it("recovers long before the group lease expires, whether the survivor was the leader or a follower", async () => {
    expect(holders.map(({ name }) => name)).toEqual(["app-0", "app-0"]);
    const successors = groups.map(async (group, index) => {
      const next = await group.expectSuccessor(holders[index] ?? expect.fail("no holder"), RECOVERY_MS);
      expectNoViolation(await group.violations());
      return next.name;
    });
    expect(await Promise.all(successors)).toEqual(["app-0", "app-2"]);
  });

  it("lets the replacement of the only pod lead without a wait if the group has a witness", async () => {
    const { namespace } = witnessed;
    const holder = await witnessed.nextHolder(null);
    await replaceOnlyPod(witnessed);
    await witnessed.nextHolder(holder);
    const path = "jsonpath={.status.initContainerStatuses[0].state.running.startedAt}";
    const startedAt = Date.parse(await namespace.kubectl("get", "pod", "app-0", "-o", path));
    expectWithin("the recovery", Date.now() - startedAt, RECOVERY_MS);
    // The witness may have released the group, and then joins the replacement's.
    await waitFor(async () => {
      const status = await namespace.kubectl("exec", "statefulset/app", "-c", "tenure", "--", "tenure", "status");
      expect(status).toMatch(/^app-witness-\S+ +follower, witness +voter/mu);
    }, CLUSTER_TIMEOUT_MS);
  });

  it("starts the application after the loss of all pods, and recover ends the wait", async () => {
    const { namespace } = lost;
    await namespace.kubectl("wait", "--for=condition=Ready", "pod/app-0", "--timeout=80s");
    const groupId = "jsonpath={.metadata.annotations.tenure/group}";
    const confirmation = (await namespace.kubectl("get", "lease", "app-peers", "-o", groupId)).slice(0, 8);
    await expect(namespace.run(PLUGIN, "recover")).rejects.toThrow(`--confirm ${confirmation}`);
    expect((await lost.nextHolder(null)).token).toBe(lostHolder.token);
    expect(await namespace.run(PLUGIN, "recover", "--confirm", confirmation)).toContain("released the lost group");
    await lost.nextHolder(lostHolder, RECOVERY_MS);
  });
});
