/**
 * A pod's change of a schedule: its next due time, a miss, its definition, a pause or a request (J16, J20, J21). The
 * peer protocol sends one as the `restore` of an empty record, which only this module knows. The pod may have an
 * outdated record, so the leader's own decides.
 */
import { MAX_JOB_CLOCK_LEAD_MS } from "../../base/limits.ts";
import { excusedUntil, isBusy } from "./last-run.ts";
import { hasNextDue } from "./next-due.ts";
import type { JobOperation } from "./operation.ts";
import { isPaused, requestedDue } from "./steering.ts";
import {
  credibleMemory,
  emptyRecord,
  isForgotten,
  isRunning,
  type JobRecord,
  type ScheduleDefinition,
  type ScheduleMemory,
} from "./table.ts";

export function updateOperation(name: string, pod: string, update: ScheduleMemory): JobOperation {
  return { kind: "restore", record: { ...emptyRecord(name, pod), ...update } };
}

export function updateIn(operation: JobOperation): ScheduleMemory | null {
  return operation.kind === "restore" && isForgotten(operation.record) ? operation.record : null;
}

/** Returns the fields in which `other` replaces the record, if it is an update. Its other fields are merged. */
export function acceptedUpdate(current: JobRecord, other: JobRecord, wallMs: number): ScheduleMemory {
  if (!isForgotten(other)) return {};
  const { nextDue, definition, since, request } = other;
  const movesNextDue = hasNewMiss(current, other, wallMs) || isOutdated(current, other, wallMs);
  // The record cannot tell whether an earlier time of the new schedule was served by a run of the old one.
  const isRescheduled = definition !== undefined && !hasSameTimes(definition, current.definition);
  // A request is a compare-and-set on the last run, so what its command has checked still holds.
  const isFree = !isBusy(current) && !isPaused(current) && requestedDue(current, wallMs) === null;
  return {
    ...(nextDue && movesNextDue && { nextDue }),
    ...(definition && !isSameDefinition(definition, current.definition) && { definition }),
    ...(since !== undefined && isRescheduled && { since }),
    ...(request?.afterRun === current.run && isFree && { request }),
  };
}

export function isSameDefinition(one: ScheduleDefinition, other: ScheduleDefinition | undefined): boolean {
  return hasSameTimes(one, other) && one.attempts === other?.attempts;
}

function hasSameTimes(one: ScheduleDefinition, other: ScheduleDefinition | undefined): boolean {
  return one.cron === other?.cron && one.timeZone === other.timeZone;
}

/**
 * A pod that lacks the record must not move the next due time past an occurrence that is owed. It may bring back one
 * that a wrong clock has put too far ahead, but not into the past (J6).
 */
function isOutdated(current: JobRecord, { nextDue }: ScheduleMemory, wallMs: number): boolean {
  if (nextDue === undefined) return false;
  if (!hasNextDue(current, wallMs) || current.nextDue?.scheduleId !== nextDue.scheduleId) return true;
  return nextDue.at < current.nextDue.at && nextDue.at > wallMs;
}

export function hasNewMiss(record: JobRecord, other: ScheduleMemory, wallMs: number): boolean {
  const horizon = wallMs + MAX_JOB_CLOCK_LEAD_MS;
  const { firstAt = 0, lastAt = 0 } = credibleMemory(other, horizon).missed ?? {};
  const reportedAt = credibleMemory(record, horizon).missed?.lastAt ?? 0;
  const floor = record.floor ?? 0;
  if (lastAt <= reportedAt || (floor >= firstAt && floor <= horizon)) return false;

  // A schedule's own run advances the next due time. Otherwise a start between the two times is a run by hand.
  const hasAdvanced = (record.nextDue?.at ?? Infinity) > firstAt;
  const contradicts = (dueAt: number): boolean =>
    hasAdvanced ? dueAt >= firstAt && dueAt <= lastAt : dueAt === firstAt || dueAt === lastAt;
  return !record.occurrences.some(({ dueAt }) => contradicts(dueAt));
}

/**
 * The miss of a pod with an outdated record can begin with occurrences that have started. Its caller's next run
 * settles the others, so they would go unreported if the leader refused all of it.
 */
export function withOwedMiss(sent: JobOperation, current: JobRecord | undefined, wallMs: number): JobOperation {
  const update = updateIn(sent);
  if (sent.kind !== "restore" || update?.missed === undefined || current?.nextDue === undefined) return sent;
  const { firstAt, lastAt } = update.missed;
  const { scheduleId, at: owedAt } = current.nextDue;

  // A lost group's run has crashed, so it excuses nothing.
  const isAlive = isRunning(current.state) && current.startedAt > (current.doubtUntil ?? -1);
  const isMerged = isAlive || excusedUntil(current) >= owedAt;
  const isPartlyOwed = scheduleId === update.nextDue?.scheduleId && firstAt < owedAt && owedAt <= lastAt && !isMerged;
  if (!isPartlyOwed || hasNewMiss(current, update, wallMs)) return sent;
  return { ...sent, record: { ...sent.record, missed: { ...update.missed, firstAt: owedAt } } };
}
