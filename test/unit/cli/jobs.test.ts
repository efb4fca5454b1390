import { describe, expect, it } from "vitest";
import { jobRows, renderJobs } from "../../../src/cli/jobs.ts";
import { startApiFixture } from "../../support/lock-api.ts";
import { runAt } from "../../support/run-command.ts";

describe("the jobs command", () => {
  it("shows when and where each job last started", async () => {
    const { api } = await startApiFixture();
    const { status, out } = await runAt(api.port, "jobs");
    expect(status).toBe(0);
    expect(out.trimEnd().split("\n")).toEqual([
      "JOB             LAST START                        POD    DUE                   KEPT FOR",
      "files/17        2026-01-01T02:59:00Z (1 min ago)  app-0  -                     9 min",
      "nightly-report  2026-01-01T00:00:00Z (3 h ago)    app-2  2026-01-01T00:00:00Z  -",
    ]);
  });

  it("filters by prefix, also with --json", async () => {
    const { api } = await startApiFixture();
    const { out } = await runAt(api.port, "jobs", "night", "--json");
    expect(JSON.parse(out)).toMatchObject({ jobs: [{ name: "nightly-report", pod: "app-2" }] });
    expect((await runAt(api.port, "jobs", "report")).out).toContain("no jobs are recorded");
    expect((await runAt(api.port, "jobs", "a", "b")).status).toBe(2);
  });
});

describe("the table of jobs", () => {
  const job = { name: "a\u202Eb", pod: "app-0", startedAt: 2 ** 53 - 1, dueAt: null, keepUntil: null };
  const response = { group: "app", self: "app-0", now: 0, jobs: [job, job, job] };

  it("survives a name that would reorder the terminal's text, and a time that is out of range", () => {
    expect(renderJobs(response)).toContain("a\uFFFDb  invalid (0 ms ago)");
  });

  it("counts the jobs beyond the limit", () => {
    expect(jobRows(response, 1).map(([name]) => name)).toEqual(["JOB", job.name, "and 2 more"]);
  });
});
