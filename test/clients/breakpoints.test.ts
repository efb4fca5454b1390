/** Stops the leader loop of each library beside `tenure dev`, as a debugger does. */
import { setTimeout as delay } from "node:timers/promises";
import { expect, it, onTestFinished } from "vitest";
import { startDevGroup } from "../process/support/dev-group.ts";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { expectWithin } from "../support/timeout.ts";
import { Driver } from "./driver.ts";
import { driverPath, LANGUAGES } from "./languages.ts";

/** Longer than the application timeout, and than the keep-alive timeout of the sidecar's HTTP server. */
const BREAKPOINT_MS = 70_000;
/** Long enough for a library to give up on a renewal after a pause. */
const SETTLING_MS = 3_000;
const REPLACEMENT_MS = 10_000;

interface Pair {
  readonly lock: string | undefined;
  readonly holder: Driver;
  readonly standby: Driver;
}

/** Starts a sidecar, with a holder and a standby for the default lock and for a named lock. */
async function startPairs(command: readonly string[], env = {}): Promise<readonly Pair[]> {
  const { urls } = await startDevGroup([], env);
  const run = (lock: string | undefined): Driver => {
    const driver = new Driver(command, urls[0] ?? "");
    onTestFinished(() => driver.kill("SIGKILL"));
    driver.send("runs", { lock });
    return driver;
  };

  const pairs: Pair[] = [];
  for (const lock of [undefined, "mails"]) {
    const holder = run(lock);
    expect(await holder.next()).toMatchObject({ seen: "held" });
    pairs.push({ lock, holder, standby: run(lock) });
  }
  return pairs;
}

it("a holder keeps its lock at a breakpoint, and is replaced when it is killed", async (context) => {
  const missing = missingProgram(LANGUAGES.flatMap(({ needs }) => needs));
  context.skip(missing !== null, `needs ${missing}`);
  const directory = await createTemporaryDirectory();
  onTestFinished(() => directory.remove());
  const commands = LANGUAGES.map((language) => ({ name: language.name, command: language.command(directory.path) }));
  const pairs: (Pair & { readonly name: string })[] = [];
  for (const { name, command } of commands) {
    for (const pair of await startPairs(command)) pairs.push({ ...pair, name });
  }

  for (const { holder } of pairs) holder.kill("SIGSTOP");
  await delay(BREAKPOINT_MS);
  for (const { name, lock, holder, standby } of pairs) {
    holder.kill("SIGCONT");
    expect.soft(await holder.next(SETTLING_MS), `${name}, ${lock}: ${holder.stderr}`).toBeNull();
    expect.soft(standby.hasEvent).toBe(false);
    holder.send("steps", { lock });
    expect.soft(await holder.next(REPLACEMENT_MS)).toMatchObject({ seen: "step" });
  }

  const killedMs = performance.now();
  for (const { holder } of pairs) holder.kill("SIGKILL");
  for (const { standby } of pairs) expect(await standby.next()).toMatchObject({ seen: "held" });
  expectWithin("the replacement", performance.now() - killedMs, REPLACEMENT_MS);
});

it("a frozen holder is replaced if the application timeout is set", async () => {
  const pairs = await startPairs([process.execPath, driverPath("driver.ts")], { TENURE_APPLICATION_TIMEOUT: "5s" });
  const frozenMs = performance.now();
  for (const { holder } of pairs) holder.kill("SIGSTOP");
  for (const { standby } of pairs) expect(await standby.next()).toMatchObject({ seen: "held" });
  expectWithin("the replacement", performance.now() - frozenMs, REPLACEMENT_MS);
});
