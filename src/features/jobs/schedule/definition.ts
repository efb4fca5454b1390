/** The expression, zone and attempts that a caller writes into the record, for the other pods to list. */
import { MAX_SCHEDULE_TEXT } from "../../../base/limits.ts";
import type { ScheduleDefinition } from "../../../core/job-records/table.ts";
import type { Calendar, Schedule } from "./plan.ts";

/** Precedes the hash that stands for a long expression. No expression begins with it. */
const HASH_PREFIX = "#";

/** Whether the definition has this calendar's expression and zone. */
export function describes({ cron, timeZone }: ScheduleDefinition, calendar: Calendar): boolean {
  return cron === expressionOrHash(calendar) && timeZone === calendar.timeZone;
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
