/** Runs tenure-run in the pod of a Kubernetes Job, where status 0 must mean that the work has succeeded. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { LocalGroup } from "../support/local-group.ts";
import type { Singleton } from "../support/singletons.ts";
import { HANG_TIMEOUT_MS, waitFor } from "../support/timeout.ts";
import { NEEDS, startTenureRun, urlOf, waitForOutput } from "./support/tenure-run.ts";

const DUE = Math.floor(Date.now() / 1_000);

describe.skipIf(NEEDS !== "")(`tenure-run in the pod of a Job${NEEDS}`, { timeout: HANG_TIMEOUT_MS }, () => {
  let group: LocalGroup;
  beforeAll(async () => {
    // LocalGroup waits for a holder of the default lock.
    const env = { TENURE_JOB_NAME: "report-1", TENURE_LOCKS_ONLY: "false" };
    group = await LocalGroup.start({ size: 1, leaseDuration: "5s", env });
    return () => group.stop();
  });

  const call = (name: string, script: string, options: readonly string[] = [`--due=${DUE}`]): Singleton =>
    startTenureRun(urlOf(group.member("app-0")), ["--lock", name, "--try", ...options, "--", "sh", "-c", script]);

  /** The program runs until the test writes its exit status to the job's file. It exits with 0 on SIGTERM. */
  async function startRun(name: string): Promise<Singleton> {
    const file = join(group.directory, name);
    const run = call(
      name,
      `trap "exit 0" TERM; echo up; until [ -s ${file} ]; do sleep 0.1; done; exit $(cat ${file})`,
    );
    await waitForOutput(run, "up\n");
    return run;
  }

  it.each([
    { status: 0, others: 0 },
    { status: 3, others: 122 },
  ])("waits for a run that exits with $status, and then exits with $others", async ({ status, others }) => {
    const name = `status-${status}`;
    const run = await startRun(name);
    const duplicate = call(name, "echo repeated");
    await waitForOutput(duplicate, "waiting for the result");

    writeFileSync(join(group.directory, name), String(status));
    expect([await run.exited, await duplicate.exited]).toEqual([status, others]);
    expect(duplicate.output).not.toContain("repeated");
  });

  it("exits with 124 after a clean stop, and repeats that run only with --retry-failed", async () => {
    const run = await startRun("evicted");
    run.kill("SIGTERM");
    expect(await run.exited).toBe(124);
    expect(await call("evicted", "true").exited).toBe(122);

    const retry = call("evicted", "echo finished", [`--due=${DUE}`, "--retry-failed"]);
    expect(await retry.exited).toBe(0);
    await waitForOutput(retry, "finished\n");
    expect(await call("evicted", "false", [`--due=${DUE}`, "--retry-failed"]).exited).toBe(0);
  });

  it("fails if it is stopped while it waits, or if another occurrence holds the lock", async () => {
    await startRun("busy");
    const duplicate = call("busy", "true");
    await waitForOutput(duplicate, "waiting for the result");
    duplicate.kill("SIGTERM");
    expect(await duplicate.exited).toBe(143);
    expect(await call("busy", "true", [`--due=${DUE + 60}`]).exited).toBe(123);
  });

  describe("without --try", () => {
    const start = (...options: readonly string[]): Singleton => {
      const script = `trap "exit 0" TERM; echo up; while :; do sleep 0.1; done`;
      return startTenureRun(urlOf(group.member("app-0")), [...options, "--", "sh", "-c", script]);
    };

    it.each([{ options: [] }, { options: ["--then=exit"] }])(
      "fails after a loss, with $options",
      async ({ options }) => {
        const name = `export-${options.length}`;
        const run = start("--lock", name, ...options);
        await waitForOutput(run, "up\n");
        expect((await group.member("app-0").request("POST", "/cluster/revoke", { body: { name } })).status).toBe(200);
        expect(await run.exited).toBe(124);
        expect(run.output.match(/^up$/gmu)).toHaveLength(1);
      },
    );

    it("also fails after losing the default lock, and names the alternative", async () => {
      const run = start("--max-hold=2s");
      expect(await run.exited).not.toBe(0);
      expect(run.output).toContain("this pod belongs to a Kubernetes Job. To allow that, pass --then wait");
    });

    it("starts the program again with an explicit --then wait", async () => {
      const run = start("--lock=repeatable", "--max-hold=1s", "--then=wait");
      await waitFor(() => expect(run.output.match(/^up$/gmu)?.length).toBeGreaterThan(1));
    });
  });
});
