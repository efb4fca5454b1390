/** Launches Chromium for the page tests. On Debian, install the package `chromium`. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { WAIT_TIMEOUT_MS } from "../../support/timeout.ts";

const PROGRAMS = ["chromium", "chromium-browser", "google-chrome"];
const ROOT = join(import.meta.dirname, "..", "..", "..");

/** The path of the browser, or null if none is installed. */
export const BROWSER =
  (process.env["PATH"] ?? "")
    .split(":")
    .flatMap((directory) => PROGRAMS.map((program) => join(directory, program)))
    .find((path) => existsSync(path)) ?? null;

/** An expression for the smallest font size in the ring of pods, in pixels. */
export const SMALLEST_DIAL_LABEL = `Math.min(...[...document.querySelectorAll(".dial *")]
  .map((label) => Number.parseFloat(getComputedStyle(label).fontSize)))`;

export function openBrowser(): Promise<Browser> {
  // Chromium's sandbox needs user namespaces, which containers lack. The tests load only this project's pages.
  // Without --disable-gpu, Chromium emulates a GPU in software, which costs more CPU time than drawing directly.
  return chromium.launch({ executablePath: BROWSER ?? "", args: ["--no-sandbox", "--disable-gpu"] });
}

/** Opens a page that fails the test if it logs to the console, throws, or sends a request to another host. */
export async function openPage(browser: Browser, url: string, options: BrowserContextOptions = {}): Promise<Page> {
  const page = await browser.newPage({ viewport: { width: 1280, height: 860 }, ...options });
  page.setDefaultTimeout(WAIT_TIMEOUT_MS);
  const problems: string[] = [];
  page.on("console", (message) => problems.push(message.text()));
  page.on("pageerror", (error) => problems.push(String(error.stack)));
  page.on("request", (request) => {
    if (new URL(request.url()).host !== new URL(url).host) problems.push(`external request to ${request.url()}`);
  });
  onTestFinished(async () => {
    await page.close();
    expect(problems).toEqual([]);
  });
  await page.goto(url);
  return page;
}

/**
 * The tests take the screenshots for the documentation. `PICTURES=write npm test -- process/pages` regenerates them.
 * Otherwise this only checks that the file exists.
 */
export async function takePicture(page: Page, name: string): Promise<void> {
  const path = join(ROOT, "docs", "images", `${name}.png`);
  if (process.env["PICTURES"] === "write") await page.screenshot({ path });
  expect(existsSync(path), `${path} exists`).toBe(true);
}
