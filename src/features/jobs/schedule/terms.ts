/** Decides when a caller writes its expression, zone and attempts into the record, for the other pods to list. */
import { MAX_SCHEDULE_TEXT } from "../../../base/limits.ts";
import { isBusy } from "../../../core/job-records/last-run.ts";
import { isPaused } from "../../../core/job-records/steering.ts";
import type { JobRecord, ScheduleMemory } from "../../../core/job-records/table.ts";
import { type Calendar, isOnSchedule, OTHER_MARK_MS, type Schedule } from "./plan.ts";

export type Terms = NonNullable<ScheduleMemory["terms"]>;

/** Precedes the hash that stands for a long expression. No expression begins with it. */
const HASH_PREFIX = "#";

/**
 * Returns the terms that the record is missing, if any.
 *
 * @param recordedTerms from the result for the caller's previous request
 */
export function compareTerms(
  record: JobRecord | undefined,
  schedule: Schedule,
  recordedTerms: string | undefined,
  now: number,
): { readonly missing: Terms | null; readonly recordedTerms: string | undefined } {
  const terms = termsOf(schedule);
  const recorded = record?.terms?.join() === terms.join() ? terms.join() : recordedTerms;
  const isMissing = lacksTerms(record, schedule, recorded === terms.join(), now);
  return { missing: isMissing ? terms : null, recordedTerms: recorded };
}

/** Whether the terms have this calendar's expression and zone. */
export function describes(terms: Terms, calendar: Calendar): boolean {
  return terms[0] === expressionOrHash(calendar) && terms[1] === calendar.timeZone;
}

/** Returns an empty text if the record lacks the expression. */
export function expressionIn([cron]: Terms): string {
  return cron.startsWith(HASH_PREFIX) ? "" : cron;
}

function termsOf({ calendar, attempts }: Schedule): Terms {
  return [expressionOrHash(calendar), calendar.timeZone, attempts];
}

/** The record must show a change of a long expression too (J21). */
function expressionOrHash({ id, cron }: Calendar): string {
  return cron.length <= MAX_SCHEDULE_TEXT ? cron : `${HASH_PREFIX}${id}`;
}

/**
 * Two schedules of one job must not keep replacing each other's terms. A caller whose terms have been replaced
 * therefore states them again only if the mark shows that the other schedule has no caller anymore.
 *
 * @param wasRecorded whether the record has had this caller's terms before
 */
function lacksTerms(record: JobRecord | undefined, schedule: Schedule, wasRecorded: boolean, now: number): boolean {
  if (!wasRecorded || record?.terms === undefined || record.since === undefined) return true;
  if (record.schedule === undefined || describes(record.terms, schedule.calendar)) return false;

  const [id, nextAt] = record.schedule;
  if (isOnSchedule(schedule.calendar, nextAt)) return id === schedule.calendar.id;
  return now > nextAt + OTHER_MARK_MS && !isBusy(record) && !isPaused(record);
}
