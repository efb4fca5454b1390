/** Writes the responses of the lock API. Every response has `Cache-Control: no-store`, and none has a CORS header. */
import { once } from "node:events";
import { readFile, realpath } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { dirname, join } from "node:path";
import { AssertionError } from "../../base/assert.ts";
import { type ErrorCode, ERRORS, messageOf, TenureError } from "../../base/errors.ts";
import { Turnstile } from "../../base/turnstile.ts";
import type { LeaderResponse } from "../../ports/application.ts";
import type { OnFault } from "../net/http-port.ts";

/** How long a client that is slow to read a listing delays the next one. */
const LISTING_SEND_MS = 250;

/**
 * Responds to an error thrown by a handler. An error whose code has an HTTP status is sent as it is; any other error is
 * reported to `onFault` under `path` and sent as `internal`. If the response has already begun, the connection is
 * destroyed instead.
 *
 * An error that makes the whole process untrustworthy is also rethrown as an uncaught exception, so that the process
 * exits and its lease expires.
 */
export function sendFailure(error: unknown, path: string, res: ServerResponse, onFault: OnFault): void {
  const httpError = error instanceof TenureError && ERRORS[error.code].status !== 0 ? error : null;
  if (httpError === null) {
    onFault(error instanceof TenureError ? error.code : "internal", path, messageOf(error));
    // A TenureError without a status, such as clock_backwards, is not specific to a request. It is fatal.
    if (error instanceof AssertionError || error instanceof TenureError) {
      setImmediate(() => {
        throw error;
      });
    }
  }
  if (res.headersSent) res.destroy();
  else if (httpError !== null) sendError(res, httpError.code, httpError.message);
  else sendError(res, "internal", "internal error; see the sidecar's log");
}

/** Sends the response of `/leader`, which the caller must have just computed. */
export function sendLeader(res: ServerResponse, response: LeaderResponse): void {
  const token = response.isLeader && response.token !== null ? ["Fencing-Token", String(response.token)] : [];
  sendJson(res, response.isLeader ? 200 : 503, response, token);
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

const listings = new Turnstile();

/**
 * Sends a list that may take megabytes. Such lists are built and sent one at a time, in separate turns of the event
 * loop, so that concurrent requests add up to neither a long stall nor much memory.
 *
 * A lone request is answered in the turn in which it arrives. A client such as nc half-closes its connection, which
 * Node.js then ends without waiting for the response.
 */
export async function sendListing(res: ServerResponse, list: () => unknown): Promise<void> {
  const leave = await listings.enter();
  try {
    if (res.destroyed) return;
    sendJson(res, 200, list());
    await once(res, "close", { signal: AbortSignal.timeout(LISTING_SEND_MS) }).catch(() => undefined);
  } finally {
    setImmediate(leave);
  }
}

/**
 * Sends the status page, a file next to the bundle. The page is rarely requested, so it is read each time instead of
 * cached. The rest of its content security policy is in the page itself.
 */
export async function sendStatusPage(res: ServerResponse): Promise<void> {
  // npm installs the command as a link to the bundle.
  const program = await realpath(process.argv[1] ?? "");
  const page = await readFile(join(dirname(program), "status.html"));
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

/** @param allowed the methods of the route, separated by commas. */
export function sendMethodNotAllowed(res: ServerResponse, allowed: string): void {
  sendError(res, "method_not_allowed", `method not allowed; use ${allowed}`, ["Allow", allowed]);
}

/** Sends an error as JSON with the HTTP status of its code, or with 500 if the code has no status. */
export function sendError(
  res: ServerResponse,
  code: ErrorCode,
  message: string,
  headers: readonly string[] = [],
): void {
  const status = ERRORS[code].status === 0 ? ERRORS.internal.status : ERRORS[code].status;
  sendJson(res, status, { error: { code, message } }, headers);
}
