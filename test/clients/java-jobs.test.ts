/** Java's jobs and failures beside real sidecars, in the cases that depend on the JVM or on calls specific to Java. */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { startGroup } from "../support/process-test.ts";
import { waitFor } from "../support/timeout.ts";
import { Driver } from "./driver.ts";
import { compileProgram } from "./java.ts";
import { driverPath } from "./languages.ts";

// A group forms only if it has a holder of the default lock.
const JOB_POD = { TENURE_JOB_NAME: "mailing-1", TENURE_LOCKS_ONLY: "false" };
const LEASE_MS = 5_000;

/** Starts a sidecar, and returns a function that starts JobProgram beside it. */
async function startPod(env: Record<string, string> = {}): Promise<(...args: string[]) => Driver> {
  const command = compileProgram(driverPath("JobProgram.java"));
  const sidecar = await (await startGroup({ size: 1, leaseDuration: `${LEASE_MS}ms`, env })).untilFormed();
  return (...args) => {
    const program = new Driver([...command, ...args], `http://127.0.0.1:${sidecar.ports.api}`);
    onTestFinished(() => program.kill("SIGKILL"));
    return program;
  };
}

async function expectEvents(program: Driver, ...events: readonly (string | number)[]): Promise<void> {
  for (const event of events) {
    const expected = typeof event === "string" ? { seen: event } : { seen: "exit", status: event };
    expect(await program.next(), program.stderr).toMatchObject(expected);
  }
}

const expectLog = (program: Driver, text: string): Promise<void> =>
  waitFor(() => expect(program.stderr).toContain(text));

describe.skipIf(missingProgram(["javac"]) !== null)("a Java program (needs javac)", () => {
  it("outlives main with a schedule, and logs a run's error after SIGTERM", async () => {
    const start = await startPod();
    const [stopped, exiting] = [start("schedule", "a", "* * * * *"), start("schedule", "b", "* * * * *")];
    for (const program of [stopped, exiting]) {
      const events = [await program.next(), await program.next()];
      expect(events, program.stderr).toEqual(expect.arrayContaining([{ seen: "returned" }, { seen: "working" }]));
    }

    stopped.kill("SIGTERM");
    // The shutdown hook must not wait for a function that has called System.exit.
    exiting.send("exits");
    await expectEvents(exiting, 3);
    await delay(1_000);
    stopped.send("fails");
    await expectEvents(stopped, 143);
    await expectLog(stopped, "the flush failed");
  });

  it("fails at the call if the sidecar rejects the schedule", async () => {
    const program = (await startPod())("schedule", "report", "0 30 2 * * *");
    await expectEvents(program, 1);
    await expectLog(program, 'IllegalArgumentException: tenure: cannot schedule job "report"');
  });

  it("logs an error of onRevoked during the shutdown", async () => {
    const program = (await startPod())("elect", "worker");
    await expectEvents(program, "working");
    program.kill("SIGTERM");
    await expectLog(program, "the flush failed");
  });

  it.for(["acquire", "tryRun"])("keeps the lock of %s after hold.fail only until the drain timeout", async (call) => {
    // Without extensions, a named lock would move after about two leases.
    const drainTimeoutMs = 4 * LEASE_MS;
    const start = await startPod({ TENURE_DRAIN_TIMEOUT: `${drainTimeoutMs}ms` });
    const stuck = start(call, "export");
    await expectEvents(stuck, "working");

    const failedMs = performance.now();
    stuck.send("reports");
    await expectEvents(start("acquire", "export"), "working");
    expect(performance.now() - failedMs).toBeGreaterThan(drainTimeoutMs);
  });

  it("skips in a Job's pod during and after a run of tryHold", async () => {
    const start = await startPod(JOB_POD);
    const first = start("tryHold", "mailing");
    await expectEvents(first, "working");
    await expectEvents(start("tryHold", "mailing"), "returned", 0);

    first.send("returns");
    await expectEvents(first, "returned", 0);
    await expectEvents(start("tryHold", "mailing"), "returned", 0);
  });

  it.for(["tryRun", "tryHold"])("fails tryRun in a Job's pod if the only run has failed under %s", async (call) => {
    const start = await startPod(JOB_POD);
    const first = start(call, "mailing");
    await expectEvents(first, "working");
    first.send("fails");
    await expectEvents(first, 1);

    const retry = start("tryRun", "mailing");
    await expectEvents(retry, 1);
    await expectLog(retry, "has not succeeded");
  });
});
