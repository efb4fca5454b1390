/** The record of a schedule in a group with the last release, and after a rollback. */
import { expect, it } from "vitest";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { LEASE_OBJECT, LEASE_PATH } from "../compat/support/fixture.ts";
import { Recording } from "../compat/support/recording.ts";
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

it("each version lists a schedule that only a pod of the other follows", async (context) => {
  const directory = await createTemporaryDirectory();
  context.onTestFinished(directory.remove);
  const released = await unpackProgram(directory.path);
  const group = await startGroup({ size: 3, main: (name) => (name === "app-2" ? released : MAIN) });
  const listIn = async (pod: string): Promise<ReadonlySet<unknown>> =>
    new Set((JSON.parse((await group.member(pod).request("GET", "/jobs")).text) as JobListResponse).schedules);
  const follow = (pod: string, name: string, cron: string) =>
    group.member(pod).request("GET", `/schedule?${new URLSearchParams({ name, cron }).toString()}`);
  const listed = (name: string, cron: string) => ({
    name,
    cron,
    timeZone: "UTC",
    nextAt: expect.any(Number) as number,
  });
  const long = `${Array.from({ length: 30 }, (_, minute) => minute).join()} 0 1 1 *`;

  await waitFor(async () => {
    await follow("app-2", "old", "@yearly");
    await follow("app-1", "new", long);
    expect(await listIn("app-0")).toEqual(new Set([listed("old", "@yearly"), listed("new", long)]));
    expect(await listIn("app-2")).toEqual(new Set([listed("old", "@yearly"), listed("new", "")]));
  });
  for (const member of group.members) expect(JSON.stringify(member.log)).not.toContain("frame_malformed");
  expect(group.crashes).toEqual([]);
});

it("a pause works beside the last release, which can take over its disk", async (context) => {
  const directory = await createTemporaryDirectory();
  context.onTestFinished(directory.remove);
  const released = await unpackProgram(directory.path);
  const upgraded = new Set(["app-0", "app-1"]);
  const group = await startGroup({ size: 3, main: (name) => (upgraded.has(name) ? MAIN : released) });
  const replace = async (name: string): Promise<void> => {
    if (!upgraded.delete(name)) upgraded.add(name);
    await group.member(name).crash();
    await group.startMember(name);
    await group.untilFormed();
  };
  const pause = () => group.member("app-0").request("POST", "/jobs/pause", { body: { name: "report", paused: true } });

  const run = await planRun(group.member("app-0"), "report");
  expect(await (await openJobSession(group.member("app-0")))("report", run, "succeeded")).toBe("started");
  await waitFor(async () => expect(JSON.parse((await pause()).text)).toMatchObject({ paused: true, isDurable: true }));

  for (const name of group.names) await replace(name);
  const listed = await (await group.holder()).request("GET", "/jobs");
  expect(JSON.parse(listed.text)).toMatchObject({ statuses: [{ name: "report", state: "paused" }] });
  expect(group.crashes).toEqual([]);
});

it.for([
  ["a release", "SIGTERM"],
  ["the marks of a running group", "SIGKILL"],
] as const)("the last release follows a Lease with %s", async ([, signal], context) => {
  const directory = await createTemporaryDirectory();
  context.onTestFinished(directory.remove);
  const released = await unpackProgram(directory.path);
  let main = MAIN;
  const env = { TENURE_SIGTERM: "handover", TENURE_GROUP_LEASE_DURATION: "15s" };
  const recording = await Recording.create(LEASE_OBJECT, { size: 1, main: () => main, env });
  context.onTestFinished(() => recording.stop());
  const { group, api } = recording;
  const annotation = (): string => JSON.stringify(api.objects.get(LEASE_PATH)?.metadata);

  const pod = await group.form();
  const run = await planRun(pod, "report");
  expect(await (await openJobSession(pod))("report", run, "succeeded")).toBe("started");
  for (let nth = 0; nth < 500; nth += 1) await pod.request("GET", `/schedule?name=tenant-${nth}&cron=@yearly`);
  await waitFor(() => expect(annotation()).toContain("writtenAt"));
  pod.kill(signal);
  await pod.exited;
  expect(annotation()).toContain("packed");

  main = released;
  await group.emptyDirectory("app-0");
  await group.startMember("app-0");
  const runInReleased = await openJobSession(await group.holder());
  if (signal === "SIGTERM") expect(await runInReleased("report", { dueAt: run.dueAt })).toBe("already-ran");
  else await waitFor(() => expect(annotation()).toContain("writtenAt"));
});
