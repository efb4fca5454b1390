/** The mark of a schedule in a group with the last release, and after a rollback. */
import { expect, it } from "vitest";
import { openJobSession } from "../support/job-session.ts";
import { unpackProgram } from "../support/last-release.ts";
import { startGroup } from "../support/process-test.ts";
import { planRun } from "../support/schedule-plan.ts";
import { MAIN } from "../support/sidecar.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";

it("a scheduled run is recorded under a leader of either version, and survives a rollback", async (context) => {
  const directory = await createTemporaryDirectory();
  context.onTestFinished(directory.remove);
  const released = await unpackProgram(directory.path);
  let current = "app-0";
  const group = await startGroup({ size: 3, main: (name) => (name === current ? MAIN : released) });
  const sidecar = group.member("app-0");
  const runJob = await openJobSession(sidecar);

  const dueTimes = new Map<string, number>();
  for (const leader of ["app-1", "app-0"]) {
    await waitFor(async () => {
      await sidecar.request("POST", "/cluster/transfer", { body: { to: leader } });
      expect((await group.untilAgreed()).name).toBe(leader);
    });
    const run = await planRun(sidecar, `under-${leader}`);
    expect(await runJob(`under-${leader}`, run, "succeeded")).toBe("started");
    dueTimes.set(`under-${leader}`, run.dueAt);
  }

  const expectRecords = async (): Promise<void> => {
    const jobs = [...dueTimes].toReversed().map(([name, dueAt]) => ({ name, dueAt, outcome: "succeeded" }));
    for (const member of group.members) {
      await waitFor(async () =>
        expect(JSON.parse((await member.request("GET", "/jobs")).text)).toMatchObject({ jobs }),
      );
    }
  };
  await expectRecords();

  current = "none";
  await sidecar.crash();
  const runInReleased = await openJobSession(await group.startMember("app-0"));
  await expectRecords();
  for (const [name, dueAt] of dueTimes) {
    const result = await runInReleased(name, { dueAt });
    assertSafety(() => expect(result).not.toBe("started"));
  }
  expect(group.crashes).toEqual([]);
});
