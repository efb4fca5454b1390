/**
 * Node and API server failures, applied simultaneously to a group of three pods and a group of two, which relies on the
 * Lease for a failover. An application in each pod polls its sidecar.
 */
import { setTimeout as delay } from "node:timers/promises";
import { beforeAll, describe, expect, it } from "vitest";
import type { Claim } from "../support/oracle.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, machine, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { waitFor } from "../support/timeout.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";

const reason = faultSkipReason();
/** The bound for the group of two. A failover takes 2 s on an idle machine. */
const FAILOVER_MS = 10_000;
const OUTAGE_MS = 15_000;
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

/** The first node never fails. The group of two runs on the first and second nodes. */
const [STABLE, SECOND, THIRD] = ["node-1", "node-2", "node-3"] as const;
const TWO_NODES = {
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [
        { matchExpressions: [{ key: "kubernetes.io/hostname", operator: "In", values: [STABLE, SECOND] }] },
      ],
    },
  },
};

describe.skipIf(reason !== null)(`node and API server failures${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let three: Group;
  let two: Group;

  beforeAll(async () => {
    three = await Group.prepare("tenure-three");
    defer(() => three.checkAndRemove());
    two = await Group.prepare("tenure-two");
    defer(() => two.checkAndRemove());
    defer(() => machine("up"));
    const apart = ["--wait", "--set=workload.whenUnsatisfiable=DoNotSchedule"];
    const affinity = `--set-json=workload.affinity=${JSON.stringify(TWO_NODES)}`;
    await Promise.all([
      three.install("StatefulSet", ...apart),
      two.install("StatefulSet", ...apart, "--set=replicas=2", affinity),
    ]);
  });

  /**
   * Waits until all pods are running, and the Lease of the two-pod group has the tickets of both voters.
   */
  async function healthy(): Promise<void> {
    for (const { namespace } of [three, two]) {
      await namespace.kubectl("rollout", "status", "statefulset/app", TIMEOUT_FLAG);
    }
    await waitFor(
      async () => {
        const path = "jsonpath={.metadata.annotations.tenure/tickets}";
        const tickets = await two.namespace.kubectl("get", "lease", "app-peers", "-o", path);
        expect(tickets).toMatch(/^\S+ \S+$/u);
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );
  }

  /** Moves the lock to the pod on this node. */
  function holdOn(node: string, group: Group): Promise<Claim> {
    const { namespace } = group;
    return waitFor(
      async () => {
        const holder = await group.nextHolder(null);
        const onNode = ["get", "pods", "-l", "tenure/group=app", `--field-selector=spec.nodeName=${node}`];
        const pod = await namespace.kubectl(...onNode, "-o", "jsonpath={.items[0].metadata.name}");
        if (holder.name === pod) return holder;
        const transfer = ["node", "dist/main.js", "transfer", "--to", pod];
        await namespace.kubectl("exec", holder.name, "-c", "tenure", "--", ...transfer);
        throw new Error(`the leader was ${holder.name}, not ${pod}`);
      },
      CLUSTER_TIMEOUT_MS,
      1_000,
    );
  }

  it("fails over promptly when the leader's node is powered off, and recovers when it returns", async () => {
    await healthy();
    const [ofThree, ofTwo] = await Promise.all([holdOn(SECOND, three), holdOn(SECOND, two)]);
    await machine("halt", SECOND);
    await Promise.all([three.expectSuccessor(ofThree, 2 * FAILOVER_MS), two.expectSuccessor(ofTwo, FAILOVER_MS)]);
    await machine("up");
    await healthy();
  });

  it("fails over promptly when the leader of a two-pod group is force-deleted", async () => {
    const holder = await two.nextHolder(null);
    await two.namespace.kubectl("delete", "pod", holder.name, "--force", "--grace-period=0");
    await two.expectSuccessor(holder, FAILOVER_MS);
    await healthy();
  });

  it("keeps the leader during an API server outage, and three pods still fail over if a node is lost", async () => {
    const holder = await holdOn(THIRD, three);
    const ofTwo = await two.nextHolder(null);
    await machine("stop", "control", "apiserver");
    await delay(OUTAGE_MS);
    const lostMs = nowMs();
    await machine("halt", THIRD);
    await delay(OUTAGE_MS);
    const backMs = nowMs();
    await machine("start", "control", "apiserver");
    await machine("up");
    await healthy();

    const claims = await three.claims();
    const next = claims[claims.findIndex(({ token }) => token === holder.token) + 1];
    expect(claims.find(({ token }) => token === holder.token)?.untilMs).toBeGreaterThan(lostMs);
    expect(next?.fromMs).toBeGreaterThan(lostMs);
    expect(next?.fromMs).toBeLessThan(backMs);
    expect((await two.claims()).find(({ token }) => token === ofTwo.token)?.untilMs).toBeGreaterThan(backMs);
  });

  it("never has two holders", async () => {
    for (const group of [three, two]) {
      expectNoViolation(await group.violations());
      expect((await group.claims()).length).toBeGreaterThan(2);
    }
  });
});
