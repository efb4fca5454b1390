/**
 * Runs the workers in examples/ against real sidecars. Each must stop in time during a drain, on SIGTERM, when its
 * sidecar crashes, and when a step outlasts its deadline.
 */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { ExampleFixture } from "./support/example-fixture.ts";
import { type Language, LANGUAGES, missingProgram } from "../support/example-worker.ts";
import { LEASE_MS, monotonicMs, startGroup } from "../support/process-test.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { expectWithin } from "../support/timeout.ts";

/** The tolerance for socket and scheduling delays. A worker that fails to stop would exceed it by far. */
const SLACK_MS = LEASE_MS / 4;
/** An unconfirmed drain lasts 10 s by default. A confirmed drain must be clearly shorter. */
const CONFIRMED_WITHIN_MS = 4 * LEASE_MS;

async function startFixture(language: Language): Promise<ExampleFixture> {
  const directory = await mkdtemp(join(tmpdir(), "tenure-example-"));
  onTestFinished(() => rm(directory, { recursive: true }));
  const command = language.command(directory);
  const fixture = await ExampleFixture.start(await startGroup({ size: 3 }), command);
  onTestFinished(() => fixture.close());
  onTestFinished(() => expect(fixture.record.violations(SLACK_MS)).toEqual([]));
  checkSafetyAtEnd(() => fixture.record.certainViolations());
  onTestFailed(() => console.error(fixture.logs()));
  return fixture;
}

describe("the example worker", () => {
  it.for(LANGUAGES)("in $name acts only while it leads, and stops in time", async (language, context) => {
    const missing = missingProgram(language.needs);
    context.skip(missing !== null, `needs ${missing}`);
    const fixture = await startFixture(language);
    const { group, record } = fixture;
    const resignations = (name: string): number =>
      record.resignations.filter(({ worker, status }) => worker === name && status === 200).length;
    const first = await fixture.acting(0);

    // Drain in the middle of a step. The worker ends the step and confirms, so the drain does not time out.
    await fixture.stallWrite(first.holder.name);
    const drainedMs = monotonicMs();
    await first.holder.request("PUT", "/eligibility", { body: { eligible: false } });
    const second = await fixture.acting(first.token);
    fixture.unstall();
    expectWithin("the confirmed drain", monotonicMs() - drainedMs, CONFIRMED_WITHIN_MS);
    expect.soft(resignations(first.holder.name)).toBe(1);
    await first.holder.request("PUT", "/eligibility", { body: { eligible: true } });

    // Terminate the worker, which finishes its step, resigns and exits.
    expect.soft(await fixture.terminateDuringWrite(), "the step is finished").toBe(true);
    expect.soft(await fixture.worker(second.holder.name).exited).toBe(0);
    expect.soft(resignations(second.holder.name)).toBe(1);
    const third = await fixture.acting(second.token);
    fixture.startWorker(second.holder.name);

    // Crash the sidecar.
    await third.holder.crash();
    const fourth = await fixture.acting(third.token);
    await group.startMember(third.holder.name);
    await group.untilAgreed();

    // Let a step outlast its deadline while the sidecar is unresponsive.
    const hanging = await fixture.stallWrite(fourth.holder.name);
    await fourth.holder.pause();
    await group.until("the worker to abort its step", () => hanging.endedMs);
    fixture.unstall();
    await fixture.acting(fourth.token);
    fourth.holder.resume();
    await group.untilAgreed();
  });
});
