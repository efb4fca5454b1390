/**
 * Validates the messages of a client against docs/internals/session-protocol.md. It is independent of the sidecar's
 * parser, and stricter: it also rejects what a sidecar would tolerate but a correct client never sends.
 */
import { isLockName } from "../../src/base/lock-name.ts";
import { isSetName } from "../../src/features/locks/protocol/name.ts";

const MAX_MESSAGE_BYTES = 256 * 1_024;
const MAX_KEEP_MS = 31 * 24 * 3_600_000;
const MAX_PERMITS = 64;
const OUTCOMES: ReadonlySet<unknown> = new Set([undefined, "succeeded", "failed", "interrupted"]);
const RUN_ID = /^[A-Za-z\d]{1,32}$/u;
/** The client runs on this machine, so a `calledAt` that is further from the present has the wrong unit or epoch. */
const MAX_CALL_AGE_MS = 600_000;

export interface Job {
  readonly run: string;
  readonly calledAt: number;
  readonly keepMs: number;
  readonly dueAt?: number;
  readonly name?: string;
  readonly periodMs?: number;
  readonly retryFailed?: boolean;
  readonly attemptsLeft?: number;
}

export interface Acquire {
  readonly op: "acquire";
  readonly id: number;
  readonly name: string;
  readonly at: number;
  readonly try?: boolean;
  readonly fifo?: boolean;
  readonly permits?: number;
  readonly job?: Job;
  readonly token?: number;
}

export interface ShareRequest {
  readonly op: "share";
  readonly id: number;
  readonly name: string;
  readonly of: number;
  readonly at: number;
  readonly more?: boolean;
  readonly held?: Readonly<Record<string, number>>;
  readonly stopping?: Readonly<Record<string, number>>;
}

export interface Release {
  readonly op: "release";
  readonly id: number;
  readonly keepMs?: number;
  readonly outcome?: string;
  readonly name?: string;
  readonly token?: number;
}

export interface Abandon {
  readonly op: "abandon";
  readonly id: number;
  readonly name?: string;
}

export type ClientMessage = Acquire | ShareRequest | Release | Abandon | { readonly op: "renew"; readonly at: number };

type Fields = Readonly<Record<string, unknown>>;

export class ProtocolViolation extends Error {
  override readonly name = "ProtocolViolation";
}

export function check(condition: boolean, violation: string): asserts condition {
  if (!condition) throw new ProtocolViolation(violation);
}

export function isIntegerIn(value: unknown, min: number, max = Number.MAX_SAFE_INTEGER): value is number {
  return typeof value === "number" && Number.isInteger(value) && value >= min && value <= max;
}

/** Throws if the line is not a valid message. */
export function parseMessage(line: Uint8Array): ClientMessage {
  check(line.length <= MAX_MESSAGE_BYTES, "the message is too long");
  const message: unknown = JSON.parse(new TextDecoder("utf-8", { fatal: true }).decode(line));
  check(isObject(message), "the message is not an object");
  const { op, id, at, name, token, fifo } = message;
  if (op !== "renew") check(isIntegerIn(id, 1), "id must be a positive integer");
  if (op !== "release" && op !== "abandon") check(Number.isFinite(at), "at must be a number");
  check(token === undefined || isIntegerIn(token, 1), "token must be a positive integer");
  check(name === undefined || isName(name), "name is invalid");
  check(fifo === undefined || op === "acquire", "only acquire has fifo");
  if (op === "acquire") checkAcquire(message);
  else if (op === "share") checkShare(message);
  else if (op === "release") checkRelease(message);
  else check(op === "renew" || op === "abandon", "op is unknown");
  return message as unknown as ClientMessage;
}

function checkAcquire({ name, try: isTry, fifo, permits, job, token }: Fields): void {
  check(name !== undefined, "name is missing");
  check(isTry === undefined || typeof isTry === "boolean", "try must be a boolean");
  check(fifo === undefined || typeof fifo === "boolean", "fifo must be a boolean");
  const isQueued = isTry !== true && job === undefined && token === undefined;
  check(fifo !== true || isQueued, "fifo applies only to a request that queues");
  check(permits === undefined || isIntegerIn(permits, 2, MAX_PERMITS), "permits must be an integer from 2 to 64");
  check(permits === undefined || (job ?? token) === undefined, "permits cannot be combined with job or token");
  if (job !== undefined) checkJob(job);
}

function checkJob(job: unknown): void {
  check(isObject(job), "job must be an object");
  const { run, calledAt, keepMs, dueAt, periodMs, retryFailed, attemptsLeft, name: jobName } = job;
  const nowMs = Date.now();
  check(typeof run === "string" && RUN_ID.test(run), "job.run must have 1 to 32 letters and digits");
  check(isIntegerIn(calledAt, nowMs - MAX_CALL_AGE_MS, nowMs + 1_000), "job.calledAt is not the time of the call");
  check(isIntegerIn(keepMs, 0, MAX_KEEP_MS), "job.keepMs must be an integer of up to 31 days");
  check(dueAt === undefined || isIntegerIn(dueAt, 0), "job.dueAt must be an integer");
  check(jobName === undefined || isName(jobName), "job.name is invalid");
  check(periodMs === undefined || isIntegerIn(periodMs, 1), "job.periodMs must be a positive integer");
  check(periodMs === undefined || dueAt !== undefined, "job.periodMs requires job.dueAt");
  check(retryFailed === undefined || retryFailed === true, "job.retryFailed must be true or absent");
  check(attemptsLeft === undefined || isIntegerIn(attemptsLeft, 0, 99), "job.attemptsLeft must be 0 to 99");
}

function checkShare({ name, of, more, held = {} }: Fields): void {
  check(isIntegerIn(of, 1, 1_024), "of must be an integer from 1 to 1,024");
  check(typeof name === "string" && isSetName(name, of), "name is invalid");
  check(more === undefined || typeof more === "boolean", "more must be a boolean");
  check(isObject(held), "held must be an object");
  for (const [partition, token] of Object.entries(held)) {
    check(partition.startsWith(`${name}/`) && isIntegerIn(token, 1), "held must map partitions to tokens");
  }
}

function checkRelease({ name, token, keepMs, outcome }: Fields): void {
  check(OUTCOMES.has(outcome), "outcome is invalid");
  check((name === undefined) === (token === undefined), "the release of a partition needs both name and token");
  check(keepMs === undefined || isIntegerIn(keepMs, 0, MAX_KEEP_MS), "keepMs must be an integer of up to 31 days");
}

function isName(value: unknown): boolean {
  return typeof value === "string" && isLockName(value);
}

function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
