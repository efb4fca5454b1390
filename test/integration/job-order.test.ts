/** Occurrences can be claimed out of order, as when a failover ends and several of them are waiting (J2). */
import { expect, it } from "vitest";
import { MAX_JOB_OCCURRENCES } from "../../src/base/limits.ts";
import { JobPods } from "./support/job-pods.ts";

it.each(["leader", "follower"] as const)("the %s starts an occurrence whose claim becomes the floor", async (role) => {
  const pods = await JobPods.start(3);
  const pod = pods.world[role]();
  const oldest = pods.now() - 60_000;
  const run = (dueAt: number): Promise<readonly unknown[]> => pods.results([pods.call(pod, { dueAt, keepMs: 1 })]);
  for (let later = 1; later <= MAX_JOB_OCCURRENCES; later++) expect(await run(oldest + later)).toEqual(["started"]);

  expect(await run(oldest)).toEqual(["started"]);
  expect(await run(oldest)).toEqual(["already-ran"]);
});
