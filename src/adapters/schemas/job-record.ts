/**
 * The stored and sent form of a job record, which the disk, the peer protocol and the group's Lease share.
 *
 * Field names would not leave room for a full table in one WAL record, so each nested value is a tuple, and the states
 * of the occurrences are a string of letters. Only this module knows the positions and the letters.
 */
import * as v from "valibot";
import { MAX_JOB_OCCURRENCES, MAX_SCHEDULE_TEXT } from "../../base/limits.ts";
import { isLockName } from "../../base/lock-name.ts";
import { type JobRecord, type NextDue, RUN_STATES, type RunState } from "../../core/job-records/table.ts";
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

export function encodeNextDue(due: NextDue | undefined): unknown {
  return due && [due.scheduleId, due.at];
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

const FIELD_NAMES = v.keyof(storedFields).options;

/** Validates a stored or received record, and decodes it. */
export const jobRecord: Schema<JobRecord> = v.pipe(
  storedFields,
  v.transform(({ occurrences, states = "", schedule, terms, ...rest }) => ({
    ...rest,
    occurrences: occurrences.map(([dueAt, run], at) => ({ dueAt, run, state: STATES.get(states[at]) ?? "unknown" })),
    ...(schedule && { nextDue: schedule }),
    ...(terms && { definition: terms }),
  })),
);

type StoredFields = Readonly<Record<keyof typeof storedFields.entries, unknown>>;

/** The inverse of `jobRecord`. */
export function encodeJobRecord(record: JobRecord): Partial<StoredFields> {
  const { occurrences, period, missed, definition, pause, request, succeeded } = record;
  const hasStates = occurrences.some(({ state }) => state !== "unknown");
  const fields: StoredFields = {
    name: record.name,
    run: record.run,
    pod: record.pod,
    startedAt: record.startedAt,
    keepUntil: record.keepUntil,
    earlierKeepUntil: record.earlierKeepUntil,
    dueAt: record.dueAt,
    occurrences: occurrences.map(({ dueAt, run }) => [dueAt, run]),
    floor: record.floor,
    state: record.state,
    durationMs: record.durationMs,
    states: hasStates ? occurrences.map(({ state }) => LETTERS[state]).join("") : undefined,
    keepMs: record.keepMs,
    period: period && [period.lengthMs, period.dueAt],
    replacedRun: record.replacedRun,
    attemptsLeft: record.attemptsLeft,
    schedule: encodeNextDue(record.nextDue),
    missed: missed && [missed.firstAt, missed.lastAt, missed.foundAt],
    doubtUntil: record.doubtUntil,
    since: record.since,
    terms: definition && [definition.cron, definition.timeZone, definition.attempts],
    pause: pause && [pause.changedAt, pause.isPaused],
    request: request && [request.dueAt, request.afterRun, request.until, request.isForced],
    succeeded: succeeded && [succeeded.dueAt, succeeded.endedAt],
    failedDue: record.failedDue,
  };

  const stored: Record<string, unknown> = {};
  for (const field of FIELD_NAMES) if (fields[field] !== undefined) stored[field] = fields[field];
  return stored;
}
