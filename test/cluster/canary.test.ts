/**
 * A canary release with the label tenure/eligible. The test stands in for the Argo Rollouts controller, and scales and
 * relabels ReplicaSets in the order of its source, without the label tenure/promoted.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, clusterSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { nowMs } from "./support/poller-release.ts";

const reason = clusterSkipReason();
const HASH = "rollouts-pod-template-hash";
const ELIGIBLE = "tenure/eligible";
/** Kubernetes promises a changed label only by the pod's next periodic sync, which can take this long. */
const LABEL_DELAY_MS = 90_000;

interface Template {
  readonly metadata: { readonly labels: object };
}

describe.skipIf(reason !== null)(`a canary release${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;
  let template: Template;

  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
  const scaleDown = (revision: string): Promise<string> => kubectl("scale", `replicaset/${revision}`, "--replicas=0");
  const expectNoWorkIn = async (revision: string): Promise<void> => {
    const claims = await group.claims();
    assertSafety(() => expect(claims.filter(({ name }) => name.startsWith(revision))).toEqual([]));
  };

  async function deploy(revision: string, replicas: number, eligible: boolean): Promise<void> {
    const selector = { [HASH]: revision };
    const labels = { ...template.metadata.labels, ...selector, [ELIGIBLE]: String(eligible) };
    await group.namespace.create({
      apiVersion: "apps/v1",
      kind: "ReplicaSet",
      metadata: { name: revision, labels: selector },
      spec: { replicas, selector: { matchLabels: selector }, template: { ...template, metadata: { labels } } },
    });
    await kubectl("wait", `--for=jsonpath={.status.readyReplicas}=${replicas}`, `replicaset/${revision}`, TIMEOUT_FLAG);
  }

  beforeAll(async () => {
    group = await Group.prepare("tenure-canary");
    defer(() => group.checkAndRemove());
    await group.install("Deployment", "--set=replicas=0");
    template = JSON.parse(await kubectl("get", "deployment/app", "-o=jsonpath={.spec.template}")) as Template;
    await deploy("stable", 2, true);
  });

  it("never works if it is aborted, even when the leader's pod is deleted", async () => {
    await deploy("aborted", 1, false);
    const leader = await group.nextHolder(null);
    await kubectl("delete", "pod", leader.name, TIMEOUT_FLAG);
    await group.nextHolder(leader);
    await scaleDown("aborted");
    await kubectl("wait", "--for=delete", "pod", `--selector=${HASH}=aborted`, TIMEOUT_FLAG);
    await expectNoWorkIn("aborted");
  });

  it("works only once it is promoted", async () => {
    await deploy("promoted", 2, false);
    await expectNoWorkIn("promoted");
    const before = await group.nextHolder(null);
    // Without a traffic router, the controller scales the stable pods down first, and relabels in its next pass.
    await scaleDown("stable");
    const promotedMs = nowMs();
    const patch = { spec: { template: { metadata: { labels: { [ELIGIBLE]: "true" } } } } };
    await kubectl("patch", "replicaset/promoted", `--patch=${JSON.stringify(patch)}`);
    await kubectl("label", "pods", `--selector=${HASH}=promoted`, "--overwrite", `${ELIGIBLE}=true`);
    const claims = await waitFor(
      async () => {
        const since = (await group.claims()).filter(({ token }) => token >= before.token);
        expect(since.at(-1)?.name).toMatch(/^promoted/u);
        return since;
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );
    const first = claims.findIndex(({ name }) => name.startsWith("promoted"));
    const [stoppedMs = 0, startedMs = 0] = [claims[first - 1]?.untilMs, claims[first]?.fromMs];
    assertSafety(() => expect(startedMs).toBeGreaterThan(promotedMs));
    console.log(`the promotion left the group without a leader for ${Math.round(startedMs - stoppedMs)} ms`);
    expectWithin("the time without a leader", startedMs - stoppedMs, LABEL_DELAY_MS);
  });

  it("moves the work when kubectl labels the leader, and admits that pod when the label is removed", async () => {
    for (let round = 0; round < 3; round++) {
      const leader = await group.nextHolder(null);
      await kubectl("label", "pod", leader.name, "--overwrite", `${ELIGIBLE}=false`);
      const labeledMs = nowMs();
      const successor = await group.nextHolder(leader, CLUSTER_TIMEOUT_MS);
      console.log(`another pod led ${Math.round(successor.fromMs - labeledMs)} ms after the leader was labeled`);
      expectWithin("the exclusion", successor.fromMs - labeledMs, LABEL_DELAY_MS);
      const status = await group.namespace.get(leader.name, "/leader");
      expect(status).toMatchObject({ reason: "ineligible", excludedBy: `${ELIGIBLE}=false` });
      await kubectl("label", "pod", leader.name, `${ELIGIBLE}-`);
      const isAdmitted = async (): Promise<void> =>
        expect(await group.namespace.get(leader.name, "/eligibility")).toEqual({ eligible: true });
      await waitFor(isAdmitted, CLUSTER_TIMEOUT_MS, 1_000);
    }
  });
});
