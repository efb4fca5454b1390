/** Tests the demo's page in a real browser, while the demo runs in a terminal. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { BROWSER, openBrowser, openPage } from "../support/browser.ts";

const DEMO = join(import.meta.dirname, "..", "..", "..", "demo", "main.ts");

/** Starts the demo in a pseudo-terminal with script(1), and resolves to the URL of its page. */
async function startDemo(): Promise<string> {
  const command = `stty cols 100 rows 40; exec '${process.execPath}' '${DEMO}'`;
  const terminal = spawn("script", ["-qec", command, "/dev/null"], { env: { ...process.env, TERM: "xterm" } });
  onTestFinished(async () => {
    if (terminal.exitCode !== null || terminal.signalCode !== null) return;
    terminal.stdin.write("q");
    await once(terminal, "exit");
  });
  let screen = "";
  for await (const part of terminal.stdout) {
    screen += String(part);
    const [address] = /http:\/\/localhost:\d+/u.exec(screen) ?? [];
    if (address !== undefined) {
      // Keep draining the output, because a full pipe would block the demo.
      terminal.stdout.resume();
      return address;
    }
  }
  throw new Error(`the demo exited early:\n${screen}`);
}

describe.skipIf(BROWSER === null)("demo page (needs chromium)", () => {
  it("kills the holder with a button, shows its successor and restarts the killed pod", async () => {
    const address = await startDemo();
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await openPage(browser, address);
    const holder = page.locator("#holder:not(.trouble)");
    await holder.waitFor();
    // Wait for three voters. If the holder is killed before the others have joined, no pod can take over.
    await page.locator("#members tr", { hasText: "voter" }).nth(2).waitFor();
    const [name = ""] = /^\S+/u.exec((await holder.textContent()) ?? "") ?? [];
    await page.getByRole("button", { name }).and(page.locator(".pods button")).click();
    await page.getByRole("button", { name: "kill -9" }).click();
    await page.locator(".pods button", { hasText: name }).getByText("dead").waitFor();
    await page.locator("#holder:not(.trouble)", { hasNotText: name }).waitFor();
    await page.getByRole("button", { name: "restart" }).click();
    await page.locator(".pods button", { hasText: name }).getByText("running").waitFor();
    expect(await page.locator(".lines li").count()).toBeGreaterThan(3);
    if (process.env["SHOT"] !== undefined) await page.screenshot({ path: process.env["SHOT"], fullPage: true });
  });
});
