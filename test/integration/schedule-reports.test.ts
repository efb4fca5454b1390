/** What a schedule reports and lists when its callers, its operator or its group change: J16, J19 and J21. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { emptyRecord } from "../../src/core/job-records/table.ts";
import { calendarOf } from "../../src/features/jobs/schedule/calendar.ts";
import { planOf } from "../../src/features/jobs/schedule/plan.ts";
import { calendarEvery } from "../simulation/workloads/followed-schedule.ts";
import { D } from "../support/timing.ts";
import { afterFirstRun, DAILY, DAY_MS, HOUR_MS, MINUTE_MS } from "./support/scheduled.ts";

describe("a schedule", () => {
  it.for([
    { lastRun: "its own run", dueAt: 0, missed: undefined },
    { lastRun: "an extra run", dueAt: HOUR_MS, missed: { firstAt: DAY_MS, lastAt: DAY_MS } },
  ])("merges what fell due during $lastRun only if it is its own, beside a new request", ({ dueAt, missed }) => {
    const now = 2 * DAY_MS + MINUTE_MS;
    const run = { run: 1, dueAt, state: "succeeded" } as const;
    const record = {
      ...emptyRecord("report", "app-0"),
      ...run,
      startedAt: dueAt,
      durationMs: now - dueAt,
      attemptsLeft: 0,
      occurrences: [run],
      nextDue: { scheduleId: DAILY.id, at: DAY_MS },
      request: { dueAt: now, afterRun: 1, until: now + MINUTE_MS, isForced: false },
    };
    const facts = { record, cursor: null, now, mayWork: true, hasLeader: true, pollMs: 1 };
    const plan = planOf({ calendar: DAILY, attempts: 1, maxDelayMs: HOUR_MS }, facts);
    expect([plan.run?.dueAt, plan.missed]).toEqual([2 * DAY_MS, missed]);
  });

  it("keeps the doubt about a miss whose report reaches only the next group", async () => {
    const scheduled = await afterFirstRun(3, { maxDelayMs: 10_000 });
    const { world } = scheduled;
    const [survivor = 0, ...others] = scheduled.pods.byRole.toReversed();
    for (const client of scheduled.clients.values()) client.stop();
    // Without a ticket, the survivor must wait for the Lease, and cannot know what the others have started.
    world.isolate(survivor);
    await world.run(5 * D);
    world.heal();
    await world.until("the survivor has a leader", () => world.core(survivor)?.leadershipView().leader !== null);
    for (const pod of others) await world.kill(pod, "lost");

    scheduled.setClocks(scheduled.dueAt + DAY_MS + MINUTE_MS);
    const plan = scheduled.jobs(survivor).plan("report", { calendar: DAILY, attempts: 1, maxDelayMs: 10_000 }, null);
    expect(plan.missed).toBeDefined();
    scheduled.setClocks(scheduled.dueAt + DAY_MS + HOUR_MS);
    await world.until("the miss is logged", () => scheduled.missed.length > 0, 10 * MINUTE_MS);
    expect(world.events.findLast(({ event }) => event.kind === "jobMissed")?.event).toHaveProperty("mayHaveRun", true);
  });

  it("is listed again if its process returns to it within two minutes, beside the same sidecar", async () => {
    const scheduled = await afterFirstRun(1, { calendar: calendarOf("0 0 * * *", "UTC") });
    for (const calendar of [calendarEvery(7 * DAY_MS), calendarOf("0 0 * * *", "UTC")]) {
      present(scheduled.clients.get(0), "the pod must have a caller").crash();
      scheduled.follow(0, { calendar });
      await scheduled.world.run(D);
      expect(scheduled.pods.records(0)[0]?.definition?.cron).toBe(calendar.cron);
    }
  });
});
