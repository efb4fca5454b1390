/** Tests the status page of real sidecars in a real browser. */
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import type { Browser } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { buildStatusPage } from "../../../scripts/page.ts";
import { createFakeApplication } from "../../support/fake-application.ts";
import { BROWSER, openBrowser, openPage, takePicture } from "../support/browser.ts";
import { startGroup } from "../../support/process-test.ts";
import { retryTimeouts } from "../../support/safety.ts";

retryTimeouts();

/** A name that would inject elements, attributes or scripts into a page that does not escape it. */
const HOSTILE = `<img src=x onerror="document.title='taken'">"'&lt;</script><b>`;

/** Whether the tenure bars, which are listed newest first, each start after the preceding tenure has ended. */
const IS_TIME_LINE = `[...document.querySelectorAll("#tenures i")]
  .map((bar) => bar.getBoundingClientRect())
  .every(({ left }, position, bars) => left > (bars[position + 1]?.right ?? 0))`;

describe.skipIf(BROWSER === null)("the status page (needs chromium)", () => {
  let browser: Browser;

  beforeAll(async () => {
    browser = await openBrowser();
  });
  afterAll(() => browser.close());

  it("shows the leader, and its successor after a crash", async () => {
    const group = await startGroup({ size: 3 });
    const holder = await group.holder();
    const other = group.members.find((member) => member !== holder) ?? holder;
    const page = await openPage(browser, `http://localhost:${other.ports.api}/`, { deviceScaleFactor: 1.5 });
    await page.getByText(`${holder.name} holds the lock`).waitFor();
    expect(await page.locator("#members tr").count()).toBe(3);
    expect(await page.locator("#troubles li").count()).toBe(0);
    await holder.crash();
    await page.locator("#troubles .trouble", { hasText: `not connected to this pod: ${holder.name}` }).waitFor();
    expect(await page.locator("#troubles pre").textContent()).toContain(`kubectl get pod ${holder.name}`);
    await page.locator("#holder:not(.trouble)", { hasNotText: holder.name }).waitFor();
    await page.locator("#tenures .current", { hasNotText: holder.name }).waitFor();
    expect(await page.locator("#tenures i").count()).toBeGreaterThan(1);
    expect(await page.evaluate(IS_TIME_LINE)).toBe(true);
    await takePicture(page, "status");
  });

  it("is served only to browsers, while other clients get the leader's name as JSON", async () => {
    const group = await startGroup({ size: 1 });
    const { name, ports } = await group.holder();
    const fetchAs = (accept: string): Promise<Response> =>
      fetch(`http://localhost:${ports.api}/`, { headers: { Accept: accept } });
    expect(await (await fetchAs("*/*")).json()).toEqual({ name });
    const page = await fetchAs("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8");
    expect(page.headers.get("content-type")).toBe("text/html; charset=utf-8");
    expect(page.headers.get("content-security-policy")).toContain("frame-ancestors 'none'");
    expect(await page.text()).toContain("default-src 'none'; script-src 'sha256-");
  });

  it("escapes malicious names, and fits a phone screen", async () => {
    const application = createFakeApplication();
    application.hold(251_301_442_093_057, 60_000);
    const hostile = (response: unknown): string =>
      JSON.stringify(response).replaceAll("app-1", JSON.stringify(HOSTILE).slice(1, -1));
    const html = await buildStatusPage();
    const answers: Readonly<Record<string, () => string>> = {
      "/cluster": () => hostile(application.cluster()),
      "/history": () => hostile(application.history()),
    };
    const server = createServer(({ url = "" }, response) => {
      const body = answers[url];
      response.setHeader("Content-Type", body === undefined ? "text/html; charset=utf-8" : "application/json");
      response.end(body?.() ?? html);
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const page = await openPage(browser, `http://127.0.0.1:${port}/`, { viewport: { width: 360, height: 800 } });
    await page.getByText(`${HOSTILE} holds the lock`).waitFor();
    expect(await page.locator("img, b b, #holder *").count()).toBe(0);
    expect(await page.title()).toBe(`app: ${HOSTILE}`);
    expect(await page.locator("#tenures tr", { hasText: "app-0" }).textContent()).toContain("not observed by this pod");
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360);
  });
});
