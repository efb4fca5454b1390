/**
 * Checks the column "In a rolling update" of docs/guides/leader-election.md. As in Kubernetes, the leader's container
 * receives SIGTERM, and has the default grace period of 30 s in which to exit.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { expect, it } from "vitest";
import type { HistoryResponse } from "../../../src/ports/application.ts";
import type { Sidecar } from "../../support/sidecar.ts";
import { expectWithin, WAIT_TIMEOUT_MS } from "../../support/timeout.ts";
import { EXAMPLES } from "./examples.ts";
import { uptimeMs } from "./pods.ts";
import { CHART_WORKER, type Route, ROUTES } from "./routes.ts";
import { startPods } from "./start.ts";

/** A step of task.sh takes 0.25 s. A task of 25 s outlasts the drain timeout and the application timeout. */
const MOST_OF_THE_GRACE_PERIOD = 100;
const REST_OF_THE_GRACE_PERIOD_MS = 5_000;
const UNDER_A_SECOND = 3;

/** The guide's promise for each route. */
const TABLE: Readonly<Record<Route["row"], string>> = {
  Consumer: "The message is finished.",
  Polling: "The task is finished.",
  "Scheduled job": "The run is finished.",
  "Hot standby": "The work is finished before the demotion.",
};

/** The cause of the change of leader that ended the tenure with this token. */
async function causeAfter(sidecar: Sidecar, token: number): Promise<unknown> {
  const { tenures } = JSON.parse((await sidecar.request("GET", "/history")).text) as HistoryResponse;
  return tenures.findLast((tenure) => tenure.token > token)?.cause;
}

it("covers every row of the guide's table", () => {
  const guide = readFileSync(join(EXAMPLES, "..", "docs", "guides", "leader-election.md"), "utf8");
  const rows = /^\| Route \| In a rolling update .*\n.*\n(?<rows>(?:\|.*\n)+)/mu.exec(guide)?.groups?.["rows"] ?? "";
  const promises = [...rows.matchAll(/^\| (.*?) \| (.*?) \|/gmu)].map(([, row, promise]) => [row, promise]);
  expect(promises).toEqual(Object.entries(TABLE));
  expect(new Set(ROUTES.map(({ row }) => row))).toEqual(new Set(Object.keys(TABLE)));
});

it.concurrent.for([...ROUTES, CHART_WORKER])("$file finishes its work, and then resigns", async (route, context) => {
  const pods = await startPods(context, route);
  context.onTestFailed(() => console.error(`${route.file} failed\n${pods.logs()}`));
  await route.start(pods, route.hasShortTasks ? UNDER_A_SECOND : MOST_OF_THE_GRACE_PERIOD);
  // Gives the other pollers time to start.
  if (route.hasShortTasks) await pods.next("five steps", ({ task }) => Number(task) >= 5);
  const { name, token, task, atMs } = await pods.next("a task", ({ event }) => event === "began");

  const { exited } = pods.container(name);
  pods.signal(name, "SIGTERM");
  expect(await Promise.race([exited, delay(WAIT_TIMEOUT_MS, "still running", { ref: false })])).toBe(0);
  const own = pods.journal().filter((entry) => entry.token === token);
  expect(own.findLast((entry) => entry.task === task)).toMatchObject({ event: "done" });
  expect(own.at(-1), "the last work of the container").toMatchObject({ event: "done" });
  expectWithin("the exit after the work", uptimeMs() - (own.at(-1)?.atMs ?? 0), REST_OF_THE_GRACE_PERIOD_MS);

  const next = await pods.next("a successor", (entry) => entry.token > token && entry.event === "began", atMs);
  expect(next.task, "the successor's task").not.toBe(task);
  // A scheduled job has no leadership to resign.
  if (route.isScheduled) return;
  // The successor leads before its claim is committed, and only then appears in the history.
  await context.expect.poll(() => causeAfter(pods.group.member(next.name), token)).toBe("resign");
});
