/**
 * Tests the playground in a real browser, and takes its screenshot for the documentation. The page is built from the
 * current sources, because docs/playground.html is regenerated only for a release.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type { Browser, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { writePlayground } from "../../../playground/build.ts";
import { pack, replay } from "../../../playground/replay.ts";
import { SCENARIOS } from "../../../playground/scenarios.ts";
import { PROFILES } from "../../simulation/configuration/profiles.ts";
import { outsideMicrotasks } from "../../simulation/engine/microtasks.ts";
import { simulate } from "../../simulation/engine/simulate.ts";
import { BROWSER, openBrowser, openPage, SMALLEST_DIAL_LABEL, takePicture } from "../support/browser.ts";

/** Reduces the frame rate, because a browser without a GPU renders slowly. */
const REDUCED_MOTION = { reducedMotion: "reduce" } as const;
const DESKTOP = { viewport: { width: 1180, height: 850 }, deviceScaleFactor: 1.5 };

describe.skipIf(BROWSER === null)("playground (needs chromium)", () => {
  let directory: string;
  let browser: Browser;
  let url: string;

  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), "tenure-playground-"));
    const file = join(directory, "playground.html");
    await writePlayground(file);
    url = pathToFileURL(file).href;
    browser = await openBrowser();
    return () => browser.close();
  });
  afterAll(() => rm(directory, { recursive: true }));

  const acting = (page: Page): Promise<string[]> => page.locator('.dial[data-tone="acts"] b').allTextContents();

  async function waitFor(page: Page, text: string): Promise<void> {
    await page.locator("#timeline li", { hasText: text }).first().waitFor();
  }

  it("shows another pod taking over after the lease of a crashed leader expires", async () => {
    const page = await openPage(browser, `${url}#crash`, DESKTOP);
    const [before = ""] = await acting(page);
    await waitFor(page, `${before}'s sidecar has crashed`);
    expect(await acting(page)).toEqual([before]);
    await waitFor(page, "acquires the lock");
    const [after = ""] = await acting(page);
    expect(after).not.toBe(before);
    await page.click("#play");
    const [token = 0, previous = 0] = ((await page.locator("#caption").textContent()) ?? "").match(/(?<= )\d+/gu) ?? [];
    expect([Number(token) > Number(previous), Number(previous) > 0]).toEqual([true, true]);
    await takePicture(page, "playground");
  });

  it("opens each scenario from its link", async () => {
    const page = await openPage(browser, url, REDUCED_MOTION);
    for (const [name, { title }] of Object.entries(SCENARIOS)) {
      await page.getByRole("link", { name: title }).click();
      await page.locator(`#scenarios [href="#${name}"][aria-current="true"]`).waitFor();
      expect(new URL(page.url()).hash).toBe(`#${name}`);
      expect(await acting(page)).toHaveLength(1);
    }
  });

  it("lets a killed leader act until its deadline, and restarts it as a follower", async () => {
    const page = await openPage(browser, url, REDUCED_MOTION);
    const [holder = ""] = await acting(page);
    await page.locator(".dial", { hasText: holder }).click();
    await page.getByRole("button", { name: "Kill" }).click();
    const dial = page.locator(".dial", { hasText: holder });
    expect(await dial.textContent()).toContain("sidecar down");
    expect(await acting(page)).toEqual([holder]);
    await page.getByRole("button", { name: "1×" }).click();
    await waitFor(page, "acquires the lock");
    await page.getByRole("button", { name: "Start" }).click();
    await dial.getByText("follower").waitFor();
  });

  it("supports keys to pause, step forward, step back and freeze a pod", async () => {
    const page = await openPage(browser, url, REDUCED_MOTION);
    await page.keyboard.press("Space");
    const time = (): Promise<number> =>
      page
        .locator("#time")
        .textContent()
        .then((text) => Number.parseFloat(text ?? ""));
    const start = await time();
    for (let step = 0; step < 20; step += 1) await page.keyboard.press("ArrowRight");
    const later = await time();
    expect(later).toBeGreaterThan(start);
    for (let step = 0; step < 10; step += 1) await page.keyboard.press("ArrowLeft");
    expect(await time()).toBeLessThan(later);
    await page.keyboard.press("2");
    await page.keyboard.press("p");
    expect(await page.locator(".dial").nth(1).textContent()).toContain("frozen");
  });

  /** Selects a pod by its key, and presses a fault's button. */
  async function inject(page: Page, pod: number, button: string): Promise<void> {
    await page.keyboard.press(String(pod + 1));
    await page.locator("#controls").getByRole("button", { name: button }).click();
  }

  async function openFast(hash = ""): Promise<Page> {
    const page = await openPage(browser, url + hash, REDUCED_MOTION);
    await page.getByRole("button", { name: "1×" }).click();
    return page;
  }

  it("steps on when every pod is down, and says that no pod may act", async () => {
    const page = await openFast();
    for (const pod of [0, 1, 2]) await inject(page, pod, "Kill");
    await page.locator("#caption", { hasText: "No pod may act" }).waitFor();
    await page.click("#step");
    const before = await page.locator("#time").textContent();
    await page.click("#step");
    expect(await page.locator("#time").textContent()).not.toBe(before);
  });

  it("lets a wiped pod join as a new member", async () => {
    const page = await openFast();
    await inject(page, 0, "Wipe disk");
    for (const text of ["app-0 is deleted with its disk", "A new pod replaces app-0", "app-0 joins the group"])
      await waitFor(page, text);
    await page.locator(".dial", { hasText: "app-0" }).getByText("follower").waitFor();
  });

  it("pauses on Space after a click, but presses a button that the keyboard has focused", async () => {
    const page = await openFast();
    await inject(page, 0, "Kill");
    await page.keyboard.press("Space");
    expect(await page.locator("#play").textContent()).toBe("Play");
    expect(await page.locator(".dial").first().textContent()).toContain("sidecar down");

    await page.getByRole("button", { name: "Start" }).press("Space");
    expect(await page.locator(".dial").first().textContent()).not.toContain("sidecar down");
  });

  it("says that a fault of the user has ended a scenario, until it is restarted", async () => {
    const page = await openPage(browser, `${url}#api-away`, REDUCED_MOTION);
    await waitFor(page, "The API server is unavailable");
    await inject(page, 0, "Wipe disk");
    expect(await page.locator("#script-ended").isVisible()).toBe(true);
    expect(await page.locator('#scenarios [aria-current="true"]').count()).toBe(0);

    await page.getByRole("link", { name: "API server outage" }).click();
    expect(await page.locator("#script-ended").isVisible()).toBe(false);
    expect(await page.locator('#scenarios [aria-current="true"]').textContent()).toBe("API server outage");
  });

  it("starts afresh at each click on No faults", async () => {
    const page = await openFast();
    for (let click = 0; click < 2; click += 1) {
      await inject(page, 0, "Kill");
      await page.getByRole("link", { name: "No faults" }).click();
      await page.getByText("sidecar down").waitFor({ state: "hidden" });
    }
    expect(await page.locator("#timeline li").count()).toBe(0);
  });

  it("offers to reconnect only a pod that the user has partitioned", async () => {
    const page = await openFast();
    for (const pod of [0, 1]) await inject(page, pod, "Partition");
    await page.keyboard.press("3");
    expect(await page.locator("#controls").getByText("Reconnect").count()).toBe(0);
    for (const pod of [0, 1]) await inject(page, pod, "Reconnect");
    expect(await page.locator(".dial", { hasText: "partitioned" }).count()).toBe(0);
  });

  it("labels a leader that does not know of its successor as replaced", async () => {
    const page = await openFast("#broken-clock");
    await page.locator("#caption", { hasText: "Two pods may act" }).waitFor();
    await page.click("#play");
    const notes = await page.locator(".dial .note").allTextContents();
    expect(notes.map((note) => note.replace(/,.*/u, "")).toSorted()).toEqual([
      "API server",
      "follower",
      "leader",
      "replaced",
    ]);
  });

  it("keeps explaining the recovery ticket once the survivor holds the lock", async () => {
    const page = await openFast("#two-lost");
    await page.locator("#caption", { hasText: "with its ticket. It acquires the lock" }).waitFor();
    expect(await acting(page)).toHaveLength(1);
  });

  it("shows the applicable rule with its text and a link", async () => {
    const page = await openPage(browser, `${url}#crash`, REDUCED_MOTION);
    await page.locator("#rule summary").click();
    expect(await page.locator("#rule p").textContent()).toContain("Its lease starts at the recorded time");
    expect(await page.locator("#rule a").getAttribute("href")).toMatch(/docs\/internals\/lease\.md#rules$/u);
  });

  it("fits a phone screen in dark mode", async () => {
    const page = await openPage(browser, url, {
      viewport: { width: 360, height: 760 },
      colorScheme: "dark",
      ...REDUCED_MOTION,
    });
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(360);
    expect(await page.evaluate(SMALLEST_DIAL_LABEL)).toBeGreaterThanOrEqual(12);
    expect(await page.evaluate("getComputedStyle(document.body).backgroundColor")).toBe("rgb(18, 20, 23)");
  });

  it("does not animate messages if the user prefers reduced motion", async () => {
    const page = await openPage(browser, `${url}#crash`, REDUCED_MOTION);
    await waitFor(page, "has crashed");
    expect(await page.locator(".flight").count()).toBe(0);
  });

  it("replays a simulation run up to its last moment", async () => {
    const { swarm, simulatedMs } = await outsideMicrotasks(() => simulate(4, PROFILES.disk));
    const file = join(directory, "run.html");
    await writePlayground(file, await pack(await replay(4, swarm)));
    const page = await openPage(browser, pathToFileURL(file).href, REDUCED_MOTION);
    await page.locator("#about", { hasText: "Seed 4" }).waitFor();
    await page.locator("#seek").fill(String(Math.floor(simulatedMs)));
    expect(await page.locator("#time").textContent()).toBe(`${(Math.floor(simulatedMs) / 1_000).toFixed(2)} s`);
    expect(await acting(page)).toHaveLength(1);
  });
});
