/** Which schedules the members follow now. Only the whole listing asks them, and no run or alert depends on the result. */
import type { JobRecord } from "../../core/job-records/table.ts";
import { type FollowedReport, MAX_REPORTED_SCHEDULES } from "./api.ts";
import { hashOf } from "./call/request.ts";
import { expressionIn } from "./schedule/definition.ts";
import type { FollowedSchedule } from "./schedule/schedules.ts";

export interface Followers {
  /** The schedules that the other pods have spelled out. */
  readonly others: readonly NamedCalendar[];
  /** False only if every member has responded, and none has listed this job as recorded. */
  readonly mayFollow: (name: string) => boolean;
}

/** Null stands for a member that has not responded, or that runs 0.20. */
export type Reports = readonly (FollowedReport | null)[];
export type NamedCalendar = Pick<FollowedSchedule, "name" | "calendar">;

export const UNKNOWN_FOLLOWERS: Followers = { others: [], mayFollow: () => true };

/** Pods that follow the same schedules make the same report. */
export function reportOf(
  followed: readonly NamedCalendar[],
  recordOf: (name: string) => JobRecord | undefined,
): Omit<FollowedReport, "isComplete"> {
  const others: FollowedReport["others"][number][] = [];
  const keys: string[] = [];
  for (const { name, calendar } of followed.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const { cron, timeZone } = calendar;
    const definition = recordOf(name)?.definition;
    const isRecorded =
      definition === undefined || (expressionIn(definition) === cron && definition.timeZone === timeZone);
    if (isRecorded || others.length >= MAX_REPORTED_SCHEDULES) keys.push(keyOf(name));
    else others.push({ name, cron, timeZone });
  }
  return { recorded: keys.join(" "), others };
}

/** Returns a copy of the job's record for each schedule that a member has spelled out. */
export function reportedIn(reports: Reports, records: readonly JobRecord[]): readonly JobRecord[] {
  const byName = new Map(records.map((record) => [record.name, record]));
  return reports
    .flatMap((report) => report?.others ?? [])
    .flatMap(({ name, ...times }) => {
      const record = byName.get(name);
      return record === undefined ? [] : [{ ...record, definition: { ...times, attempts: 1 } }];
    });
}

export async function mayFollowIn(reports: Reports, nextTurn: () => Promise<void>): Promise<Followers["mayFollow"]> {
  if (reports.length === 0 || reports.some((report) => report?.isComplete !== true)) return () => true;
  const keys = new Set<string>();
  for (const text of new Set(reports.map((report) => report?.recorded ?? ""))) {
    for (const key of text.split(" ")) keys.add(key);
    await nextTurn();
  }
  return (name) => keys.has(keyOf(name));
}

function keyOf(name: string): string {
  return (hashOf(name) % 36 ** 6).toString(36);
}
