/** The chart of the installation page with six pods, of which `maxMembers` lets only three join the group. */
import { beforeAll, describe, expect, it } from "vitest";
import type { ClusterResponse } from "../../src/ports/application.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { WAIT_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { expectShortPauses, FAILOVER_MS, PollerRelease, pollerSkipReason } from "./support/poller-release.ts";

const reason = pollerSkipReason();
const MAX_MEMBERS = 3;
/** A pod that waits outside must first notice that there is room, and join. */
const SUCCESSION_MS = 10_000;

describe.skipIf(reason !== null)(`more pods than members${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let shop: PollerRelease;

  /** Waits until the group is full of current pods, and every other pod names its leader. Returns the members. */
  const waitForMembers = (): Promise<readonly string[]> =>
    waitFor(
      async () => {
        const { name: leader } = await shop.group.nextHolder(null);
        const pods = await shop.ofPods(".metadata.name");
        const { members } = (await shop.group.namespace.get(leader, "/cluster")) as ClusterResponse;
        const voters = members.filter(({ voter }) => voter).map(({ name }) => name);
        expect([members.length, voters.length]).toEqual([MAX_MEMBERS, MAX_MEMBERS]);
        expect(pods).toEqual(expect.arrayContaining(voters));
        for (const pod of pods.filter((each) => !voters.includes(each))) {
          expect(await shop.group.namespace.get(pod, "/leader")).toMatchObject({ isLeader: false, name: leader });
        }
        return voters;
      },
      WAIT_TIMEOUT_MS,
      2_000,
    );

  beforeAll(async () => {
    shop = await PollerRelease.prepare("tenure-max-members", defer);
    await shop.deploy(`replicaCount=6,tenure.maxMembers=${MAX_MEMBERS}`);
  });

  it("starts the application in every pod, and reports the waiting pods as healthy", async () => {
    const members = await waitForMembers();
    expect(await shop.timesOf("startedMs", 0)).toHaveLength(6);
    const waiting = (await shop.ofPods(".metadata.name")).find((pod) => !members.includes(pod)) ?? "";
    const status = await shop.kubectl("exec", waiting, "-c", "tenure", "--", "tenure", "status");
    expect(status).toContain("waiting outside the group");
    expect(status).not.toMatch(/^trouble/mu);
    await shop.expectNoPage();
  });

  it("completes a rollout", async () => {
    const pauseMs = await shop.pauseDuring(() => shop.deploy("podAnnotations.release=second"));
    await waitForMembers();
    await shop.expectNoPage();
    expectShortPauses("a rollout", [pauseMs], SUCCESSION_MS);
  });

  it("fails over as quickly as three pods when the leader crashes", async () => {
    const pauseMs = await shop.pauseDuring(() => shop.crash("application", "sidecar"));
    await waitForMembers();
    expectShortPauses("a crash", [pauseMs], FAILOVER_MS);
  });

  it("moves the work to the waiting pods when a scale-down removes every member", async () => {
    const members = await waitForMembers();
    await shop.kubectl("annotate", "pods", ...members, "controller.kubernetes.io/pod-deletion-cost=-1");
    const pauseMs = await shop.pauseDuring(() => shop.deploy(`replicaCount=${MAX_MEMBERS}`));
    expect((await waitForMembers()).filter((pod) => members.includes(pod))).toEqual([]);
    await shop.expectNoPage();
    expectShortPauses("a scale-down", [pauseMs], SUCCESSION_MS);
  });
});
