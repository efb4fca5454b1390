/** Parses and validates the lines that a client sends in a session. Unknown fields are ignored. */
import * as v from "valibot";
import { token } from "../../../adapters/schemas/state.ts";
import { TenureError } from "../../../base/errors.ts";
import { isRecord, parseJson } from "../../../base/json.ts";
import { MAX_JOB_ATTEMPTS, MAX_JOB_KEEP_MS, MAX_PERMITS, MAX_SHARED_LOCKS } from "../../../base/limits.ts";
import { REPORTED_OUTCOMES } from "../../jobs/api.ts";
import type { ClientMessage } from "./api.ts";

const id = v.custom<number>((value) => Number.isSafeInteger(value) && Number(value) > 0, "must be a positive integer");
const time = v.custom<number>(Number.isFinite, "must be a time in milliseconds");
const name = v.string("must be a string");
const flag = v.exactOptional(v.boolean("must be true or false"));
const keepMs = v.custom<number>(
  (value) => typeof value === "number" && value >= 0 && value <= MAX_JOB_KEEP_MS,
  `must be a number from 0 to ${MAX_JOB_KEEP_MS}`,
);
const integerIn = (min: number, max: number): v.GenericSchema<unknown, number> =>
  v.custom<number>(
    (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
    `must be an integer from ${min} to ${max}`,
  );
const held = v.pipe(v.record(v.string(), token), v.maxEntries(MAX_SHARED_LOCKS));
const periodMs = v.custom<number>((value) => typeof value === "number" && value > 0, "must be a positive number");
const job = v.object({
  run: v.pipe(v.string(), v.regex(/^[A-Za-z\d]{1,32}$/u, "must be 1 to 32 letters and digits")),
  calledAt: time,
  keepMs,
  dueAt: v.exactOptional(time),
  name: v.exactOptional(name),
  periodMs: v.exactOptional(periodMs),
  retryFailed: flag,
  attemptsLeft: v.exactOptional(integerIn(0, MAX_JOB_ATTEMPTS - 1)),
  watch: flag,
});

const OPERATIONS = [
  v.object({
    op: v.literal("acquire"),
    id,
    name,
    at: time,
    try: flag,
    fifo: flag,
    permits: v.exactOptional(integerIn(2, MAX_PERMITS)),
    job: v.exactOptional(job),
    token: v.exactOptional(token),
  }),
  v.object({
    op: v.literal("release"),
    id,
    name: v.exactOptional(name),
    token: v.exactOptional(token),
    keepMs: v.exactOptional(keepMs),
    outcome: v.exactOptional(v.picklist(REPORTED_OUTCOMES, "must be succeeded, failed or interrupted")),
  }),
  v.object({ op: v.literal("renew"), at: time }),
  v.object({
    op: v.literal("share"),
    id,
    name,
    of: integerIn(1, MAX_SHARED_LOCKS),
    at: time,
    more: flag,
    held: v.exactOptional(held),
    stopping: v.exactOptional(held),
  }),
  v.object({ op: v.literal("abandon"), id, name: v.exactOptional(name) }),
] as const;

type MessageSchema = v.GenericSchema<unknown, ClientMessage>;

const ANY_OPERATION: MessageSchema = v.variant("op", OPERATIONS, "must be acquire, share, renew, release or abandon");
/** A variant builds an error for each option that it passes over, so it is used only if `op` is invalid. */
const SCHEMAS = new Map<unknown, MessageSchema>(OPERATIONS.map((schema) => [schema.entries.op.literal, schema]));

/** Returns the message, or an error with the code `message_invalid`. */
export function parseClientMessage(line: string): ClientMessage | TenureError {
  const value = parseJson(line);
  if (value === undefined) {
    return new TenureError("message_invalid", "the message is not valid JSON; send one object per line");
  }
  const op = isRecord(value) ? value["op"] : null;
  const parsed = v.safeParse(SCHEMAS.get(op) ?? ANY_OPERATION, value, { abortEarly: true });
  if (parsed.success) return parsed.output;
  const [issue] = parsed.issues;
  const field = v.getDotPath(issue)?.slice(0, 64);
  const problem = issue.input === undefined ? "is missing" : issue.message.slice(0, 128);
  const text = field === undefined ? "the message must be a JSON object" : `invalid message: ${field} ${problem}`;
  return new TenureError("message_invalid", text);
}
