/** Follows a failed revision through the operator's tools: the status page, and the retry that the page suggests. */
import { describe, expect, it, onTestFinished } from "vitest";
import { startGroup } from "../../support/process-test.ts";
import { runAt } from "../../support/run-command.ts";
import { waitFor } from "../../support/timeout.ts";
import { BROWSER, openBrowser, openPage } from "../support/browser.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "../support/tenure-run.ts";

const needs = BROWSER === null ? " (needs chromium)" : NEEDS;

describe.skipIf(needs !== "")(`a verified rollout on the status page${needs}`, () => {
  it("shows which revision failed and why, until the suggested retry succeeds", async () => {
    let revision = "5c8f7d";
    const group = await startGroup({
      size: 1,
      env: () => ({ TENURE_VERIFY_ROLLOUTS: "true", TENURE_TRIAL_DURATION: "1s", POD_TEMPLATE_HASH: revision }),
    });
    const old = await group.holder();
    startTenureRun(urlOf(old), ["sleep", "1000"]);
    await waitFor(async () => expect(await old.metric('tenure_revision_state{state="proven"}')).toBe(1));
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await openPage(browser, `http://localhost:${old.ports.api}/`);
    const notice = (kind: string, hasText: string): ReturnType<typeof page.locator> =>
      page.locator(`#troubles .${kind}`, { hasText });

    revision = "7b9c4f";
    const next = await group.startMember("app-1");
    await notice("note", "revision 7b9c4f of app has not led yet").waitFor();
    expect(await startTenureRun(urlOf(next), ["sh", "-c", "exit 3"]).exited).toBe(3);
    const failure = notice("trouble", "revision 7b9c4f of app failed as the leader in app-1");
    await failure.waitFor();
    expect(await failure.textContent()).toMatch(/exited with status 3.*tenure transfer --to app-1/su);
    await page.getByText(/^ready in app-0/u).waitFor();
    await page.locator("#members tr.trouble", { hasText: /app-1.*revision failed/u }).waitFor();

    const run = startTenureRun(urlOf(next), ["sleep", "1000"]);
    await waitForOutput(run, "waiting for the lock");
    expect(await runAt(next.ports.api, "transfer", "--to", "app-1")).toMatchObject({ status: 0 });
    await waitFor(async () => expect((await next.ops("/readyz")).status).toBe(200));
    await page.locator("#troubles li", { hasText: "revision" }).waitFor({ state: "detached" });
  });
});
