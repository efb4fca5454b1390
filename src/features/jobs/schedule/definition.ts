/** The expression, zone and attempts that a caller writes into the record, for the other pods to list. */
import { MAX_SCHEDULE_TEXT } from "../../../base/limits.ts";
import type { JobRecord, ScheduleDefinition } from "../../../core/job-records/table.ts";
import { type Calendar, isOnSchedule, type Schedule } from "./plan.ts";

/** Precedes the hash that stands for a long expression. No expression begins with it. */
const HASH_PREFIX = "#";
/** A caller writes its definition just before its run, and the pods' clocks differ. */
const MARGIN_MS = 2_000;

/** Whether the definition has this calendar's expression and zone. */
export function describes({ cron, timeZone }: ScheduleDefinition, calendar: Calendar): boolean {
  return cron === expressionOrHash(calendar) && timeZone === calendar.timeZone;
}

/**
 * Whether the record proves that its definition has never had a run of its own, as after a rollback. In doubt, the
 * definition belongs to a workload that has died, and must stay for the alert.
 *
 * @param followed the job's other schedules. A run that one of them was due for too proves nothing.
 */
export function isUntried(record: JobRecord, followed: readonly Calendar[]): boolean {
  const { startedAt, since = 0, occurrences, floor } = record;
  const recorded = startedAt + MARGIN_MS < since ? followed[0]?.readDefinition(record) : undefined;
  if (recorded === undefined) return false;

  // A process writes its definition again when it restarts, so its runs can precede `since`.
  const isOwn = (dueAt: number): boolean =>
    !followed.some((other) => isOnSchedule(other, dueAt)) && isOnSchedule(recorded, dueAt);
  const coversDueTime = floor === null || recorded.next(floor) < since;
  return coversDueTime && !occurrences.some(({ dueAt }) => isOwn(dueAt));
}

/**
 * Whether another schedule's untried definition has let its due time pass. Its replacement is written after that time,
 * so it does not lapse in turn.
 */
export function hasLapsed(record: JobRecord, followed: Calendar, now: number): boolean {
  const { definition, since = 0, nextDue } = record;
  if (definition === undefined || nextDue === undefined || describes(definition, followed)) return false;
  return since < nextDue.at && nextDue.at + MARGIN_MS < now && isUntried(record, [followed]);
}

/** Returns an empty text if the record lacks the expression. */
export function expressionIn(definition: ScheduleDefinition | undefined): string {
  const cron = definition?.cron ?? "";
  return cron.startsWith(HASH_PREFIX) ? "" : cron;
}

export function definitionOf({ calendar, attempts }: Schedule): ScheduleDefinition {
  return { cron: expressionOrHash(calendar), timeZone: calendar.timeZone, attempts };
}

/** The record must show a change of a long expression too (J21). */
function expressionOrHash({ id, cron }: Calendar): string {
  return cron.length <= MAX_SCHEDULE_TEXT ? cron : `${HASH_PREFIX}${id}`;
}
