/** What tenure-run does with the processes that a job's program leaves behind. A fake sidecar grants the job. */
import { describe, expect, it, onTestFinished } from "vitest";
import { FakeSidecar, type ReleaseRecord } from "../clients/fake-sidecar.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { NEEDS, startTenureRun } from "./support/tenure-run.ts";

const WARNING = /warning: .*killing the processes that it left behind: \w+\. If they are part of the job/u;

interface Result {
  readonly status: number | null;
  readonly outcome: ReleaseRecord["outcome"];
  readonly output: string;
  readonly elapsedMs: number;
}

async function runJob(script: string, ...options: readonly string[]): Promise<Result> {
  const releases: ReleaseRecord[] = [];
  const sidecar = await FakeSidecar.start((release) => releases.push(release));
  onTestFinished(() => sidecar.close());
  sidecar.play("grants all", 7);

  const startMs = performance.now();
  const run = startTenureRun(sidecar.url, ["--lock", "dump", "--try", ...options, "--", "sh", "-c", script]);
  const status = await run.exited;
  const elapsedMs = performance.now() - startMs;
  await waitFor(() => expect(releases).toHaveLength(1));
  return { status, outcome: releases[0]?.outcome, output: run.output, elapsedMs };
}

describe.skipIf(NEEDS !== "")(`a job's background process${NEEDS}`, { timeout: HANG_TIMEOUT_MS }, () => {
  it("may finish, and the program's status decides the result", async () => {
    const { output, ...result } = await runJob("(sleep 1; echo uploaded; exit 3) &");
    expect(result).toMatchObject({ status: 0, outcome: "succeeded" });
    expect(output).toContain("uploaded\n");
    expect(output).not.toContain("left behind");
  });

  it("may finish after SIGTERM, which does not undo the program's success", async () => {
    const signal = "while kill -0 $$ 2>/dev/null; do sleep 0.1; done; sleep 1; kill $PPID";
    const { output, ...result } = await runJob(`(${signal}; sleep 1; echo uploaded) &`);
    expect(result).toMatchObject({ status: 0, outcome: "succeeded" });
    expect(output).toContain("uploaded\n");
  });

  it("is killed after 10 s, with a warning", async () => {
    const { output, elapsedMs, ...result } = await runJob("sleep 1000 &");
    expect(result).toEqual({ status: 0, outcome: "succeeded" });
    expect(output).toMatch(WARNING);
    expect(elapsedMs).toBeGreaterThanOrEqual(10_000);
  });

  it("is killed before the maximum hold time could interrupt the job", async () => {
    const { output, ...result } = await runJob("sleep 1000 &", "--max-hold", "6s");
    expect(result).toMatchObject({ status: 0, outcome: "succeeded" });
    expect(output).toMatch(WARNING);
  });

  it("is killed at once if the program has failed", async () => {
    const { output, ...result } = await runJob("(sleep 5; echo uploaded) & exit 3");
    expect(result).toMatchObject({ status: 3, outcome: "failed" });
    expect(output).not.toContain("uploaded");
  });

  it("does not make the job fail the probe of a program that has exited", async () => {
    const probe = { exec: { command: ["false"] }, initialDelaySeconds: 2, periodSeconds: 1, failureThreshold: 1 };
    const { output, ...result } = await runJob("(sleep 4; echo uploaded) &", "--liveness-probe", JSON.stringify(probe));
    expect(result).toMatchObject({ status: 0, outcome: "succeeded" });
    expect(output).toContain("uploaded\n");
  });
});
