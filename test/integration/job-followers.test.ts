/** What the whole listing shows of the schedules that the members follow. */
import { describe, expect, it, vi } from "vitest";
import { jobRows } from "../../src/cli/jobs.ts";
import type { JobListResponse } from "../../src/features/jobs/api.ts";
import { followersIn, type Reports } from "../../src/features/jobs/followers.ts";
import { calendarOf, recordedCalendar } from "../../src/features/jobs/schedule/calendar.ts";
import { operatorOf } from "../simulation/engine/features.ts";
import { JobPods } from "./support/job-pods.ts";
import { withDefaults } from "./support/kubelet.ts";
import { ENDLESS, HOUR_MS, MINUTE_MS, type Options, Scheduled } from "./support/scheduled.ts";

const NIGHTLY = calendarOf("0 0 * * *", "UTC");
const AFTERNOON = calendarOf("0 14 * * *", "UTC");
const LONG = calendarOf("1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20 9 * * *", "Europe/Berlin");
const STEP_MS = 100;

function resultOf<T>(steps: Generator<void, T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
}

/** The last pod follows the nightly schedule, and has started its run. */
async function start(size: number, options: Options = {}): Promise<Scheduled> {
  const scheduled = new Scheduled(await JobPods.start(size, withDefaults()));
  for (const pod of scheduled.world.ordinals()) operatorOf(scheduled.world.node(pod));
  scheduled.follow(size - 1, { calendar: NIGHTLY, ...options });
  await scheduled.untilStarts(1);
  await scheduled.world.run(5_000, STEP_MS);
  return scheduled;
}

/** Does what `GET /jobs` does. */
async function listIn(scheduled: Scheduled, pod: number): Promise<JobListResponse> {
  const results: Reports[] = [];
  void operatorOf(scheduled.world.node(pod))
    .followed()
    .then((reports) => results.push(reports));
  await scheduled.world.until("the reports have arrived", () => results.length > 0);
  const followers = resultOf(followersIn(results.flat(), recordedCalendar));
  return resultOf(scheduled.jobs(pod).listInSteps(null, recordedCalendar, followers));
}

/** The job's schedules, if these pods agree on them. */
async function schedulesIn(scheduled: Scheduled, pods = scheduled.world.ordinals()): Promise<string> {
  const texts = new Set<string | undefined>();
  for (const pod of pods) texts.add(jobRows(await listIn(scheduled, pod))[0]?.cells[6]);
  return [...texts].join(" or ");
}

describe("every pod", () => {
  it("marks a job within three minutes of its only follower's end, and promises no run", async () => {
    const scheduled = await start(2);
    await scheduled.world.run(70_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe("0 0 * * * UTC");

    scheduled.clients.get(1)?.crash();
    await scheduled.world.run(130_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe("0 0 * * * UTC (no pod follows it)");
    const [row] = jobRows(await listIn(scheduled, 0));
    expect([row?.cells[7], row?.isTrouble]).toEqual(["when a pod follows it", true]);
  });

  it("lists both schedules of a rollout, and drops the one that was rolled back", async () => {
    const scheduled = await start(2);
    scheduled.follow(0, { calendar: AFTERNOON });
    await scheduled.world.run(5_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe("0 14 * * * UTC; 0 0 * * * UTC");
    expect(scheduled.jobs(1).list("report").schedules).toMatchObject([{ cron: AFTERNOON.cron }]);

    scheduled.clients.get(0)?.crash();
    await scheduled.world.run(130_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe("0 0 * * * UTC");
    expect((await listIn(scheduled, 0)).schedules).toMatchObject([{ nextAt: scheduled.dueAt + 24 * HOUR_MS }]);
  });

  it("lists a long expression in full, and two spellings as one schedule", async () => {
    const scheduled = await start(2);
    scheduled.follow(0, { calendar: calendarOf("@daily", "UTC") });
    await scheduled.world.run(5_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe("@daily UTC");

    scheduled.clients.get(0)?.crash();
    scheduled.follow(0, { calendar: LONG });
    await scheduled.world.run(5_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe(`${LONG.cron} Europe/Berlin; 0 0 * * * UTC`);
  });
});

describe("a job does not look unfollowed", () => {
  it("during a run that its pod's sidecar knows no caller of, as after a restart", async () => {
    const scheduled = await start(2);
    scheduled.clients.get(1)?.crash();
    scheduled.pods.call(1, { dueAt: scheduled.dueAt + 1_000, workMs: 1e9 });
    await scheduled.world.run(130_000, STEP_MS);
    const reports = [{ recorded: "", others: [], isComplete: true }];
    const steps = scheduled
      .jobs(0)
      .listInSteps(null, recordedCalendar, resultOf(followersIn(reports, recordedCalendar)));
    expect(jobRows(resultOf(steps))[0]?.cells[6]).toBe("0 0 * * * UTC");
  });

  it("during a long run, in which its caller sends no request", async () => {
    const scheduled = await start(2, { work: ENDLESS });
    await scheduled.world.run(130_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe("0 0 * * * UTC");
  });

  it("before its caller has asked a restarted sidecar", async () => {
    const scheduled = await start(2);
    const { world } = scheduled;
    await world.run(70_000, STEP_MS);
    scheduled.clients.get(1)?.crash();
    await world.kill(1);
    await world.start(1);
    operatorOf(world.node(1));
    await world.run(50_000, STEP_MS);
    expect(await schedulesIn(scheduled)).toBe("0 0 * * * UTC");
  });

  it("while its follower is frozen, which delays the listing by less than a second", async () => {
    const scheduled = await start(3);
    const { world } = scheduled;
    await world.run(70_000, STEP_MS);
    world.pause(2);

    const askedAt = world.clock.nowMs;
    expect(await schedulesIn(scheduled, [0])).toBe("0 0 * * * UTC");
    expect(world.clock.nowMs - askedAt).toBeLessThan(1_000);
  });

  it("if it is newer than the report that its follower reuses", async () => {
    const scheduled = new Scheduled(await JobPods.start(2, withDefaults()));
    const { world } = scheduled;
    for (const pod of world.ordinals()) operatorOf(world.node(pod));
    await world.run(70_000, STEP_MS);
    await listIn(scheduled, 0);

    scheduled.follow(1, { calendar: AFTERNOON });
    await world.run(1_000);
    expect(await schedulesIn(scheduled)).toBe("0 14 * * * UTC");
  });
});

it("a group whose jobs nobody lists makes no report", async () => {
  const scheduled = await start(2);
  const reports = [0, 1].map((pod) => vi.spyOn(scheduled.jobs(pod).reporter, "report"));
  await scheduled.world.run(MINUTE_MS, STEP_MS);
  expect(reports.map(({ mock }) => mock.calls.length)).toEqual([0, 0]);

  await listIn(scheduled, 0);
  expect(reports.map(({ mock }) => mock.calls.length)).toEqual([1, 1]);
});
