/**
 * The stored and sent form of a job record, which the disk, the peer protocol and the group's Lease share.
 *
 * Field names would not leave room for a full table in one WAL record, so each nested value is a tuple, and the states
 * of the occurrences are a string of letters. Only this module knows the positions and the letters.
 */
import * as v from "valibot";
import { MAX_JOB_OCCURRENCES, MAX_SCHEDULE_TEXT } from "../../base/limits.ts";
import { isLockName } from "../../base/lock-name.ts";
import {
  type JobRecord,
  type NextDue,
  RUN_STATES,
  type RunState,
  type ScheduleMemory,
} from "../../core/job-records/table.ts";
import { count, isCount, list, nameSchema, type Schema } from "./values.ts";

const LETTERS: Readonly<Record<RunState, string>> = {
  running: "r",
  retrying: "a",
  succeeded: "s",
  failed: "f",
  interrupted: "i",
  unknown: "u",
};
const STATES = new Map<string | undefined, RunState>(RUN_STATES.map((state) => [LETTERS[state], state]));

export const jobName = v.custom<string>(
  (value) => typeof value === "string" && isLockName(value),
  "must be a valid job name",
);
export const jobTime = v.custom<number>(isCount, "must be a time in milliseconds since the Unix epoch");
const scheduleText = v.pipe(v.string(), v.maxLength(MAX_SCHEDULE_TEXT));

/** An optional value that is stored as a tuple. */
function tuple<const Items extends v.TupleItems, Value>(
  items: Items,
  decode: (stored: v.InferOutput<v.StrictTupleSchema<Items, undefined>>) => Value,
) {
  return v.exactOptional(v.pipe(v.strictTuple(items), v.transform(decode)));
}

export const nextDue = tuple([count, jobTime], ([scheduleId, at]): NextDue => ({ scheduleId, at }));

export function encodeNextDue({ scheduleId, at }: NextDue): [scheduleId: number, at: number] {
  return [scheduleId, at];
}

const storedFields = v.object({
  name: jobName,
  run: v.nullable(count),
  pod: nameSchema,
  startedAt: jobTime,
  keepUntil: jobTime,
  earlierKeepUntil: v.exactOptional(jobTime),
  dueAt: v.nullable(jobTime),
  occurrences: list(v.strictTuple([jobTime, count]), 0, MAX_JOB_OCCURRENCES),
  floor: v.nullable(jobTime),
  state: v.exactOptional(v.picklist(RUN_STATES)),
  durationMs: v.exactOptional(count),
  states: v.exactOptional(v.pipe(v.string(), v.regex(/^[a-z]+$/u), v.maxLength(MAX_JOB_OCCURRENCES))),
  keepMs: v.exactOptional(count),
  period: tuple([count, jobTime], ([lengthMs, dueAt]) => ({ lengthMs, dueAt })),
  replacedRun: v.exactOptional(count),
  attemptsLeft: v.exactOptional(count),
  schedule: nextDue,
  missed: tuple([jobTime, jobTime, jobTime], ([firstAt, lastAt, foundAt]) => ({ firstAt, lastAt, foundAt })),
  doubtUntil: v.exactOptional(jobTime),
  since: v.exactOptional(jobTime),
  terms: tuple([scheduleText, scheduleText, count], ([cron, timeZone, attempts]) => ({ cron, timeZone, attempts })),
  pause: tuple([jobTime, v.boolean()], ([changedAt, isPaused]) => ({ changedAt, isPaused })),
  request: tuple([jobTime, v.nullable(count), jobTime, v.boolean()], ([dueAt, afterRun, until, isForced]) => ({
    dueAt,
    afterRun,
    until,
    isForced,
  })),
  succeeded: tuple([jobTime, jobTime], ([dueAt, endedAt]) => ({ dueAt, endedAt })),
  failedDue: v.exactOptional(jobTime),
});

type StoredRecord = Partial<v.InferInput<typeof storedFields>>;

/** Validates a stored or received record, and decodes it. */
export const jobRecord: Schema<JobRecord> = v.pipe(
  storedFields,
  v.transform(({ occurrences, states = "", schedule, terms, ...rest }) => {
    const decoded = occurrences.map(([dueAt, run], at) => ({ dueAt, run, state: STATES.get(states[at]) ?? "unknown" }));
    return Object.assign(
      rest,
      { occurrences: decoded },
      schedule && { nextDue: schedule },
      terms && { definition: terms },
    );
  }),
);

/** The inverse of `jobRecord`. A snapshot has thousands of records, and these assignments are faster than a loop. */
export function encodeJobRecord(record: JobRecord): object {
  const { name, run, pod, startedAt, keepUntil, occurrences, period } = record;
  const stored: StoredRecord = { name, run, pod, startedAt, keepUntil };
  if (record.earlierKeepUntil !== undefined) stored.earlierKeepUntil = record.earlierKeepUntil;
  stored.dueAt = record.dueAt;
  stored.occurrences = occurrences.map((each) => [each.dueAt, each.run]);
  stored.floor = record.floor;

  if (record.state !== undefined) stored.state = record.state;
  if (record.durationMs !== undefined) stored.durationMs = record.durationMs;
  if (occurrences.some(({ state }) => state !== "unknown"))
    stored.states = occurrences.reduce((letters, { state }) => letters + LETTERS[state], "");
  if (record.keepMs !== undefined) stored.keepMs = record.keepMs;
  if (period) stored.period = [period.lengthMs, period.dueAt];
  if (record.replacedRun !== undefined) stored.replacedRun = record.replacedRun;
  if (record.attemptsLeft !== undefined) stored.attemptsLeft = record.attemptsLeft;
  return withEncodedMemory(stored, record);
}

function withEncodedMemory(stored: StoredRecord, memory: ScheduleMemory): StoredRecord {
  const { missed, doubtUntil, since, definition, pause, request, succeeded, failedDue } = memory;
  if (memory.nextDue) stored.schedule = encodeNextDue(memory.nextDue);
  if (missed) stored.missed = [missed.firstAt, missed.lastAt, missed.foundAt];
  if (doubtUntil !== undefined) stored.doubtUntil = doubtUntil;
  if (since !== undefined) stored.since = since;
  if (definition) stored.terms = [definition.cron, definition.timeZone, definition.attempts];
  if (pause) stored.pause = [pause.changedAt, pause.isPaused];
  if (request) stored.request = [request.dueAt, request.afterRun, request.until, request.isForced];
  if (succeeded) stored.succeeded = [succeeded.dueAt, succeeded.endedAt];
  if (failedDue !== undefined) stored.failedDue = failedDue;
  return stored;
}
