/** Decides when a caller writes its expression, zone and attempts into the record, for the other pods to list. */
import { MAX_SCHEDULE_TEXT } from "../../../base/limits.ts";
import { isBusy, isPaused } from "../../../core/job-records/steering.ts";
import type { JobRecord, ScheduleMemory } from "../../../core/job-records/table.ts";
import { isOnSchedule, OTHER_MARK_MS, type Schedule } from "./plan.ts";

export type Terms = NonNullable<ScheduleMemory["terms"]>;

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

function termsOf({ calendar: { cron, timeZone }, attempts }: Schedule): Terms {
  const fitting = (text: string): string => (text.length <= MAX_SCHEDULE_TEXT ? text : "");
  return [fitting(cron), fitting(timeZone), attempts];
}

/**
 * Two schedules of one job must not keep replacing each other's terms. A caller whose terms have been replaced
 * therefore states them again only if the mark shows that the other schedule has no caller anymore.
 *
 * @param wasRecorded whether the record has had this caller's terms before
 */
function lacksTerms(record: JobRecord | undefined, schedule: Schedule, wasRecorded: boolean, now: number): boolean {
  if (!wasRecorded || record?.terms === undefined || record.since === undefined) return true;
  const [cron, timeZone] = termsOf(schedule);
  if (record.schedule === undefined || (record.terms[0] === cron && record.terms[1] === timeZone)) return false;

  const [id, nextAt] = record.schedule;
  if (isOnSchedule(schedule.calendar, nextAt)) return id === schedule.calendar.id;
  return now > nextAt + OTHER_MARK_MS && !isBusy(record) && !isPaused(record);
}
