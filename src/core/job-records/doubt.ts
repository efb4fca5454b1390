/** What a lost group may have started (J19). */
import { isRequested, isWithdrawn } from "./last-run.ts";
import { withState } from "./outcome.ts";
import type { JobRecord } from "./table.ts";

/** Whether a lost group may have started the first of the occurrences that the record has as missed. */
export function isMissInDoubt({ missed, doubtUntil = -1 }: JobRecord): boolean {
  // A miss that the lost group itself has found is certain.
  return missed !== undefined && missed.firstAt <= doubtUntil && missed.foundAt >= doubtUntil;
}

/**
 * Returns a record that may lack the last claims of a lost group, for the next group.
 *
 * @param untilMs the time after which the lost group could start no run
 */
export function inDoubt(record: JobRecord, untilMs: number): JobRecord {
  const { request: _, ...withoutRequest } = record;
  return { ...withoutWithdrawal(isRequested(record) ? record : withoutRequest), doubtUntil: untilMs };
}

/** Counts a withdrawn attempt as started, because a lost group may have accepted its claim again. */
export function withoutWithdrawal(record: JobRecord): JobRecord {
  const { run, attemptsLeft = 0 } = record;
  if (run === null || !isWithdrawn(record)) return record;
  return { ...withState(record, run, "running"), attemptsLeft: attemptsLeft - 1 };
}
