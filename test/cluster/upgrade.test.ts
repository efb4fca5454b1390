/**
 * Upgrades an installation of the last release, rolls it back and upgrades it again, while an application in each pod
 * polls for leadership. The commands are those of docs/operations/upgrading.md.
 */
import { beforeAll, describe, expect, it } from "vitest";
import type { JobListing, JobListResponse } from "../../src/features/jobs/api.ts";
import type { ClusterResponse } from "../../src/ports/application.ts";
import { cleanUpAfterAll } from "../support/cleanup.ts";
import { expectWithin, waitFor } from "../support/timeout.ts";
import { assertSafety, expectNoViolation } from "../support/violation.ts";
import { Group } from "./support/group.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import { installLastRelease, roll, ROLLOUTS } from "./support/upgrade.ts";

const reason = faultSkipReason();
const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const MAX_HANDOVER_MS = 5_000;
const DUE = new Date().toISOString();

/** A line that a program under tenure-run has written to the journal. `atMs` is on the wall clock. */
interface Entry {
  readonly lock: string;
  readonly token: number;
  readonly atMs: number;
}

const writeEntry = (lock: string): string =>
  `fs.appendFileSync(process.env.JOURNAL, JSON.stringify({
    lock: "${lock}", token: Number(process.env.TENURE_TOKEN), atMs: Date.now() }) + "\\n")`;

describe.skipIf(reason !== null)(`an installation of the last release${reason === null ? "" : ` (${reason})`}`, () => {
  const defer = cleanUpAfterAll();
  let group: Group;

  const kubectl = (...args: readonly string[]): Promise<string> => group.namespace.kubectl(...args);
  const cluster = async (): Promise<ClusterResponse> =>
    (await group.namespace.get("app-0", "/cluster")) as ClusterResponse;
  const jobs = async (): Promise<readonly JobListing[]> =>
    ((await group.namespace.get("app-0", "/jobs")) as JobListResponse).jobs;
  const entriesOf = async (lock: string): Promise<readonly Entry[]> =>
    (await group.records<Entry>("lock")).filter((entry) => entry.lock === lock);
  const runLocked = (pod: string, options: readonly string[], script: string): Promise<string> =>
    kubectl("exec", pod, "-c", "app", "--", "tenure-run", ...options, "--", "node", "-e", script);
  const callJob = (pod: string, job: string): Promise<string> =>
    runLocked(pod, [`--lock=${job}`, "--try", `--due=${DUE}`], writeEntry(job));

  async function identities(): Promise<readonly (string | null)[]> {
    const objects = ["statefulset/app", "secret/app-peers-tls", "lease/app-peers"];
    return [(await cluster()).groupId, await kubectl("get", ...objects, "-o=jsonpath={.items[*].metadata.uid}")];
  }

  /** Runs a new job, and returns the records of all jobs. */
  async function runJob(job: string): Promise<readonly JobListing[]> {
    await callJob("app-0", job);
    return waitFor(async () => {
      const listings = await jobs();
      expect(listings[0]).toMatchObject({ name: job, outcome: "succeeded" });
      return listings;
    });
  }

  /** Holds a named lock in the pod that a rollout replaces last, until that pod ends. Returns the token. */
  async function holdLock(): Promise<number> {
    const previous = (await entriesOf("held")).at(-1)?.token ?? 0;
    // The command fails when its container stops.
    runLocked("app-0", ["--lock=held", "--then=exit"], `setInterval(() => ${writeEntry("held")}, 200)`).catch(() => "");
    const token = await waitFor(
      async () => {
        const latest = (await entriesOf("held")).at(-1)?.token ?? 0;
        expect(latest).not.toBe(previous);
        return latest;
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );
    assertSafety(() => expect(token).toBeGreaterThan(previous));
    return token;
  }

  /** A StatefulSet creates a pod only after its predecessor is gone, and replaces app-1 after app-2. */
  async function expectHeldWhileOthersWereReplaced(token: number): Promise<void> {
    const created = await kubectl("get", "pod/app-1", "-o=jsonpath={.metadata.creationTimestamp}");
    const last = (await entriesOf("held")).findLast((entry) => entry.token === token);
    expect(last?.atMs).toBeGreaterThan(Date.parse(created));
  }

  async function expectShortHandovers(): Promise<void> {
    const startMs = nowMs();
    const claims = await waitFor(
      async () => {
        const all = await group.claims();
        expect(all.at(-1)?.untilMs).toBeGreaterThan(startMs);
        return all;
      },
      CLUSTER_TIMEOUT_MS,
      500,
    );
    const pausesMs = claims.slice(1).map(({ fromMs }, index) => fromMs - (claims[index]?.untilMs ?? 0));
    expectWithin("the longest handover", Math.max(0, ...pausesMs), MAX_HANDOVER_MS);
  }

  beforeAll(async () => {
    group = await Group.prepare("tenure-upgrade");
    defer(() => group.checkAndRemove());
    await installLastRelease(group, "--wait", TIMEOUT_FLAG);
    await group.nextHolder(null);
  });

  it.each(ROLLOUTS)("stays one group with its locks and job records in the $step", async (rollout) => {
    const before = await identities();
    const records = await runJob(`before-${rollout.step}`);
    const token = await holdLock();

    await roll(group, rollout);

    expect(await identities()).toEqual(before);
    expect(await jobs()).toEqual(records);
    for (const { name } of records) {
      await callJob("app-1", name);
      const runs = await entriesOf(name);
      assertSafety(() => expect(runs).toHaveLength(1));
    }
    await expectHeldWhileOthersWereReplaced(token);
    await expectShortHandovers();
  });

  it("never has two holders or a token that does not increase", async () => {
    const claims = await group.claims();
    expectNoViolation(await group.violations());
    expect(claims.length).toBeGreaterThan(3);
  });
});
