/** Tests the status page's table of scheduled jobs in a real browser. */
import type { Browser, Page } from "playwright-core";
import { beforeAll, describe, expect, it } from "vitest";
import type { JobListing, JobListResponse } from "../../../src/features/jobs/api.ts";
import { startGroup } from "../../support/process-test.ts";
import { BROWSER, openBrowser, openPage } from "../support/browser.ts";
import { BROKEN_VALUES, HIDDEN_VALUES } from "../support/page-layout.ts";
import { NEEDS, startTenureRun, urlOf } from "../support/tenure-run.ts";

const DAY_MS = 86_400_000;
const DUE_AT = Date.parse("2027-01-05T02:30:00+01:00");
const NIGHTLY = { cron: "30 2 * * *", timeZone: "Europe/Berlin", nextAt: DUE_AT + DAY_MS };

const runOf = (name: string, outcome: JobListing["outcome"]): JobListing => ({
  name,
  pod: "app-7c9d5b64f-x2k8q",
  startedAt: DUE_AT,
  dueAt: DUE_AT,
  keepUntil: null,
  outcome,
  durationMs: outcome === "running" ? null : 95_000,
});

/** The jobs in trouble have started first, so the sidecar lists them after a screenful of healthy ones. */
const TROUBLED: JobListResponse = {
  group: "app",
  self: "app-0",
  now: DUE_AT + 1_500_000,
  jobs: [
    ...Array.from({ length: 25 }, (_, number) => runOf(`tenant-${number}`, "succeeded")),
    ...["export", "invoices"].map((name) => runOf(name, "running")),
    ...["mailing", "cleanup", "sync"].map((name) => runOf(name, "succeeded")),
  ],
  schedules: [
    ...["export", "invoices", "mailing", "cleanup", "sync"].map((name) => ({ name, ...NIGHTLY })),
    { name: "sync", ...NIGHTLY, cron: "0 12 * * *" },
  ],
  statuses: [
    { name: "export", state: "stuck" },
    { name: "invoices", state: "running", attempt: 2, attempts: 3, failure: "failed" },
    { name: "mailing", state: "missed", failure: "missed", mayHaveRun: true },
    { name: "cleanup", state: "overdue", owedAt: DUE_AT },
  ],
};

const MAILING: JobListResponse = {
  ...TROUBLED,
  history: [
    { dueAt: DUE_AT - DAY_MS, lastDueAt: DUE_AT, outcome: "missed", mayHaveRun: true },
    { dueAt: DUE_AT - 2 * DAY_MS, outcome: "succeeded" },
  ],
};

const HELD_UP: JobListResponse = {
  ...TROUBLED,
  jobs: [
    runOf("mailing", "succeeded"),
    runOf("invoices", "running"),
    runOf("export", "failed"),
    runOf("cleanup", "failed"),
  ],
  schedules: ["cleanup", "export", "invoices", "mailing"].map((name) => ({ name, ...NIGHTLY })),
  statuses: [
    { name: "cleanup", state: "paused", pausedAt: DUE_AT, failure: "failed", failedAt: DUE_AT },
    { name: "export", state: "overdue", owedAt: DUE_AT, failure: "failed", failedAt: DUE_AT },
    {
      name: "invoices",
      state: "waiting",
      attempt: 2,
      attempts: 3,
      lastOutcome: "failed",
      retryAt: TROUBLED.now + 40_000,
      failure: "failed",
      failedAt: DUE_AT - DAY_MS,
    },
    { name: "mailing", state: "paused", pausedAt: DUE_AT },
  ],
};

const MOST_LINES_OF_A_STATE = `Math.max(...[...document.querySelectorAll('#jobs [data-column="State"]')].map((cell) => {
  const text = new Range();
  text.selectNodeContents(cell);
  return text.getClientRects().length;
}))`;

/** Makes the page's next refresh receive this list. */
async function show(page: Page, json: JobListResponse): Promise<void> {
  await page.route("**/jobs", (route) => route.fulfill({ json }));
}

const column = (page: Page, name: string): Promise<string[]> =>
  page.locator(`#jobs td[data-column="${name}"]:not(.history *)`).allTextContents();
const historyOn = (page: Page): Promise<string[]> => page.locator(".history tbody td").allTextContents();

