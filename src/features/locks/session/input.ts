/**
 * The input of one session connection: splits it into lines, and returns them as messages a few at a time.
 *
 * Messages keep their order, with one exception. A `renew` overtakes the messages that must wait for a later turn, or a
 * burst of requests would cost its own process the locks that it holds.
 */
import { TenureError } from "../../../base/errors.ts";
import { MAX_SESSION_MESSAGES_PER_TURN } from "../../../base/limits.ts";
import type { ClientMessage } from "./api.ts";
import { parseClientMessage } from "./codec.ts";

/** Maximum length of a client's message in a session. The longest valid one resumes MAX_SHARED_LOCKS partitions. */
export const MAX_SESSION_MESSAGE_BYTES = 262_144;
/** The memory that a line takes in addition to its characters. */
const LINE_OVERHEAD_BYTES = 64;

/** These select lines without parsing them, because no budget limits the work that is done ahead of a line's turn. */
const RENEW = /"op"\s*:\s*"renew"/u;
const RELEASE = /"op"\s*:\s*"release"/u;

/** A line without these bytes reads the same in UTF-8, which saves a buffer and a copy for each message. */
const NON_ASCII = /[\u0080-\u00FF]/u;
const UTF8 = new TextDecoder("utf-8", { fatal: true });

export interface InputBatch {
  readonly messages: readonly ClientMessage[];
  /** Why the line after the last message is invalid. The connection must then be closed. */
  readonly error: TenureError | null;
  /** The amount of work that the batch represents. */
  readonly lines: number;
}

export class SessionInput {
  /** Complete lines that have not been taken. Input is kept as Latin-1, so that lengths are byte counts. */
  #lines: string[] = [];
  #partialLine = "";
  #bytes = 0;
  /** The latest `renew` that has overtaken a backlog, and how many of the remaining lines preceded it. */
  #overtaking: { readonly at: number; lines: number; isTaken: boolean } | null = null;

  get isEmpty(): boolean {
    return this.#lines.length === 0;
  }

  /** The memory that the complete lines take. */
  get bytes(): number {
    return this.#bytes;
  }

  append(chunk: Buffer): void {
    const lines = chunk.toString("latin1").split("\n");
    lines[0] = this.#partialLine + (lines[0] ?? "");
    const last = lines.pop() ?? "";
    // An overlong line is rejected when its turn comes, without waiting for its end.
    if (last.length > MAX_SESSION_MESSAGE_BYTES) lines.push(last);
    this.#partialLine = last.length > MAX_SESSION_MESSAGE_BYTES ? "" : last;
    this.#overtakeWithLastRenewal(lines);
    // The renewal also keeps its place, where it covers the requests that precede it.
    for (const line of lines) {
      this.#lines.push(line);
      this.#bytes += line.length + LINE_OVERHEAD_BYTES;
    }
  }

  /** Returns the `renew` that has just overtaken a backlog, once. Call this before the next `take`. */
  takeOvertaking(): ClientMessage | null {
    if (this.#overtaking?.isTaken !== false) return null;
    this.#overtaking.isTaken = true;
    return { op: "renew", at: this.#overtaking.at };
  }

  /** Removes up to `limit` lines. */
  take(limit: number): InputBatch {
    const lines = this.#lines.splice(0, limit);
    const messages: ClientMessage[] = [];
    const overtaking = this.#overtaking;
    for (const line of lines) {
      this.#bytes -= line.length + LINE_OVERHEAD_BYTES;
      const parsed = parse(line);
      if (parsed instanceof TenureError) return { messages, error: parsed, lines: lines.length };
      const isOvertaken = overtaking !== null && (overtaking.lines -= 1) >= 0;
      // The client took the renewal's timestamp before now, so it is a valid origin for any deadline, and a later one.
      if (parsed !== null) messages.push(isOvertaken && "at" in parsed ? { ...parsed, at: overtaking.at } : parsed);
    }
    return { messages, error: null, lines: lines.length };
  }

  /** Discards all input that a client which has gone no longer needs. Its releases remain. */
  keepReleases(): void {
    this.#lines = this.#lines.filter((line) => RELEASE.test(line));
    this.#bytes = this.#lines.reduce((sum, line) => sum + line.length + LINE_OVERHEAD_BYTES, 0);
    this.#overtaking = null;
  }

  /** @param arriving the lines that are about to be appended. */
  #overtakeWithLastRenewal(arriving: readonly string[]): void {
    // Lines that are still queued have missed their turn.
    const inTurn = this.isEmpty ? MAX_SESSION_MESSAGES_PER_TURN : 0;
    if (arriving.length <= inTurn) return;
    const position = arriving.findLastIndex((line) => RENEW.test(line));
    const line = arriving[position];
    const lines = this.#lines.length + position;
    const parsed = line !== undefined && lines >= inTurn ? parse(line) : null;
    if (parsed instanceof TenureError || parsed?.op !== "renew") return;
    this.#overtaking = { at: parsed.at, lines, isTaken: false };
  }
}

/** Returns null for a blank line. */
function parse(line: string): ClientMessage | TenureError | null {
  if (line.length > MAX_SESSION_MESSAGE_BYTES) {
    return new TenureError("message_invalid", `the message is longer than ${MAX_SESSION_MESSAGE_BYTES} bytes`);
  }

  let text: string;
  try {
    text = NON_ASCII.test(line) ? UTF8.decode(Buffer.from(line, "latin1")) : line;
  } catch (cause) {
    return new TenureError("message_invalid", "the message is not valid UTF-8", { cause });
  }
  return text.trim() === "" ? null : parseClientMessage(text);
}
