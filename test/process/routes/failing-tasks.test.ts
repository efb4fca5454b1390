/**
 * Takes each example poller through failures of its task. A poller often shares its pod with a web server, so an exit
 * would take that server out of its Service, and then the next leader's too.
 */
import { execFile } from "node:child_process";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { describe, expect, it } from "vitest";
import { waitFor } from "../../support/timeout.ts";
import { missingPostgres, Postgres } from "../support/postgres.ts";
import { EXAMPLES } from "./examples.ts";
import { type Entry, type Pods, uptimeMs } from "./pods.ts";
import { POLLERS } from "./routes.ts";
import { startPods } from "./start.ts";

const OUTAGE_MS = 8_000;
/** Covers several of a poller's pauses after a failure, and the 5 s after which a trial's verdict is final. */
const OBSERVATION_MS = 8_000;

const isDone = ({ event }: Entry): boolean => event === "done";
const isFailed = ({ event }: Entry): boolean => event === "failed";

async function psql(pods: Pods, ...args: readonly string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(join(pods.group.directory, "with-database"), ["psql", "-XAtq", ...args]);
  return stdout.trim();
}

/** Makes every task begin with the fenced write of the examples, in a database that can refuse connections. */
async function addDatabase(pods: Pods): Promise<Postgres> {
  const postgres = await Postgres.start();
  pods.onClose(() => postgres.stop());
  await postgres.query("CREATE DATABASE shop");

  const database = `PGHOST=127.0.0.1 PGPORT=${postgres.port} PGUSER=postgres PGDATABASE=shop`;
  const variables = `PATH='${Postgres.env["PATH"]}' ${database}`;
  pods.write("with-database", `#!/bin/sh\n${variables} FENCE_SCOPE=staging exec "$@"\n`);
  await psql(pods, "-f", join(EXAMPLES, "..", "sql", "fence.sql"), "-f", join(EXAMPLES, "poller", "schema.sql"));
  pods.write("write", `#!/bin/sh\nexec ./with-database ${join(EXAMPLES, "poller", "write.sh")}\n`);
  return postgres;
}

// Only one example runs at a time, because a stall of the machine is a reason to exit.
describe.for(POLLERS)("$file", (route) => {
  it.concurrent("outlasts failing tasks and an outage, and leaves the work to a healthy pod", async (context) => {
    context.skip(missingPostgres() !== null, missingPostgres() ?? "");
    const pods = await startPods(context, route, { size: 2 });
    context.onTestFailed(() => console.error(pods.logs()));
    const postgres = await addDatabase(pods);
    const failuresOf = (name: string): number =>
      pods.journal().filter((entry) => entry.name === name && entry.event === "failed").length;

    // Each pod leads again after its task has failed.
    for (const name of pods.group.names) pods.write(`broken-${name}`);
    await route.start(pods, 0);
    const tokensOf = (name: string): number =>
      new Set(pods.journal().flatMap((entry) => (entry.name === name ? [entry.token] : []))).size;
    await waitFor(() => expect(Math.min(...pods.group.names.map(tokensOf))).toBeGreaterThan(1));
    expect(pods.exits).toEqual([]);

    rmSync(join(pods.group.directory, "broken-app-1"));
    expect(await pods.next("a task of the repaired pod", isDone)).toMatchObject({ name: "app-1" });
    const failures = failuresOf("app-0");
    await pods.next("later tasks of the repaired pod", isDone, uptimeMs() + OBSERVATION_MS / 2);
    expect(failuresOf("app-0"), "the failures of the broken pod").toBe(failures);

    rmSync(join(pods.group.directory, "broken-app-0"));
    await postgres.query("ALTER DATABASE shop ALLOW_CONNECTIONS false");
    await pods.next("a failed write", isFailed);
    await delay(OUTAGE_MS);
    await postgres.query("ALTER DATABASE shop ALLOW_CONNECTIONS true");
    await pods.next("a task after the outage", isDone);
    expect(await psql(pods, "-c", "SELECT scope FROM tenure_fence")).toBe("staging");
    expect(pods.exits).toEqual([]);
  });

  it.concurrent("gives way after three failed tasks in a row, and not after fewer", async (context) => {
    const pods = await startPods(context, route, { size: 2 });
    context.onTestFailed(() => console.error(pods.logs()));
    await route.start(pods, 0);
    const { token } = await pods.next("the first task", isDone);
    const tokenAfterFailures = async (count: number): Promise<number> => {
      const before = pods.journal().filter(isFailed).length;
      pods.write("failures", "fail\n".repeat(count));
      await waitFor(() => expect(pods.journal().filter(isFailed)).toHaveLength(before + count));
      return (await pods.next("a task after the failures", isDone)).token;
    };

    expect(await tokenAfterFailures(2)).toBe(token);
    expect(await tokenAfterFailures(2)).toBe(token);
    expect(await tokenAfterFailures(3)).toBeGreaterThan(token);
  });

  it.concurrent("fails the trial of a release whose task always fails", async (context) => {
    const env = (name: string): Record<string, string> => ({
      TENURE_VERIFY_ROLLOUTS: "true",
      TENURE_TRIAL_DURATION: "3s",
      POD_TEMPLATE_HASH: name === "app-0" ? "old" : "new",
    });
    const pods = await startPods(context, route, { size: 1, secure: false, env });
    context.onTestFailed(() => console.error(pods.logs()));
    const gaugeOf = (name: string, state: string): Promise<number | null> =>
      pods.group.member(name).metric(`tenure_revision_state{state="${state}"}`);
    await route.start(pods, 0);
    await waitFor(async () => expect(await gaugeOf("app-0", "proven")).toBe(1));

    pods.write("broken-app-1");
    await pods.add("app-1");
    await waitFor(async () => expect(await gaugeOf("app-1", "failed")).toBe(1));

    // The poller returns with the same ID, as after a stall, but that must not earn it another trial.
    const { atMs } = await pods.next("a task of the old release", isDone);
    await pods.next("later tasks of the old release", isDone, atMs + OBSERVATION_MS);
    expect(await gaugeOf("app-1", "failed")).toBe(1);
    expect(pods.journal().filter((entry) => entry.name === "app-1" && entry.atMs > atMs)).toEqual([]);
    expect(pods.exits).toEqual([]);
  });
});
