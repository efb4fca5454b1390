/**
 * A pod's change of a schedule: its mark, a miss, its terms, a pause or a request (J16, J20, J21). The peer protocol
 * sends one as the `restore` of an empty record, which only this module knows. The pod may have an outdated record, so
 * the leader's own decides.
 */
import { MAX_JOB_CLOCK_LEAD_MS } from "../../base/limits.ts";
import { excusedUntil, isBusy } from "./last-run.ts";
import { hasMark } from "./marks.ts";
import type { JobOperation } from "./operation.ts";
import { isPaused, requestedDue } from "./steering.ts";
import { credibleMemory, emptyRecord, isForgotten, isRunning, type JobRecord, type ScheduleMemory } from "./table.ts";

export function updateOperation(name: string, pod: string, update: ScheduleMemory): JobOperation {
  return { kind: "restore", record: { ...emptyRecord(name, pod), ...update } };
}

export function updateIn(operation: JobOperation): ScheduleMemory | null {
  return operation.kind === "restore" && isForgotten(operation.record) ? operation.record : null;
}

/** Returns the fields in which `other` replaces the record, if it is an update. Its other fields are merged. */
export function acceptedUpdate(current: JobRecord, other: JobRecord, wallMs: number): ScheduleMemory {
  if (!isForgotten(other)) return {};
  const { schedule, terms, since, request } = other;
  const movesMark = hasNewMiss(current, other, wallMs) || isOutdated(current, other, wallMs);
  // The record cannot tell whether an earlier time of the new schedule was served by a run of the old one.
  const isRescheduled = terms !== undefined && terms.slice(0, 2).join() !== current.terms?.slice(0, 2).join();
  // A request is a compare-and-set on the last run, so what its command has checked still holds.
  const isFree = !isBusy(current) && !isPaused(current) && requestedDue(current, wallMs) === null;
  return {
    ...(schedule && movesMark && { schedule }),
    ...(terms && terms.join() !== current.terms?.join() && { terms }),
    ...(since !== undefined && isRescheduled && { since }),
    ...(request?.[1] === current.run && isFree && { request }),
  };
}

/**
 * A pod that lacks the record must not move a current mark past an occurrence that is owed. It may bring back a mark
 * that a wrong clock has put too far ahead, but not into the past (J6).
 */
function isOutdated(current: JobRecord, { schedule }: ScheduleMemory, wallMs: number): boolean {
  if (schedule === undefined) return false;
  if (!hasMark(current, wallMs) || current.schedule?.[0] !== schedule[0]) return true;
  return schedule[1] < current.schedule[1] && schedule[1] > wallMs;
}

export function hasNewMiss(record: JobRecord, other: ScheduleMemory, wallMs: number): boolean {
  const horizon = wallMs + MAX_JOB_CLOCK_LEAD_MS;
  const [firstAt = 0, lastAt = 0] = credibleMemory(other, horizon).missed ?? [];
  const [, reportedAt = 0] = credibleMemory(record, horizon).missed ?? [];
  const floor = record.floor ?? 0;
  if (lastAt <= reportedAt || (floor >= firstAt && floor <= horizon)) return false;

  // A schedule's own run advances the mark. Otherwise a start between the two times is a run by hand.
  const hasAdvanced = (record.schedule?.[1] ?? Infinity) > firstAt;
  const contradicts = (dueAt: number): boolean =>
    hasAdvanced ? dueAt >= firstAt && dueAt <= lastAt : dueAt === firstAt || dueAt === lastAt;
  return !record.occurrences.some(([dueAt]) => contradicts(dueAt));
}

/**
 * The miss of a pod with an outdated record can begin with occurrences that have started. Its caller's next run
 * settles the others, so they would go unreported if the leader refused all of it.
 */
export function withOwedMiss(sent: JobOperation, current: JobRecord | undefined, wallMs: number): JobOperation {
  const update = updateIn(sent);
  if (sent.kind !== "restore" || update?.missed === undefined || current?.schedule === undefined) return sent;
  const [firstAt, lastAt, foundAt] = update.missed;
  const [id, markedAt] = current.schedule;

  const isMerged = isRunning(current.state) || excusedUntil(current) >= markedAt;
  const isPartlyOwed = id === update.schedule?.[0] && firstAt < markedAt && markedAt <= lastAt && !isMerged;
  if (!isPartlyOwed || hasNewMiss(current, update, wallMs)) return sent;
  return { ...sent, record: { ...sent.record, missed: [markedAt, lastAt, foundAt] } };
}
