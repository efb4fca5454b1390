/** What `tenure_job_last_start_timestamp_seconds` shows, in simulated groups. */
import { expect, it } from "vitest";
import { MAX_METRIC_JOBS } from "../../src/base/limits.ts";
import { featuresOf } from "../simulation/engine/features.ts";
import { createAllMetrics } from "../support/all-metrics.ts";
import { nodeSample } from "../support/node-sample.ts";
import { D } from "../support/timing.ts";
import { watchOptions } from "../support/watch-options.ts";
import { JobPods } from "./support/job-pods.ts";

const SERIES = /^tenure_job_last_start_timestamp_seconds\{name="(?<name>.*)"\} (?<seconds>.*)$/gmu;

/** Returns a function that scrapes the pod, and resolves with the last start of each job in milliseconds. */
function scraperOf({ world }: JobPods, pod: number): () => Promise<Record<string, number>> {
  const sample = (): ReturnType<typeof nodeSample> => nodeSample(featuresOf(world.node(pod)).jobs.sample());
  const metrics = createAllMetrics({ sample, ready: () => true, version: "1", alerting: watchOptions() });
  return async () => {
    const matches = [...(await metrics.render()).matchAll(SERIES)];
    return Object.fromEntries(matches.map(([, name = "", seconds]) => [name, Math.round(Number(seconds) * 1_000)]));
  };
}

it("every pod reports a job's last start, also after a failover and a rollout", async () => {
  const pods = await JobPods.start(3);
  const { world } = pods;
  const scrapeAll = (): Promise<unknown[]> => Promise.all(world.ordinals().map((pod) => scraperOf(pods, pod)()));
  expect(await scrapeAll(), "before the first run").toEqual([{}, {}, {}]);
  const dueAt = pods.now();
  await pods.run(0, { dueAt });
  await world.run(D);
  const first = await scraperOf(pods, 0)();
  expect(Math.abs((first["report"] ?? 0) - dueAt)).toBeLessThan(D);

  const leader = world.leader();
  await world.kill(leader, "lost");
  await world.until("another pod leads", () => world.holders().length === 1);
  expect(await scrapeAll(), "after a failover").toEqual([first, first]);
  await world.start(leader);
  await world.run(4 * D);
  for (const pod of [2, 1, 0]) await pods.replace(pod);
  expect(await pods.run(1, { dueAt }), "a late call").not.toBe("started");
  expect(await scrapeAll(), "after a rollout").toEqual([first, first, first]);

  const nextAt = pods.now();
  await pods.run(1, { dueAt: nextAt });
  await world.run(D);
  expect(Math.abs(((await scraperOf(pods, 2)())["report"] ?? 0) - nextAt)).toBeLessThan(D);
});

it("a job for each tenant neither exceeds the limit nor displaces a nightly job", async () => {
  const pods = await JobPods.start(1);
  const scrape = scraperOf(pods, 0);
  const runTenants = (first: number): Promise<unknown> =>
    pods.results(Array.from({ length: MAX_METRIC_JOBS }, (_, n) => pods.call(0, { lock: `invoice/${first + n}` })));
  await pods.run(0);
  await runTenants(200);
  expect(Object.keys(await scrape())).toHaveLength(MAX_METRIC_JOBS);
  await runTenants(100);
  const names = Object.keys(await scrape());
  expect(names).toHaveLength(MAX_METRIC_JOBS);
  expect(names).toContain("report");
});
