/** Where the votes of a group end up, and what the loss of a node costs then. Each node is a zone of its own. */
import { beforeAll, describe, expect, it } from "vitest";
import type { ClusterResponse } from "../../src/ports/application.ts";
import { Rendering } from "../support/chart/helm.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { runInject } from "../support/inject.ts";
import type { Claim } from "../support/oracle.ts";
import { expectWithin, WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { Group } from "./support/group.ts";
import { CODE, faultSkipReason, IMAGE, machine, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { FAILOVER_MS } from "./support/poller-release.ts";

const reason = faultSkipReason();
const suffix = reason === null ? "" : ` (${reason})`;
const [FIRST, ...OTHERS] = ["node-1", "node-2", "node-3"] as const;
/** Requests that are lower than the chart's defaults. */
const REQUESTS = "--set=sidecar.resources.requests.cpu=25m,sidecar.resources.requests.memory=64Mi";

async function nodeOf({ namespace }: Group, pod: string): Promise<string> {
  return namespace.kubectl("get", "pod", pod, "-o=jsonpath={.spec.nodeName}");
}

/** Waits until the nodes of the leader's voters, in alphabetical order, pass the check. */
function untilVoters(group: Group, check: (nodes: readonly string[]) => void): Promise<void> {
  const checkVoters = async (): Promise<void> => {
    const { members } = (await group.namespace.get((await group.nextHolder(null)).name, "/cluster")) as ClusterResponse;
    const voters = members.filter(({ voter }) => voter);
    check((await Promise.all(voters.map(({ name }) => nodeOf(group, name)))).toSorted());
  };
  return waitFor(checkVoters, WAIT_TIMEOUT_MS, 2_000);
}

/** Many pods that start together stall the machine. That stretches the lease for a minute, which slows any failover. */
function untilNormalLease({ namespace }: Group, holder: Claim): Promise<void> {
  const checkLease = async (): Promise<void> => {
    const cluster = (await namespace.get(holder.name, "/cluster")) as ClusterResponse;
    expect(cluster.currentLeaseDurationMs).toBe(cluster.leaseDurationMs);
  };
  return waitFor(checkLease, WAIT_TIMEOUT_MS, 2_000);
}

/** Halts the node until a pod elsewhere leads. */
async function expectFailoverFrom(group: Group, holder: Claim, node: string): Promise<void> {
  await untilNormalLease(group, holder);
  await machine("halt", node);
  try {
    const successor = await group.expectSuccessor(holder, FAILOVER_MS);
    expect(await nodeOf(group, successor.name)).not.toBe(node);
  } finally {
    await machine("up");
  }
}

describe.skipIf(reason !== null)(`a DaemonSet${suffix}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  const untilSettled = async (): Promise<void> => {
    await group.namespace.kubectl("rollout", "status", "daemonset/agent", TIMEOUT_FLAG);
    await untilVoters(group, (nodes) => expect(nodes).toEqual([FIRST, ...OTHERS]));
  };

  beforeAll(async () => {
    group = await Group.prepare("tenure-daemonset");
    defer(() => group.checkAndRemove());
    const container = {
      name: "agent",
      image: IMAGE,
      command: ["node", `${CODE}/application.mjs`],
      env: [
        { name: "JOURNAL", value: group.journal },
        { name: "POD", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
      ],
      volumeMounts: [
        { name: "code", mountPath: CODE },
        { name: "journal", mountPath: group.journal },
      ],
    };
    const volumes = [
      { name: "code", configMap: { name: "code" } },
      { name: "journal", hostPath: { path: group.journal } },
    ];
    const template = {
      metadata: { labels: { app: "agent", "tenure/max-members": "16" } },
      spec: { containers: [container], volumes },
    };
    const daemonSet = {
      apiVersion: "apps/v1",
      kind: "DaemonSet",
      metadata: { name: "agent", namespace: group.namespace.name },
      spec: { selector: { matchLabels: { app: "agent" } }, template },
    };
    const { status, stdout, stderr } = await runInject([daemonSet], ["--group=agent", `--image=${IMAGE}`]);
    expect(status, stderr).toBe(0);
    for (const object of new Rendering(stdout).objects) await group.namespace.create(object);
    await untilSettled();
  });

  it("moves the work through a rollout", async () => {
    const holder = await group.nextHolder(null);
    await group.namespace.kubectl("rollout", "restart", "daemonset/agent");
    await untilSettled();
    await group.expectSuccessor(holder, FAILOVER_MS);
  });

  it("fails over when the leader's node halts, and takes its pod back", async () => {
    const holder = await group.nextHolder(null);
    await expectFailoverFrom(group, holder, await nodeOf(group, holder.name));
    await untilSettled();
  });
});

describe.skipIf(reason !== null)(`eight pods that start on one node${suffix}`, () => {
  const defer = cleanUpAfterAll();

  it("lose no more time to that node's failure than to a leader's crash, once other nodes have pods", async () => {
    const group = await Group.prepare("tenure-first-node");
    defer(() => group.checkAndRemove());
    const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
    defer(() => kubectl("uncordon", ...OTHERS));
    await kubectl("cordon", ...OTHERS);
    await group.install("Deployment", "--set=replicas=8,maxMembers=8", REQUESTS, "--wait", TIMEOUT_FLAG);
    await untilVoters(group, (nodes) => expect(nodes).toEqual(Array.from({ length: 5 }, () => FIRST)));

    // The group is full, so the new pods get a vote only because they are on other nodes.
    await kubectl("uncordon", ...OTHERS);
    await kubectl("scale", "deployment/app", "--replicas=12");
    await kubectl("rollout", "status", "deployment/app", TIMEOUT_FLAG);
    await untilVoters(group, (nodes) => {
      expect(nodes).toHaveLength(5);
      expect(nodes.filter((node) => node === FIRST).length).toBeLessThan(3);
    });

    const holder = await group.nextHolder(null);
    expect(await nodeOf(group, holder.name)).toBe(FIRST);
    await expectFailoverFrom(group, holder, FIRST);
  });
});

describe.skipIf(reason !== null)(`a preferred zone that has five of eight pods${suffix}`, () => {
  const defer = cleanUpAfterAll();

  it("leads, and costs an ordinary failover when it is halted", async () => {
    const group = await Group.prepare("tenure-preferred-zone");
    defer(() => group.checkAndRemove());
    const { namespace } = group;
    const preference = { name: "topology.kubernetes.io/zone", values: { "zone-1": 100 } };
    defer(() => namespace.kubectl("uncordon", ...OTHERS));
    await namespace.kubectl("cordon", ...OTHERS);
    const values = ["--set=replicas=5", `--set-json=leader.priorityByLabel=${JSON.stringify(preference)}`, REQUESTS];
    await group.install("Deployment", ...values, "--wait", TIMEOUT_FLAG);

    await namespace.kubectl("uncordon", ...OTHERS);
    await namespace.kubectl("scale", "deployment/app", "--replicas=8");
    await namespace.kubectl("rollout", "status", "deployment/app", TIMEOUT_FLAG);
    await untilVoters(group, (nodes) => expect([nodes.length, nodes.lastIndexOf(FIRST)]).toEqual([5, 1]));

    const holder = await group.nextHolder(null);
    const { members } = (await namespace.get(holder.name, "/cluster")) as ClusterResponse;
    expect(members.find(({ name }) => name === holder.name)).toMatchObject({ zone: "zone-1", priority: 100 });
    await expectFailoverFrom(group, holder, FIRST);
  });
});

describe.skipIf(reason !== null)(`six pods with two witnesses${suffix}`, () => {
  const defer = cleanUpAfterAll();

  it("have a successor within 15 s of its start when all six are lost at once", async () => {
    const group = await Group.prepare("tenure-six-lost");
    defer(() => group.checkAndRemove());
    const { namespace } = group;
    defer(() => namespace.kubectl("uncordon", ...OTHERS));
    defer(() => namespace.kubectl("label", "node", ...OTHERS, "pool-"));
    await namespace.kubectl("cordon", ...OTHERS);
    await namespace.kubectl("label", "node", ...OTHERS, "pool=stable");
    await group.install(
      "Deployment",
      "--set=replicas=6,witness.enabled=true,witness.nodeSelector.pool=stable",
      REQUESTS,
    );
    await namespace.kubectl("rollout", "status", "deployment/app", TIMEOUT_FLAG);

    // The witnesses arrive when all five seats are taken.
    await namespace.kubectl("uncordon", ...OTHERS);
    await untilVoters(group, (nodes) => expect([nodes.length, nodes.lastIndexOf(FIRST)]).toEqual([5, 2]));
    const holder = await group.nextHolder(null);

    defer(() => namespace.kubectl("uncordon", FIRST));
    defer(() => machine("up"));
    await namespace.kubectl("cordon", FIRST);
    await machine("halt", FIRST);
    await namespace.kubectl("delete", "pods", "-l", "tenure/group=app", "--force", "--grace-period=0");
    const successor = await group.expectSuccessor(holder, 60_000);

    const ledAt = Date.now();
    const path = "-o=jsonpath={.status.initContainerStatuses[0].state.running.startedAt}";
    const startedAt = Date.parse(await namespace.kubectl("get", "pod", successor.name, path));
    console.log(`that was at most ${ledAt - startedAt} ms after its sidecar had started`);
    expectWithin("the recovery", ledAt - startedAt, 15_000);
  });
});