describe.skipIf(BROWSER === null)("the status page's jobs (needs chromium)", () => {
  let browser: Browser;

  beforeAll(async () => {
    browser = await openBrowser();
    return () => browser.close();
  });

  async function openTroubledPage(): Promise<Page> {
    const group = await startGroup({ size: 1, defaultTiming: true });
    const page = await openPage(browser, urlOf(await group.holder()), { reducedMotion: "reduce" });
    let { now } = TROUBLED;
    await page.route("**/jobs", (route) => route.fulfill({ json: { ...TROUBLED, now: (now += 1_000) } }));
    await page.route("**/jobs?name=mailing", (route) => route.fulfill({ json: MAILING }));
    await page.locator("#jobs tr").first().waitFor();
    return page;
  }

  it.skipIf(NEEDS !== "")(`follows a job in a pod that does not have its schedule${NEEDS}`, async () => {
    const group = await startGroup({ size: 2, defaultTiming: true });
    await group.untilFormed();
    const [worker, other] = [group.member("app-0"), group.member("app-1")];
    const schedule = ["--schedule", "30 2 29 2 *", "--time-zone", "Europe/Berlin", "--attempts", "9"];
    const failsFrom2021 = ["sh", "-c", '[ "$TENURE_DUE" -lt 1609459200 ]'];
    startTenureRun(urlOf(worker), ["--lock", "a&b #1", ...schedule, "--", ...failsFrom2021]);
    const command = (path: string, body: object): Promise<Response> =>
      fetch(`${urlOf(other)}/jobs/${path}`, {
        method: "POST",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ name: "a&b #1", ...body }),
      });

    const page = await openPage(browser, urlOf(other), { reducedMotion: "reduce" });
    const row = page.locator("#jobs > tr").first();
    await row.filter({ hasText: /never run.*30 2 29 2 \* Europe\/Berlin.*-02-29T02:30:00\+01:00/u }).waitFor();
    await page.getByRole("button", { name: "a&b #1" }).click();
    await page.getByText("No occurrence is recorded.").waitFor();
    expect(await page.locator("#job-problems").isVisible()).toBe(false);

    expect((await command("run", { due: "2020-02-29", force: true })).status).toBe(200);
    // The response would follow the last attempt.
    command("run", { due: "2024-02-29", force: true }).catch(() => {});
    await row.filter({ hasText: /waiting to retry \(attempt \d of 9 failed\).*retry in/u }).waitFor();
    await expect
      .poll(() => historyOn(page))
      .toEqual(["2024-02-29T02:30:00+01:00", "waiting to retry", "2020-02-29T02:30:00+01:00", "succeeded"]);
    await page.getByRole("link", { name: "1 scheduled job needs attention." }).waitFor();

    expect((await command("pause", { paused: true })).status).toBe(200);
    await row.filter({ hasText: /paused for.*after resume/u }).waitFor();
  });

  it("lists the problems first, and promises no run that cannot start", async () => {
    const page = await openTroubledPage();
    const troubled = ["cleanup", "export", "invoices", "mailing", "sync"];
    expect((await column(page, "Job")).slice(0, 6)).toEqual([...troubled, "tenant-0"]);
    expect(await page.locator("#jobs .trouble button").allTextContents()).toEqual(troubled);
    expect((await column(page, "State")).slice(0, 4)).toEqual([
      "overdue (last run succeeded)",
      "stuck",
      "running (attempt 2 of 3, an earlier occurrence failed)",
      "may have run (last run succeeded)",
    ]);
    const [overdue, stuck] = await column(page, "Next run");
    expect([stuck, overdue]).toEqual(["after this run", "overdue since 2027-01-05T02:30:00+01:00"]);
    expect(await page.locator("#job-problems").textContent()).toBe("5 scheduled jobs need attention.");
    expect(await page.locator("#job-warnings").textContent()).toContain('2 schedules have the name "sync"');
  });

  it("shows how the last run of a paused or overdue job has ended", async () => {
    const page = await openTroubledPage();
    await show(page, HELD_UP);
    await expect
      .poll(() => column(page, "State"))
      .toEqual([
        "paused for 25 min (last run failed)",
        "overdue (last run failed)",
        "waiting to retry (attempt 2 of 3 failed, an earlier occurrence failed)",
        "paused for 25 min (last run succeeded)",
      ]);
  });

  it("keeps the order of its rows when another job has started last", async () => {
    const page = await openTroubledPage();
    for (const pod of ["app-1", "app-2"]) {
      const jobs = HELD_UP.jobs.map((job) => ({ ...job, pod }));
      await show(page, { ...HELD_UP, jobs: pod === "app-1" ? jobs : jobs.toReversed() });
      await expect.poll(() => column(page, "Pod")).toEqual(jobs.map(() => pod));
      expect(await column(page, "Job")).toEqual(["cleanup", "export", "invoices", "mailing"]);
    }
  });

  it("keeps a long state readable in a narrow window, and in the narrowest table", async () => {
    const page = await openTroubledPage();
    await show(page, HELD_UP);
    await page.getByText("waiting to retry").waitFor();
    for (const width of [1_040, 1_201]) {
      await page.setViewportSize({ width, height: 1_200 });
      expect(await page.evaluate(MOST_LINES_OF_A_STATE), `at ${width} pixels`).toBeLessThanOrEqual(3);
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
    }
  });

  it("opens a history by keyboard, keeps the focus through a refresh, and reports a history's loss", async () => {
    const page = await openTroubledPage();
    await page.getByRole("button", { name: "mailing" }).press("Enter");
    await expect
      .poll(() => historyOn(page))
      .toEqual([
        "2027-01-04T02:30:00+01:00 to 2027-01-05T02:30:00+01:00",
        "may have run",
        "2027-01-03T02:30:00+01:00",
        "succeeded",
      ]);

    await page.route("**/jobs?name=mailing", (route) => route.fulfill({ body: "truncated" }));
    await page.getByText("The history is not available").waitFor();
    await page.keyboard.press("Enter");
    expect(await page.locator(".history").count()).toBe(0);
  });

  it("hides no fact in a narrow window", async () => {
    const page = await openTroubledPage();
    await page.getByRole("button", { name: "mailing" }).click();
    await page.locator(".history table").waitFor();
    for (const width of [320, 760, 1_201, 1_280]) {
      await page.setViewportSize({ width, height: 800 });
      expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(width);
      expect(await page.evaluate(`[...${HIDDEN_VALUES}, ...${BROKEN_VALUES}]`), `at ${width} pixels`).toEqual([]);
    }
  });
});
