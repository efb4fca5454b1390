import { beforeEach, describe, expect, it } from "vitest";
import { forgetWarning, renderJobs } from "../../../src/cli/jobs.ts";
import { startApiFixture } from "../../support/lock-api.ts";
import { runAt, suspendCommandTimers } from "../../support/run-command.ts";

beforeEach(suspendCommandTimers);

describe("the jobs command", () => {
  it("shows the last run of each job", async () => {
    const { api } = await startApiFixture();
    const { status, out } = await runAt(api.port, "jobs");
    expect(status).toBe(0);
    expect(out.trimEnd().split("\n")).toEqual([
      "JOB             LAST START                        POD    DUE                   KEPT FOR  OUTCOME  DURATION",
      "files/17        2026-01-01T02:59:00Z (1 min ago)  app-0  -                     9 min     -        -",
      "nightly-report  2026-01-01T00:00:00Z (3 h ago)    app-2  2026-01-01T00:00:00Z  -         failed   1 min 35 s",
    ]);
  });

  it("shows the next run of each schedule, also of a job that has never run", () => {
    const now = Date.UTC(2026, 0, 1);
    const schedules = [{ name: "report", cron: "30 2 * * *", timeZone: "Europe/Berlin", nextAt: now + 90 * 60_000 }];
    expect(renderJobs({ group: "app", self: "app-0", now, jobs: [], schedules }).split("\n")).toEqual([
      "JOB     SCHEDULE    TIME ZONE      NEXT RUN",
      "report  30 2 * * *  Europe/Berlin  2026-01-01T01:30:00Z (in 1 h 30 min)",
    ]);
  });

  it("filters by prefix, also with --json", async () => {
    const { api } = await startApiFixture();
    const { out } = await runAt(api.port, "jobs", "night", "--json");
    expect(JSON.parse(out)).toMatchObject({ jobs: [{ name: "nightly-report", pod: "app-2" }] });
    expect((await runAt(api.port, "jobs", "report")).out).toContain('no job name starts with "report"');
    expect((await runAt(api.port, "jobs", "a", "b")).status).toBe(2);
  });
});

describe("the jobs forget command", () => {
  it("changes nothing until the name is confirmed", async () => {
    const { api } = await startApiFixture();
    const forget = (...args: string[]) => runAt(api.port, "jobs", "forget", ...args);
    const unconfirmed = await forget("nightly-report");
    expect(unconfirmed).toMatchObject({ status: 2, out: "" });
    expect(unconfirmed.err).toMatch(/app-2.*failed.*run it again.*--confirm nightly-report/su);
    expect(await forget("nightly-report", "--confirm", "nightly")).toMatchObject({ status: 2, out: "" });
    const { status, out } = await forget("nightly-report", "--confirm", "nightly-report");
    expect([status, out.trimEnd()]).toEqual([0, "forgot the job nightly-report"]);
  });

  it("rejects a missing or unknown name", async () => {
    const { api } = await startApiFixture();
    expect((await runAt(api.port, "jobs", "forget")).err).toContain("requires the name of a job");
    for (const flags of [[], ["--confirm", "night"]]) {
      const { status, err } = await runAt(api.port, "jobs", "forget", "night", ...flags);
      expect([status, err]).toEqual([1, expect.stringContaining("job_not_found")]);
    }
  });

  it("quotes a name for the shell", () => {
    expect(forgetWarning("it's $HOME")).toContain(String.raw`--confirm 'it'\''s $HOME'`);
  });
});

describe("the table of jobs", () => {
  const ended = { outcome: "succeeded", durationMs: 0 } as const;
  const job = { name: "a\u202Eb", pod: "app-0", startedAt: 2 ** 53 - 1, dueAt: null, keepUntil: null, ...ended };
  const response = { group: "app", self: "app-0", now: 0, jobs: [job, job, job] };

  it("survives a name that would reorder the terminal's text, and a time that is out of range", () => {
    expect(renderJobs(response)).toContain("a\uFFFDb  invalid (0 ms ago)");
  });
});
