/** The occurrences that a record lists, with the state of each, and the floor below which it lists none (J2). */
import { MAX_JOB_OCCURRENCES } from "../../base/limits.ts";
import { type JobRecord, RUN_STATES, type RunState } from "./table.ts";

export interface ListedRun {
  readonly dueAt: number;
  readonly run: number;
  readonly state: RunState;
}

export interface History {
  /** In ascending order of due time. */
  readonly runs: readonly ListedRun[];
  readonly floor: number | null;
}

export const NO_HISTORY: History = { runs: [], floor: null };

/** The letters of `JobRecord.states`. Words would not leave room for a full table in one WAL record. */
const LETTERS: Readonly<Record<RunState, string>> = {
  running: "r",
  retrying: "a",
  succeeded: "s",
  failed: "f",
  interrupted: "i",
  unknown: "u",
};

export function historyOf({ occurrences, states = "", floor }: JobRecord): History {
  const stateAt = (at: number): RunState => RUN_STATES.find((state) => LETTERS[state] === states[at]) ?? "unknown";
  return { runs: occurrences.map(([dueAt, run], at) => ({ dueAt, run, state: stateAt(at) })), floor };
}

export function withHistory(record: Omit<JobRecord, "occurrences" | "floor">, { runs, floor }: History): JobRecord {
  const { states: _, ...rest } = record;
  const occurrences = runs.map(({ dueAt, run }) => [dueAt, run] as const);
  if (runs.every(({ state }) => state === "unknown")) return { ...rest, occurrences, floor };
  return { ...rest, occurrences, floor, states: runs.map(({ state }) => LETTERS[state]).join("") };
}

/** Drops the oldest occurrences beyond `limit`, and raises the floor so that they cannot start again. */
export function trimmed({ runs, floor }: History, limit = MAX_JOB_OCCURRENCES): History {
  const all = runs.toSorted(byDueTime);
  const dropped = all.at(-limit - 1)?.dueAt;
  return { runs: all.slice(-limit), floor: dropped === undefined ? floor : Math.max(floor ?? 0, dropped) };
}

/** Lists the run even if it is the oldest, so that its outcome can be recorded. It replaces a run of its occurrence. */
export function withRun({ runs, floor }: History, added: ListedRun): History {
  const others = trimmed({ runs: runs.filter(({ dueAt }) => dueAt !== added.dueAt), floor }, MAX_JOB_OCCURRENCES - 1);
  return { runs: [...others.runs, added].toSorted(byDueTime), floor: others.floor };
}

function byDueTime(a: ListedRun, b: ListedRun): number {
  return a.dueAt - b.dueAt;
}
