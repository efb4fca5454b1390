/**
 * Answers of the lock API. Each carries `Cache-Control: no-store`, and none a CORS header.
 *
 * Answers an error of a handler: refusals with their own code and status, anything else as `internal`. An error that
 * makes the whole process untrustworthy is then thrown again where nothing catches it: the process ends and the lease
 * lapses.
 */
import { readFile } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { dirname, join } from "node:path";
import { AssertionError } from "../base/assert.ts";
import { type ErrorCode, ERRORS, messageOf, TenureError } from "../base/errors.ts";
import type { OnFault } from "../net/http-port.ts";
import type { LeaderResponse } from "../ports/application.ts";
import type { LockResponse, ShareResponse } from "../ports/named-locks.ts";

/** Answers `error` on `res`, or cuts the connection when an answer has begun. `path` is for the fault's report. */
export function fail(error: unknown, path: string, res: ServerResponse, onFault: OnFault): void {
  const refusal = error instanceof TenureError && ERRORS[error.code].status !== 0 ? error : null;
  if (refusal === null) {
    onFault(error instanceof TenureError ? error.code : "internal", path, messageOf(error));
    // A TenureError without a status, such as clock_backwards, is never a request's: it is the node's end.
    if (error instanceof AssertionError || error instanceof TenureError) {
      setImmediate(() => {
        throw error;
      });
    }
  }
  if (res.headersSent) res.destroy();
  else if (refusal !== null) sendError(res, refusal.code, refusal.message);
  else sendError(res, "internal", "a fault of tenure; see its log");
}

/** The answer of `/leader`, computed at this moment. */
export function sendLeader(res: ServerResponse, answer: LeaderResponse): void {
  const token = answer.isLeader && answer.token !== null ? ["Fencing-Token", String(answer.token)] : [];
  sendJson(res, answer.isLeader ? 200 : 503, answer, token);
}

/** The answer of `/locks/NAME/leader`. The header with the time is for programs that read no JSON. */
export function sendLock(res: ServerResponse, answer: LockResponse): void {
  const { isLeader, token, remainingMs } = answer;
  const headers = isLeader && token !== null ? ["Fencing-Token", `${token}`, "Remaining-Ms", `${remainingMs}`] : [];
  sendJson(res, isLeader ? 200 : 503, answer, headers);
}

/** The answer of `/shares/SET`. */
export function sendShare(res: ServerResponse, answer: ShareResponse): void {
  const { locks, remainingMs } = answer;
  const headers = locks.length > 0 ? ["Remaining-Ms", `${remainingMs}`] : [];
  sendJson(res, locks.length > 0 ? 200 : 503, answer, headers);
}

export function sendJson(res: ServerResponse, status: number, value: unknown, headers: readonly string[] = []): void {
  const body = JSON.stringify(value);
  res.writeHead(status, [
    "Content-Type",
    "application/json",
    "Cache-Control",
    "no-store",
    "Content-Length",
    String(Buffer.byteLength(body)),
    ...headers,
  ]);
  res.end(body);
}

/**
 * The status page, which lies beside the program. It is read each time, because nobody looks most of the time. What it
 * may load stands in the page itself.
 */
export async function sendStatusPage(res: ServerResponse): Promise<void> {
  const page = await readFile(join(dirname(process.argv[1] ?? ""), "status.html"));
  res.writeHead(200, {
    "Content-Type": "text/html; charset=utf-8",
    "Cache-Control": "no-store",
    "Content-Length": page.length,
    "Content-Security-Policy": "frame-ancestors 'none'",
    "Cross-Origin-Resource-Policy": "same-origin",
    "Referrer-Policy": "no-referrer",
    "X-Content-Type-Options": "nosniff",
  });
  res.end(page);
}

/** An error as JSON with the status of its code; a code that is no answer of its own is a fault of ours: 500. */
export function sendError(
  res: ServerResponse,
  code: ErrorCode,
  message: string,
  headers: readonly string[] = [],
): void {
  const status = ERRORS[code].status === 0 ? ERRORS.internal.status : ERRORS[code].status;
  sendJson(res, status, { error: { code, message } }, headers);
}
