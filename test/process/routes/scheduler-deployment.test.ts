/** Sends SIGTERM to each scheduler example during a run that outlasts the default stop timeout of its scheduler. */
import { expect, it } from "vitest";
import { missingProgram } from "../../support/example-worker.ts";
import { startGroup } from "../../support/process-test.ts";
import { Singleton } from "../../support/singletons.ts";
import { expectWithin, waitFor } from "../../support/timeout.ts";
import { SCHEDULER_EXAMPLES } from "../support/scheduler-examples.ts";
import { urlOf } from "../support/tenure-run.ts";

/** A run that ends without a release counts as running for longer than this. */
const RELEASED_WITHIN_MS = 2_000;
/** Celery beat has no slow job, because it only sends a task. */
const EXAMPLES = SCHEDULER_EXAMPLES.filter(({ slowJob }) => slowJob !== undefined);

it.for(EXAMPLES)("$name finishes its run, and then releases its lock", async (example, context) => {
  const missing = missingProgram(example.needs);
  context.skip(missing !== null, `needs ${missing}`);
  const group = await startGroup({ size: 1, defaultTiming: true });
  const reason = await example.install(group.directory, example.slowJob);
  context.skip(reason !== null, reason ?? "");
  const sidecar = await group.holder();
  const scheduler = new Singleton(example.command(group.directory, example.slowJob), urlOf(sidecar));
  context.onTestFinished(() => scheduler.kill("SIGKILL"));
  context.onTestFailed(() => console.error(scheduler.output));

  await waitFor(() => expect(scheduler.output).toContain("writes the report"));
  scheduler.kill("SIGTERM");
  await scheduler.exited;
  // node-cron lets the runs overlap.
  const starts = scheduler.output.match(/writes the report/gu) ?? [];
  expect(scheduler.output.match(/^finished$/gmu) ?? []).toHaveLength(starts.length);
  const exitedMs = performance.now();
  await expect.poll(async () => (await sidecar.request("GET", "/jobs")).text).toMatch(/"outcome":"(?!running)/u);
  expectWithin("the end of the run", performance.now() - exitedMs, RELEASED_WITHIN_MS);
});
