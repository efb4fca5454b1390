/** Follows a real program under tenure-run through an outage, in a browser and in the metrics. */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Browser } from "playwright-core";
import { beforeAll, describe, expect, it } from "vitest";
import { startGroup } from "../../support/process-test.ts";
import { waitFor } from "../../support/timeout.ts";
import { BROWSER, openBrowser, openPage } from "../support/browser.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "../support/tenure-run.ts";

const SLEEPER = ["sh", "-c", "echo up; exec sleep 1000"];
const needs = BROWSER === null ? " (needs chromium)" : NEEDS;

describe.skipIf(needs !== "")(`the leader's program on the status page${needs}`, () => {
  let browser: Browser;

  beforeAll(async () => {
    browser = await openBrowser();
    return () => browser.close();
  });

  it("shows readiness in another pod, and tells each kind of crash from a handover", async () => {
    const group = await startGroup({ size: 3 });
    const worker = await group.holder();
    const [observer = worker] = group.othersThan(worker);
    const page = await openPage(browser, `http://localhost:${observer.ports.api}/`);
    const shows = (selector: string, hasText: string): Promise<void> =>
      page.locator(selector, { hasText }).first().waitFor();
    const reaches = (metric: string, value: number): Promise<void> =>
      waitFor(async () => expect(await worker.metric(metric)).toBe(value));
    const marker = join(group.directory, "ready");
    const probe = { exec: { command: ["test", "-e", marker] }, periodSeconds: 1, failureThreshold: 1 };

    const first = startTenureRun(urlOf(worker), [`--readiness-probe=${JSON.stringify(probe)}`, ...SLEEPER]);
    await shows("#troubles .trouble", `the program in ${worker.name} is not ready`);
    await shows("#holder.trouble", worker.name);
    await reaches('tenure_program_state{state="not-ready"}', 1);
    writeFileSync(marker, "");
    await page.getByText(new RegExp(`^ready in ${worker.name}`, "u")).waitFor();
    expect(await page.locator("#troubles li").count()).toBe(0);
    expect((await worker.request("POST", "/transfer", { body: { to: observer.name } })).status).toBe(200);
    await shows("#tenures tr", "handed over");
    await first.stop();
    expect(await worker.metric("tenure_program_failures_total")).toBe(0);

    expect(await startTenureRun(urlOf(worker), ["sh", "-c", "exit 3"]).exited).toBe(3);
    await shows("#tenures tr", "crashed (status 3)");
    await shows("#troubles .trouble", "no pod is running the program");

    rmSync(marker);
    await startTenureRun(urlOf(worker), [`--startup-probe=${JSON.stringify(probe)}`, ...SLEEPER]).exited;
    await shows("#tenures tr", "failed a probe");

    const killed = startTenureRun(urlOf(worker), SLEEPER);
    await waitForOutput(killed, "up\n");
    await reaches('tenure_program_state{state="ready"}', 1);
    killed.kill("SIGKILL");
    await shows("#troubles .trouble", "ended without an exit status. It has failed 3 times");
    await reaches("tenure_program_failures_total", 3);
    await reaches('tenure_program_state{state="exited"}', 1);

    startTenureRun(urlOf(worker), SLEEPER);
    await shows("#holder.trouble", "the program is unstable");
  });
});
