/** The operator's commands on real sidecars, with jobs under tenure-run. The recipes come from the guide. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { recipe } from "../support/chart/recipes.ts";
import { startGroup } from "../support/process-test.ts";
import { MAIN, type Sidecar } from "../support/sidecar.ts";
import { Singleton } from "../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { type Outcome, runMain } from "./support/command.ts";
import { NEEDS, startTenureRun, TENURE_RUN, urlOf, waitForOutput } from "./support/tenure-run.ts";

const GUIDE = "docs/guides/scheduled-jobs.md";
/** Twelve hours away, so that no test meets a due time. */
const HOUR = (new Date().getUTCHours() + 12) % 24;
const CRON = `30 ${HOUR} * * *`;
const dueOn = (day: string): number => Date.parse(day) / 1_000 + HOUR * 3_600 + 1_800;

const tenure = (pod: Sidecar, ...args: readonly string[]) => runMain(args, { TENURE_URL: urlOf(pod) });

function expectError({ status, stderr }: Outcome, expectedStatus: number, cause: string): void {
  expect(stderr).toContain(cause);
  expect(status).toBe(expectedStatus);
}

async function untilListed(pod: Sidecar, count = 1): Promise<void> {
  await waitFor(async () => {
    const { statuses } = JSON.parse((await pod.request("GET", "/jobs")).text) as JobListResponse;
    expect(statuses).toHaveLength(count);
  });
}

/** app-0 follows the schedule, and the operator uses app-1. */
async function setUp(script: string) {
  const group = await startGroup({ size: 2 });
  const [worker, operator] = [group.member("app-0"), group.member("app-1")];
  const directory = join(group.directory, "work");
  mkdirSync(directory);
  const options = ["--lock", "report", "--schedule", CRON];
  const job = startTenureRun(urlOf(worker), [...options, "--", "sh", "-c", `cd "${directory}"; ${script}`]);
  for (const pod of group.members) await untilListed(pod);

  const follow = (block: string): Singleton => {
    const command = `"${process.execPath}" "${MAIN}"`;
    const text = recipe(block, GUIDE).replaceAll("kubectl tenure", command);
    const shell = new Singleton(["sh", "-c", `cd "${directory}"\n${text}`], urlOf(operator));
    onTestFinished(() => shell.stop());
    return shell;
  };
  const lines = (file: string): string[] => readFileSync(join(directory, file), "utf8").trimEnd().split("\n");
  return { worker, operator, job, directory, follow, lines };
}

