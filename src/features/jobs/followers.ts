/** Which schedules the members follow now. Only the whole listing uses their reports, and no run or alert does. */
import type { FollowedReport } from "./api.ts";
import { hashOf } from "./call/request.ts";
import type { Calendar } from "./schedule/plan.ts";

/** Null stands for a member that has not responded, or that runs 0.20. */
export type Reports = readonly (FollowedReport | null)[];

export interface Followers {
  /** By job name, the schedules that the members have spelled out. */
  readonly spelledOut: ReadonlyMap<string, ReadonlySet<Calendar>>;
  /** False only if every member's report is complete, and none has the job's recorded schedule. */
  readonly mayFollow: (name: string) => boolean;
}

export const UNKNOWN_FOLLOWERS: Followers = { spelledOut: new Map(), mayFollow: () => true };

/** Yields after each small step, because evaluating thousands of schedules can take seconds. */
export function* followersIn(reports: Reports, read: Calendar["readDefinition"]): Generator<void, Followers> {
  const keys = new Set<string>();
  // Replicas usually send the same text.
  for (const text of new Set(reports.map((report) => report?.recorded ?? ""))) {
    for (const key of text.split(" ")) keys.add(key);
    yield;
  }

  const spelledOut = new Map<string, Set<Calendar>>();
  for (const { name, ...times } of reports.flatMap((report) => report?.others ?? [])) {
    const calendar = read({ definition: { ...times, attempts: 1 } });
    // A schedule that only a later release can evaluate may be the recorded one.
    if (calendar === undefined) keys.add(keyOf(name));
    else spelledOut.set(name, (spelledOut.get(name) ?? new Set<Calendar>()).add(calendar));
    yield;
  }

  const isComplete = reports.length > 0 && reports.every((report) => report?.isComplete === true);
  return { spelledOut, mayFollow: (name) => !isComplete || keys.has(keyOf(name)) };
}

/** If two names have one key, a job that no pod follows merely looks followed. */
export function keyOf(name: string): string {
  return (hashOf(name) % 36 ** 6).toString(36);
}
