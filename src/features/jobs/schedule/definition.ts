/** The expression, zone and attempts that a caller writes into the record, for the other pods to list. */
import { MAX_SCHEDULE_TEXT } from "../../../base/limits.ts";
import type { JobRecord, ScheduleDefinition } from "../../../core/job-records/table.ts";
import type { Calendar, Schedule } from "./plan.ts";

/** Precedes the hash that stands for a long expression. No expression begins with it. */
const HASH_PREFIX = "#";
/** A caller writes its definition just before its run, and the pods' clocks differ. */
const MARGIN_MS = 2_000;

/** Whether the definition has this calendar's expression and zone. */
export function describes({ cron, timeZone }: ScheduleDefinition, calendar: Calendar): boolean {
  return cron === expressionOrHash(calendar) && timeZone === calendar.timeZone;
}

/** Whether no run has started since a caller has written the record's definition. */
export function isUntried({ startedAt, since = 0 }: JobRecord): boolean {
  return startedAt + MARGIN_MS < since;
}

/** Whether an untried definition has let its due time pass. Its replacement is written later, so it does not lapse. */
export function hasLapsed(record: JobRecord, now: number): boolean {
  const { since = 0, nextDue } = record;
  return isUntried(record) && nextDue !== undefined && since < nextDue.at && nextDue.at + MARGIN_MS < now;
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
