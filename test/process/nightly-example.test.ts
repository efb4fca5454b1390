/** Runs examples/python/nightly.py, which the guide to scheduled jobs shows, with its wall clock stopped at 04:00. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { installPython, pythonWith } from "../../scripts/python.ts";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { LocalGroup } from "../support/local-group.ts";
import { Singleton } from "../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { WORKER_PACKAGES } from "./support/python-packages.ts";
import { urlOf, waitForOutput } from "./support/tenure-run.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const EXAMPLE = readFileSync(join(ROOT, "examples", "python", "nightly.py"), "utf8");
/** 04:00 in Berlin, during daylight saving time. */
const DUE_MS = Date.parse("2026-07-01T02:00:00Z");
/** APScheduler logs this once the job's function has returned. */
const CALL_ENDED = "executed successfully";

function start(url: string, source = EXAMPLE): Singleton {
  const program = `import time_machine\ntime_machine.travel(${DUE_MS / 1_000}, tick=False).start()\n${source}`;
  const env = { PYTHONPATH: join(ROOT, "clients", "python", "src") };
  const scheduler = new Singleton([pythonWith(WORKER_PACKAGES), "-c", program], url, env);
  onTestFinished(() => scheduler.stop());
  return scheduler;
}

describe("the nightly Python scheduler", { timeout: HANG_TIMEOUT_MS }, () => {
  let skipReason: string | null = null;
  let group: LocalGroup;
  beforeAll(async () => {
    skipReason = await installPython(WORKER_PACKAGES);
    group = await LocalGroup.start({ size: 1, leaseDuration: "5s" });
    return () => group.stop();
  });
  beforeEach((context) => context.skip(skipReason !== null, skipReason ?? ""));

  const untilRecorded = (name: string, outcome: string): Promise<void> =>
    waitFor(async () => {
      const { text } = await group.member("app-0").request("GET", `/jobs?name=${name}`);
      expect((JSON.parse(text) as JobListResponse).jobs).toMatchObject([{ name, outcome, dueAt: DUE_MS }]);
    });

  it("runs the job in one of two processes, and exits on SIGTERM", async () => {
    const url = urlOf(group.member("app-0"));
    const schedulers = [start(url), start(url)];
    await Promise.all(schedulers.map((scheduler) => waitForOutput(scheduler, CALL_ENDED)));

    await untilRecorded("report", "succeeded");
    const output = schedulers.map((scheduler) => scheduler.output).join("");
    expect(output.match(/(?<=writing the report for )\w+/gu)).toEqual(["north", "south", "west"]);
    expect(output).toContain('skipped job "report"');

    for (const scheduler of schedulers) scheduler.kill("SIGTERM");
    expect(await Promise.all(schedulers.map(({ exited }) => exited))).toEqual([0, 0]);
  });

  it("stops working when it loses the lock", async () => {
    const source = EXAMPLE.replace('"report"', '"cut-off"').replace("max_hold=1800", "max_hold=1");
    const scheduler = start(urlOf(group.member("app-0")), source.replace("time.sleep(1)", "hold.wait()"));
    await waitForOutput(scheduler, CALL_ENDED);

    await untilRecorded("cut-off", "interrupted");
    expect(scheduler.output).not.toContain("south");
    expect(scheduler.output).toContain("was cut short");
  });

  it("logs an error if the sidecar is unreachable", async () => {
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");

    const scheduler = start(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
    await waitForOutput(scheduler, CALL_ENDED);
    expect(scheduler.output).toContain("the report of 2026-07-01 may not have run in any pod");
    expect(scheduler.output).not.toContain("writing the report");
  });
});
