/** Combines two records of one job (J5). Each function returns what `current` has, unless `other` adds to it. */
import { MAX_JOB_CLOCK_LEAD_MS } from "../../base/limits.ts";
import { prevailingAttempt } from "./attempts.ts";
import { withoutWithdrawal } from "./doubt.ts";
import { type History, occurrenceAt, occurrenceOfRun, trimmed, withOccurrence } from "./history.ts";
import { isRequested } from "./last-run.ts";
import { latestSuccess } from "./results.ts";
import { isPaused } from "./steering.ts";
import {
  credibleMemory,
  isRunning,
  type JobRecord,
  MEMORY_FIELDS,
  memoryOf,
  type MemoryValues,
  type Occurrence,
  type RunState,
} from "./table.ts";
import { acceptedUpdate, hasNewMiss } from "./updates.ts";

/** @param other a record from another group, or a pod's update */
export function mergeRecords(current: JobRecord | undefined, other: JobRecord, wallMs = Infinity): JobRecord {
  if (current === undefined) return other;
  // The doubt about a withdrawal must outlast the copies that lack it (J19).
  const isDoubted = other.run === current.run && (other.dueAt ?? Infinity) <= (current.doubtUntil ?? -1);
  const merged = mergeRuns(current, isDoubted ? withoutWithdrawal(other) : other);
  const memory = { ...mergeMemory(current, other, merged, wallMs), ...acceptedUpdate(current, other, wallMs) };
  if (MEMORY_FIELDS.every((field) => merged[field] === memory[field])) return merged;

  // A request is the only field that a merger can remove.
  const { request: _, ...rest } = merged;
  return { ...rest, ...memoryOf(memory) };
}

/** @param newer the record that has the later run */
function mergeMemory(current: JobRecord, other: JobRecord, newer: JobRecord, wallMs: number): MemoryValues {
  const doubtOf = (record: JobRecord): number => credibleMemory(record, wallMs + MAX_JOB_CLOCK_LEAD_MS).doubtUntil ?? 0;
  const hasLaterPause = (other.pause?.changedAt ?? -1) > (current.pause?.changedAt ?? -1);
  // A pause cancels a request that has not started.
  const ownRequest = hasLaterPause && isPaused(other) && !isRequested(current) ? undefined : current.request;
  return {
    nextDue: newer.nextDue ?? current.nextDue ?? other.nextDue,
    missed: hasNewMiss(current, other, wallMs) ? other.missed : current.missed,
    doubtUntil: doubtOf(other) > doubtOf(current) ? other.doubtUntil : current.doubtUntil,
    definition: current.definition ?? other.definition,
    since: current.since ?? other.since,
    pause: hasLaterPause ? other.pause : current.pause,
    request: other.startedAt > current.startedAt ? other.request : ownRequest,
    succeeded: latestSuccess(current.succeeded, other.succeeded),
    failedDue: (other.failedDue ?? -1) > (current.failedDue ?? -1) ? other.failedDue : current.failedDue,
  };
}

function mergeRuns(current: JobRecord, other: JobRecord): JobRecord {
  const rerun = [current, other].find((each) => isRerunSince(each, each === current ? other : current));
  const prevailing = rerun ?? prevailingAttempt(current, other);
  const addsOutcome = other.run === current.run && isRunning(current.state) && hasEnded(other.state ?? "unknown");
  const newer = prevailing ?? (addsOutcome || other.startedAt > current.startedAt ? other : current);

  const merged = mergeHistories(current, other, prevailing);
  const repeated = rerun && occurrenceOfRun(rerun, rerun.run);
  const history = repeated ? withOccurrence(merged, repeated) : merged;
  if (newer === current && isSameHistory(history, current)) return current;

  const state = occurrenceOfRun(history, newer.run)?.state ?? "unknown";
  return { ...newer, ...history, ...(state !== "unknown" && { state }) };
}

/** An operator's run replaces whatever an older record has of its occurrence, even a success (J21). */
function isRerunSince(record: JobRecord, older: JobRecord): boolean {
  const hasSameRun =
    isRequested(older) && older.dueAt === record.dueAt && older.request?.afterRun === record.request?.afterRun;
  return isRequested(record) && !hasSameRun && record.startedAt > older.startedAt;
}

function mergeHistories(ours: History, theirs: History, prevailing: JobRecord | null): History {
  const floors = [ours.floor, theirs.floor].filter((floor) => floor !== null);
  const floor = floors.length === 0 ? null : Math.max(...floors);
  const known = ours.occurrences.map((each) => mergeRun(each, theirs, prevailing));
  const isKnown = new Set(known.map(({ dueAt }) => dueAt));
  const missing = theirs.occurrences.filter(({ dueAt }) => !isKnown.has(dueAt) && dueAt > (floor ?? -1));
  return trimmed({ occurrences: [...known, ...missing], floor });
}

function isSameHistory(one: History, other: History): boolean {
  const isSameRun = ({ dueAt, run, state }: Occurrence, at: number): boolean =>
    other.occurrences[at]?.dueAt === dueAt &&
    other.occurrences[at].run === run &&
    other.occurrences[at].state === state;
  return (
    one.floor === other.floor && one.occurrences.length === other.occurrences.length && one.occurrences.every(isSameRun)
  );
}

/**
 * An occurrence stays failed only if the other record rules out that a retry has started (J10).
 *
 * @param prevailing the record whose attempt prevails, if both count the attempts of one occurrence (J15).
 */
function mergeRun(ours: Occurrence, history: History, prevailing: JobRecord | null): Occurrence {
  const theirs = occurrenceAt(history, ours.dueAt);
  if (theirs === undefined) {
    return ours.state === "failed" && ours.dueAt <= (history.floor ?? -1) ? { ...ours, state: "unknown" } : ours;
  }
  // Nothing may follow a success, even if the other group has given up the same run as interrupted.
  if (ours.state === "succeeded") return ours;
  if (theirs.state === "succeeded") return theirs;
  if (theirs.run === ours.run) return isRunning(ours.state) && hasEnded(theirs.state) ? theirs : ours;
  if (prevailing?.dueAt === ours.dueAt) return prevailing.run === theirs.run ? theirs : ours;
  // A first run that is still listed as running may yet report the failure that the other group has retried.
  const mayFail = ours.state === "failed" || (ours.state === "running" && theirs.state !== "running");
  return mayFail && theirs.state !== "failed" ? theirs : ours;
}

function hasEnded(state: RunState): boolean {
  return !isRunning(state) && state !== "unknown";
}
