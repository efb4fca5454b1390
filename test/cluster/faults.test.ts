/**
 * Node and API server failures, applied simultaneously to a group of three pods and a group of two, which relies on the
 * Lease for a failover. An application in each pod polls its sidecar.
 */
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Claim } from "../support/oracle.ts";
import { Group } from "./support/group.ts";
import { machine, faultSkipReason } from "./support/kubernetes.ts";
import { expectNoViolation } from "../support/violation.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";

const reason = faultSkipReason();
/** Far shorter than the group lease. A failover takes 2 s on an idle machine. */
const TIMEOUT_MS = 20_000;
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
  let three: Group;
  let two: Group;

  beforeAll(async () => {
    [three, two] = await Promise.all([Group.prepare("tenure-three"), Group.prepare("tenure-two")]);
    const apart = ["--wait", "--set=workload.whenUnsatisfiable=DoNotSchedule"];
    const affinity = `--set-json=workload.affinity=${JSON.stringify(TWO_NODES)}`;
    await Promise.all([
      three.install("StatefulSet", ...apart),
      two.install("StatefulSet", ...apart, "--set=replicas=2", affinity),
    ]);
  });

  afterAll(async () => {
    await machine("up");
    await Promise.all([three.checkAndRemove(), two.checkAndRemove()]);
  });

  /**
   * Waits until all pods are running, and the Lease of the two-pod group has the tickets of both voters.
   */
  async function healthy(): Promise<void> {
    for (const { namespace } of [three, two]) {
      await namespace.kubectl("rollout", "status", "statefulset/app", "--timeout=3m");
    }
    await waitFor(
      async () => {
        const path = "jsonpath={.metadata.annotations.tenure/tickets}";
        const tickets = await two.namespace.kubectl("get", "lease", "app-peers", "-o", path);
        expect(tickets).toMatch(/^\S+ \S+$/u);
      },
      120_000,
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
      120_000,
      1_000,
    );
  }

  /** Checks the time during which neither application of the two-pod group could act. */
  async function expectSuccessor(before: Claim): Promise<void> {
    const next = await two.nextHolder(before, TIMEOUT_MS);
    const last = (await two.claims()).find(({ token }) => token === before.token);
    const ms = next.fromMs - (last?.untilMs ?? 0);
    console.log(`${next.name} became the leader ${Math.round(ms)} ms after the last deadline of ${before.name}`);
    expectWithin("the failover", ms, 10_000);
  }

  it("fails over promptly when the leader's node is powered off, and recovers when it returns", async () => {
    await healthy();
    const [ofThree, ofTwo] = await Promise.all([holdOn(SECOND, three), holdOn(SECOND, two)]);
    await machine("halt", SECOND);
    await Promise.all([three.nextHolder(ofThree, TIMEOUT_MS), expectSuccessor(ofTwo)]);
    await machine("up");
    await healthy();
  });

  it("fails over promptly when the leader of a two-pod group is force-deleted", async () => {
    const holder = await two.nextHolder(null);
    await two.namespace.kubectl("delete", "pod", holder.name, "--force", "--grace-period=0");
    await expectSuccessor(holder);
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
      expect((await group.claims()).length).toBeGreaterThan(2);
      expectNoViolation(await group.violations());
    }
  });
});