describe.skipIf(NEEDS !== "")(`tenure jobs${NEEDS}`, { timeout: HANG_TIMEOUT_MS }, () => {
  it("backfills each date of the guide's loop, and refuses to repeat one", async () => {
    const { worker, operator, follow, lines } = await setUp("echo $TENURE_DUE >> runs");
    expect(await follow("backfill").exited).toBe(0);
    const dueTimes = ["2026-11-28", "2026-11-29", "2026-11-30"].map((day) => String(dueOn(day)));
    expect(lines("runs")).toEqual(dueTimes);

    const repeated = await tenure(operator, "jobs", "run", "report", "--due", "2026-11-29");
    expectError(repeated, 4, "has already succeeded");
    assertSafety(() => expect(lines("runs")).toEqual(dueTimes));

    // A follower learns of the last commit with the next heartbeat.
    for (const pod of [worker, operator]) {
      const history = async (): Promise<string> => (await tenure(pod, "jobs", "report")).stdout;
      await waitFor(async () => expect((await history()).match(/^2026-11-\d\dT.* succeeded$/gmu)).toHaveLength(3));
    }
    await operator.logged((line) => line.event === "jobCommanded");
  });

  it("reports a run that fails, and changes nothing for a wrong name or date", async () => {
    const { operator, lines } = await setUp("echo run >> runs; exit 3");
    for (const [args, cause] of [
      [["run", "reprot"], 'no schedule named "reprot"'],
      [["pause", "reprot"], 'no schedule named "reprot"'],
      [["run", "report", "--due", "yesterday"], "expected a date"],
      [["run", "report", "--due", `2026-12-30T${String(HOUR).padStart(2, "0")}:00`, "--force"], "is not due then"],
      [["run", "report", "--due", "9999-01-01", "--force"], "not due yet"],
    ] as const) {
      expectError(await tenure(operator, "jobs", ...args), 1, cause);
    }

    expectError(await tenure(operator, "jobs", "run", "report", "--force"), 2, "--force requires --due");

    const failed = await tenure(operator, "jobs", "run", "report");
    expectError(failed, 1, "has ended in app-0: failed");
    expect(lines("runs")).toEqual(["run"]);
  });

  it("starts the guide's migration only after the run in progress, and keeps the job from starting", async () => {
    const script = "echo began; until [ -e finish ]; do sleep 0.05; done; echo job >> order";
    const { worker, operator, job, directory, follow, lines } = await setUp(script);
    const tryRun = `"${TENURE_RUN}" --lock report --try -- sh -c 'echo tried >> order'`;
    writeFileSync(join(directory, "migrate.sh"), `#!/bin/sh\n${tryRun}\necho "migration $?" >> order`, { mode: 0o755 });
    const run = tenure(worker, "jobs", "run", "report");
    await waitForOutput(job, "began");

    const migration = follow("pause");
    await waitForOutput(migration, "waiting for its run in app-0");
    expectError(await tenure(operator, "jobs", "run", "report"), 1, "job_paused");
    expect(existsSync(join(directory, "order"))).toBe(false);

    writeFileSync(join(directory, "finish"), "");
    expect([await migration.exited, (await run).status]).toEqual([0, 0]);
    assertSafety(() => expect(lines("order")).toEqual(["job", "migration 125"]));
    expect(migration.output).toContain("is paused; see `tenure jobs resume`");
    expect(migration.output).not.toContain("warning");
    expect((await tenure(operator, "jobs", "run", "report")).status).toBe(0);
  });

  it("lets the guide's two jobs with one mutex take turns", async () => {
    const group = await startGroup({ size: 1 });
    const pod = group.member("app-0");
    const order = join(group.directory, "order");
    for (const line of recipe("exclusive", GUIDE).trimEnd().split("\n")) {
      const command = line
        .replaceAll("/opt/tenure/tenure-run", `"${TENURE_RUN}"`)
        .replace("0 2 * * *", CRON)
        .replace(/\/app\/.*/u, `sh -c 'echo begin >> ${order}; sleep 3; echo end >> ${order}'`);
      const job = new Singleton(["sh", "-c", `exec ${command}`], urlOf(pod));
      onTestFinished(() => job.stop());
    }
    await untilListed(pod, 2);

    const runs = await Promise.all(["invoices", "refunds"].map((name) => tenure(pod, "jobs", "run", name)));
    expect(runs.map(({ status }) => status)).toEqual([0, 0]);
    assertSafety(() => expect(readFileSync(order, "utf8")).toBe("begin\nend\nbegin\nend\n"));
  });

  it("ends the wait for a background process under a job's mutex before the job's maximum hold time", async () => {
    const pod = (await startGroup({ size: 1 })).member("app-0");
    const mutex = [TENURE_RUN, "--lock", "ledger", "--then", "exit", "--", "sh", "-c", "sleep 1000 &"];
    const options = ["--lock", "report", "--try", "--period", "24h", "--max-hold", "8s"];
    expect(await startTenureRun(urlOf(pod), [...options, "--", ...mutex]).exited).toBe(0);
  });

  it("stops a run with the guide's revoke, and keeps following the schedule", async () => {
    const { operator, job } = await setUp("[ -e began ] && exit; touch began; echo working; exec sleep 1000");
    const run = tenure(operator, "jobs", "run", "report");
    await waitForOutput(job, "working");

    expect((await tenure(operator, "revoke", "report")).status).toBe(0);
    expectError(await run, 1, "interrupted");
    expect((await tenure(operator, "jobs", "run", "report")).status).toBe(0);
  });

  it("treats the program under a job's mutex as the job itself", async () => {
    const pod = (await startGroup({ size: 1 })).member("app-0");
    const script = `if [ $((TENURE_DUE % 60)) != 0 ]; then (sleep 1; echo "uploaded with $GODEBUG") & exit; fi
      trap "exit 0" TERM; echo working; while :; do sleep 0.1; done`;
    const mutex = [TENURE_RUN, "--lock", "ledger", "--then", "exit", "--", "sh", "-c", script];
    const options = ["--lock", "report", "--schedule", CRON];
    const job = startTenureRun(urlOf(pod), [...options, "--", ...mutex], { TENURE_GODEBUG: "tlsrsakex=1" });
    await untilListed(pod);

    expect((await tenure(pod, "jobs", "run", "report")).status).toBe(0);
    await waitForOutput(job, "uploaded with tlsrsakex=1");

    const cutShort = tenure(pod, "jobs", "run", "report", "--due", "2026-12-30", "--force");
    await waitForOutput(job, "working");
    await tenure(pod, "revoke", "ledger");
    expectError(await cutShort, 1, "failed");
  });
});

it("a thousand overdue plans at once cost the group no lease", { timeout: HANG_TIMEOUT_MS }, async () => {
  const group = await startGroup({ size: 1 });
  const pod = await group.holder();
  const { token } = await pod.leader();
  const cursor = `${Date.now() - 30 * 86_400_000}-0`;
  const plan = async (nth: number): Promise<number> => {
    const query = new URLSearchParams({ name: `job-${nth}`, cron: "* * * * *", timeZone: "Europe/Berlin", cursor });
    return (await pod.request("GET", `/schedule?${query.toString()}`)).status;
  };

  const statuses = await Promise.all(Array.from({ length: 1_000 }, (_, nth) => plan(nth)));
  expect(new Set(statuses)).toEqual(new Set([200]));
  expect((await pod.leader()).token).toBe(token);
});
