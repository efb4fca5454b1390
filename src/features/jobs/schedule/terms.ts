/** The expression, zone and attempts that a caller writes into the record, for the other pods to list. */
import { MAX_SCHEDULE_TEXT } from "../../../base/limits.ts";
import type { ScheduleMemory } from "../../../core/job-records/table.ts";
import type { Calendar, Schedule } from "./plan.ts";

export type Terms = NonNullable<ScheduleMemory["terms"]>;

/** Precedes the hash that stands for a long expression. No expression begins with it. */
const HASH_PREFIX = "#";

/** Whether the terms have this calendar's expression and zone. */
export function describes(terms: Terms, calendar: Calendar): boolean {
  return terms[0] === expressionOrHash(calendar) && terms[1] === calendar.timeZone;
}

/** Returns an empty text if the record lacks the expression. */
export function expressionIn([cron]: Terms): string {
  return cron.startsWith(HASH_PREFIX) ? "" : cron;
}

export function termsOf({ calendar, attempts }: Schedule): Terms {
  return [expressionOrHash(calendar), calendar.timeZone, attempts];
}

/** The record must show a change of a long expression too (J21). */
function expressionOrHash({ id, cron }: Calendar): string {
  return cron.length <= MAX_SCHEDULE_TEXT ? cron : `${HASH_PREFIX}${id}`;
}
