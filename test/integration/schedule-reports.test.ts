/** What a schedule reports and lists when its callers, its operator or its group change: J16, J19 and J21. */
import { describe, expect, it } from "vitest";
import { present } from "../../src/base/assert.ts";
import { denialOf } from "../../src/core/job-records/claim.ts";
import { inDoubt } from "../../src/core/job-records/doubt.ts";
import { emptyRecord } from "../../src/core/job-records/table.ts";
import { updateOperation } from "../../src/core/job-records/updates.ts";
import { calendarOf } from "../../src/features/jobs/schedule/calendar.ts";
import { planOf } from "../../src/features/jobs/schedule/plan.ts";
import { calendarEvery } from "../simulation/workloads/followed-schedule.ts";
import { D } from "../support/timing.ts";
import { afterFirstRun, DAILY, DAY_MS, ENDLESS, HOUR_MS, MINUTE_MS } from "./support/scheduled.ts";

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

  it("takes what is owed from the miss of a pod that lacks a lost group's run", async () => {
    const scheduled = await afterFirstRun(1, { work: ENDLESS });
    const { dueAt, pods } = scheduled;
    const current = present(pods.records(0)[0], "the job must have a record");
    const missed = { firstAt: dueAt, lastAt: dueAt + 2 * DAY_MS, foundAt: dueAt + 2 * DAY_MS + 2 * HOUR_MS };
    const nextDue = { scheduleId: DAILY.id, at: dueAt + 3 * DAY_MS };

    scheduled.setClocks(missed.foundAt);
    const { operations } = scheduled.jobs(0);
    operations.submit(() => ({ kind: "restore", record: inDoubt(current, dueAt + MINUTE_MS) }));
    operations.submit(() => updateOperation("report", "app-1", { nextDue, missed }));
    await scheduled.world.run(100);
    expect(scheduled.missed).toEqual([[DAY_MS, 2 * DAY_MS]]);
  });

  it.for([
    { state: "interrupted", isReported: true, isDenied: true },
    { state: "interrupted", isReported: false, isDenied: false },
    { state: "running", isReported: true, isDenied: false },
  ] as const)("judges the repeated claim of a run that is $state; a miss is reported: $isReported", (row) => {
    const run = { run: 1, dueAt: DAY_MS, state: row.state };
    const missed = { firstAt: DAY_MS, lastAt: DAY_MS, foundAt: DAY_MS + MINUTE_MS };
    const record = { ...emptyRecord("report", "app-0"), ...run, occurrences: [run], ...(row.isReported && { missed }) };
    const times = { dueAt: DAY_MS, calledAt: DAY_MS, startedAt: DAY_MS, keepMs: 0 };
    const claim = { kind: "claim", name: "report", run: 1, attemptsLeft: 0, ...times } as const;
    expect(denialOf(record, claim, missed.foundAt)?.isMissed === true).toBe(row.isDenied);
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
