/** Runs `tenure-run --schedule` as the only process of the application's container, through rollouts and a Recreate. */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { CLUSTER_TIMEOUT_MS, faultSkipReason, TIMEOUT_FLAG } from "./support/kubernetes.ts";
import {
  allowFinish,
  entriesOf,
  type Entry,
  MINUTE_MS,
  nextMinute,
  prepare,
  untilEntries,
  valuesFor,
} from "./support/scheduled-job.ts";

const reason = faultSkipReason();

describe.skipIf(reason !== null)(`a schedule${reason === null ? "" : ` (${reason})`}`, () => {
  it.concurrent.for(["Deployment", "StatefulSet"] as const)(
    "finishes a run that outlasts the grace period, through the rollout of a %s",
    { timeout: 2 * CLUSTER_TIMEOUT_MS },
    async (kind, context) => {
      const group = await prepare(context, kind);
      const { namespace } = group;
      const workload = `${kind.toLowerCase()}/app`;
      const dueAt = nextMinute(MINUTE_MS);
      // Each of the three old pods can use up an attempt.
      const values = valuesFor(`--schedule=${new Date(dueAt).getUTCMinutes()} * * * *`, "--attempts=4");
      await group.install(kind, ...values, "--set=stopping.applicationSeconds=2");
      expect(Date.now(), "the end of the installation").toBeLessThan(dueAt);

      await untilEntries(group, "began", 1);
      await namespace.kubectl("rollout", "restart", workload);
      await namespace.kubectl("rollout", "status", workload, TIMEOUT_FLAG);
      await untilEntries(group, "began", 2);
      await allowFinish(group, workload);
      await untilEntries(group, "finished", 1);

      await waitFor(async () => {
        const text = await namespace.kubectl("exec", workload, "-c", "tenure", "--", "tenure", "jobs", "--json");
        expect((JSON.parse(text) as JobListResponse).jobs).toMatchObject([{ dueAt, outcome: "succeeded" }]);
      });
      const entries = await group.records<Entry>("job");
      const attempts = entries.map(({ attempt }) => attempt);
      assertSafety(() => expect(attempts, "attempts that do not overlap").toEqual(attempts.toSorted((a, b) => a - b)));
      expect(new Set(entries.map((entry) => entry.dueAt))).toEqual(new Set([dueAt]));
      expect(await entriesOf(group, "finished")).toHaveLength(1);
    },
  );

  it.concurrent(
    "runs late in a single replica that is recreated across the due time",
    { timeout: 2 * CLUSTER_TIMEOUT_MS },
    async (context) => {
      const group = await prepare(context, "single");
      const { namespace } = group;
      await group.install("Deployment", ...valuesFor("--schedule=* * * * *"), "--set=replicas=1");
      await allowFinish(group, "deployment/app");
      await untilEntries(group, "finished", 1);

      await namespace.kubectl("scale", "deployment/app", "--replicas=0");
      await namespace.kubectl("wait", "--for=delete", "pod", "--selector=tenure/group", TIMEOUT_FLAG);
      const dueAt = nextMinute(0);
      await delay(dueAt + 1_000 - Date.now());
      await namespace.kubectl("scale", "deployment/app", "--replicas=1");

      await untilEntries(group, "finished", 2);
      const starts = await entriesOf(group, "began");
      expect(starts.map((entry) => entry.dueAt)).toEqual([dueAt - MINUTE_MS, dueAt]);
    },
  );
});
