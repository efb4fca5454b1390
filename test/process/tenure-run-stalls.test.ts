/** tenure-run after a stall of its pod: it waits for a renewal, but that wait never delays SIGKILL. */
import { setTimeout as delay } from "node:timers/promises";
import { describe, expect, it } from "vitest";
import { play } from "../clients/play.ts";
import { readScenarios } from "../clients/scenario.ts";
import { startGroup } from "../support/process-test.ts";
import type { Sidecar } from "../support/sidecar.ts";
import type { Singleton } from "../support/singletons.ts";
import { expectWithin } from "../support/timeout.ts";
import { NEEDS, startTenureRun, TENURE_RUN, urlOf, waitForOutput } from "./support/tenure-run.ts";

/** Prints the events of a scenario's driver, and continues after SIGTERM. */
const WORKER = `
import json, os, signal
signal.signal(signal.SIGTERM, lambda *_: os.write(1, b'{"seen":"lost"}\\n'))
print(json.dumps({"seen": "held", "token": int(os.environ["TENURE_TOKEN"])}), flush=True)
while True:
    signal.pause()`;
/** Treats its first command as `runs`. It uses a named lock, because the fake sidecar accepts no reports. */
const DRIVER = [
  "sh",
  "-c",
  'read -r command; exec "$@" </dev/null',
  "sh",
  TENURE_RUN,
  "--lock=a",
  "python3",
  "-c",
  WORKER,
];
/** The time for a signal to take effect, and for the test to notice that. */
const LATENCY_MS = 300;

const nowMs = (): number => Number(process.hrtime.bigint()) / 1e6;
const delayUntil = (atMs: number): Promise<void> => delay(Math.max(0, atMs - nowMs()));

/** Returns the deadline of the next renewal. */
async function nextRenewal(sidecar: Sidecar): Promise<number> {
  const deadline = async (): Promise<number> => Number((await sidecar.leader()).deadlineMonotonicNs) / 1e6;
  const earlierMs = await deadline();
  for (;;) {
    const deadlineMs = await deadline();
    if (deadlineMs > earlierMs + 100) return deadlineMs;
    await delay(10);
  }
}

async function stallUntil(singleton: Singleton, atMs: number): Promise<void> {
  singleton.kill("SIGSTOP");
  await delayUntil(atMs);
  singleton.kill("SIGCONT");
}

describe.skipIf(NEEDS !== "")(`tenure-run after a stall${NEEDS}`, () => {
  const scenarios = readScenarios().filter(({ title }) => title.startsWith("pod-paused"));

  it.each(scenarios)("passes the libraries' scenario $title", async ({ lines }) => {
    await play([{ lock: "a" }, ...lines], DRIVER, { earlyMs: 0 });
  });

  it("keeps its program if the pod has stalled for 55% of the lease", async () => {
    const group = await startGroup({ size: 1, leaseDuration: "5s", heartbeatInterval: "1s" });
    const sidecar = group.member("app-0");
    const singleton = startTenureRun(urlOf(sidecar), ["python3", "-c", WORKER]);
    await waitForOutput(singleton, "held");
    const deadlineMs = await nextRenewal(sidecar);
    await delay(500);

    await sidecar.pause();
    await stallUntil(singleton, nowMs() + 2_750);
    sidecar.resume();

    await delayUntil(deadlineMs + LATENCY_MS);
    expect(singleton.output).not.toContain("stopping");
  });

  it("kills its program after half of the time that the first of several stalls has left", async () => {
    const group = await startGroup({ size: 1, leaseDuration: "10s", heartbeatInterval: "2s" });
    const sidecar = group.member("app-0");
    const options = ["--stop-time=1800ms", "--then=exit"];
    const singleton = startTenureRun(urlOf(sidecar), [...options, "python3", "-c", WORKER]);
    await waitForOutput(singleton, "held");
    const deadlineMs = await nextRenewal(sidecar);
    await delay(LATENCY_MS);
    await sidecar.pause();

    // The first stall ends just past the stop time. The others begin during the wait for a renewal.
    await stallUntil(singleton, deadlineMs - 3_400);
    await delay(80);
    await stallUntil(singleton, nowMs() + 100);
    await delay(80);
    expect(singleton.output).not.toContain("stopping");
    const killAtMs = deadlineMs - 1_700;
    await stallUntil(singleton, killAtMs);

    await waitForOutput(singleton, "killing the remaining processes");
    expectWithin("SIGKILL", nowMs() - killAtMs, LATENCY_MS);
    sidecar.resume();
    expect(await singleton.exited).toBe(137);
  });
});
