/** The occurrences that a record lists, and the floor below which it lists none (J2). */
import { MAX_JOB_OCCURRENCES } from "../../base/limits.ts";
import type { JobRecord, Occurrence } from "./table.ts";

export type History = Pick<JobRecord, "occurrences" | "floor">;

export const NO_HISTORY: History = { occurrences: [], floor: null };

export function occurrenceAt(history: History | undefined, dueAt: number | null): Occurrence | undefined {
  return history?.occurrences.find((each) => each.dueAt === dueAt);
}

export function occurrenceOfRun({ occurrences }: History, run: number | null): Occurrence | undefined {
  return occurrences.find((each) => each.run === run);
}

/** Drops the oldest occurrences beyond `limit`, and raises the floor so that they cannot start again. */
export function trimmed({ occurrences, floor }: History, limit = MAX_JOB_OCCURRENCES): History {
  const all = occurrences.toSorted(byDueTime);
  const dropped = all.at(-limit - 1)?.dueAt;
  return { occurrences: all.slice(-limit), floor: dropped === undefined ? floor : Math.max(floor ?? 0, dropped) };
}

/** Lists the occurrence even if it is the oldest, so that its outcome can be recorded. It replaces an earlier run. */
export function withOccurrence({ occurrences, floor }: History, added: Occurrence): History {
  const others = occurrences.filter(({ dueAt }) => dueAt !== added.dueAt);
  const kept = trimmed({ occurrences: others, floor }, MAX_JOB_OCCURRENCES - 1);
  return { occurrences: [...kept.occurrences, added].toSorted(byDueTime), floor: kept.floor };
}

function byDueTime(a: Occurrence, b: Occurrence): number {
  return a.dueAt - b.dueAt;
}
