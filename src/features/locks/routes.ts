/**
 * The HTTP routes of named locks and shares. An application may acquire and release thousands of locks per second, so
 * these routes bypass Express, as `/leader` does.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { Extension, parse } from "../../adapters/api/body.ts";
import { rejectCrossOrigin } from "../../adapters/api/host.ts";
import { readParameters } from "../../adapters/api/parameters.ts";
import { sendFailure, sendJson, sendMethodNotAllowed } from "../../adapters/api/reply.ts";
import { createClientTracker, hasDisconnected, parseFlag, parseLongPoll, pathOf } from "../../adapters/api/request.ts";
import type { CreateRoutes } from "../../adapters/api/routes.ts";
import { createWaiters } from "../../adapters/api/waiters.ts";
import { assert } from "../../base/assert.ts";
import { TenureError } from "../../base/errors.ts";
import { MAX_LOCK_NAME_BYTES, MAX_LOCK_WAITERS, MAX_SESSIONS } from "../../base/limits.ts";
import { isLockName } from "../../base/lock-name.ts";
import type { NamedLocks } from "./api.ts";
import { handleLockRequest, handleShareRequest } from "./long-poll.ts";
import { LOCK_PARAMETERS, LockResignation, parseLockQuery, Share } from "./parameters.ts";
import { isSetName } from "./protocol/name.ts";
import type { Sessions } from "./session/api.ts";
import { SESSION_PATH, SessionServer } from "./session/server.ts";

/** The name extends up to the last path segment, so it may contain unencoded slashes. */
const LOCK_PATH = /^\/locks(?:\/(?<name>.*)\/(?<action>leader|resign|extend))?$/su;
const SHARE_PATH = /^\/(?<action>shares)\/(?<name>.*)$/su;

const ALLOWED_METHODS: Readonly<Record<string, readonly string[]>> = {
  "": ["GET", "HEAD"],
  leader: ["GET", "HEAD", "PUT"],
  resign: ["POST"],
  extend: ["POST"],
  shares: ["PUT"],
};

/** Only tests override the defaults. */
export interface LockRouteLimits {
  readonly maxLockWaiters: number;
  readonly maxSessions: number;
}

export function lockRoutes(locks: NamedLocks & Sessions, limits: Partial<LockRouteLimits> = {}): CreateRoutes {
  const waiters = createWaiters(limits.maxLockWaiters ?? MAX_LOCK_WAITERS);
  const sessions = new SessionServer(locks, limits.maxSessions ?? MAX_SESSIONS);
  const callers = createClientTracker(locks);
  const serve = async (
    req: IncomingMessage,
    res: ServerResponse,
    encodedName: string,
    action: string,
  ): Promise<void> => {
    rejectCrossOrigin(req);
    const methods = ALLOWED_METHODS[action] ?? [];
    if (!methods.includes(req.method ?? "")) return sendMethodNotAllowed(res, methods.join(", "));
    if (action === "") return sendJson(res, 200, locks.list());
    if (action === "shares") {
      const { query, body } = await readParameters(req, LOCK_PARAMETERS.shares);
      const [client, poll] = [callers.clientIdOf(req, query), parseLongPoll(query)];
      const { of: size, more } = parse(Share, body);
      // The client may have disconnected while its body was read, and the response would never emit "close" again.
      if (req.socket.destroyed) return;
      const set = parseName(encodedName, (name) => isSetName(name, size));
      return handleShareRequest(res, { wants: "share", set, size, more, client }, poll, locks, waiters);
    }
    assert(action === "leader" || action === "extend" || action === "resign", "LOCK_PATH has no other action");
    const name = parseName(encodedName, isLockName);
    const { query, body } = await readParameters(req, LOCK_PARAMETERS[action]);
    const client = callers.clientIdOf(req, query);
    if (action === "leader") {
      const wants = req.method === "PUT" ? "lock" : "watch";
      const lockQuery = parseLockQuery(query);
      const isTry = wants === "lock" && lockQuery.tryMs !== null;
      const isFifo = parseFlag(query, "fifo");
      return handleLockRequest(res, { name, client, wants, isTry, isFifo }, lockQuery, locks, waiters);
    }
    if (action === "extend") return sendJson(res, 200, locks.extend(name, parse(Extension, body).token));
    const { token, keepMs } = parse(LockResignation, body);
    if (await hasDisconnected(req)) return;
    locks.resign(name, client, token, keepMs);
    sendJson(res, 200, { released: true });
  };
  return (onFault) => ({
    upgrader: sessions,
    close() {
      waiters.close();
      sessions.close();
    },
    handle(req, res) {
      const path = pathOf(req);
      if (path === SESSION_PATH) {
        sendFailure(sessions.rejectionOf(req), path, res, onFault);
        return true;
      }
      const { name = "", action = "" } = (LOCK_PATH.exec(path) ?? SHARE_PATH.exec(path))?.groups ?? {};
      if (action === "" && path !== "/locks") return false;
      serve(req, res, name, action).catch((error: unknown) => sendFailure(error, "/locks", res, onFault));
      return true;
    },
  });
}

/** Decodes and validates the name of a lock or set. Throws `lock_invalid`. */
function parseName(encodedName: string, isValid: (name: string) => boolean): string {
  const name = decode(encodedName);
  if (name !== null && isValid(name)) return name;
  const allowed = `percent-encoded text of 1 to ${MAX_LOCK_NAME_BYTES} bytes without control characters`;
  const quoted = JSON.stringify(encodedName.slice(0, MAX_LOCK_NAME_BYTES));
  throw new TenureError("lock_invalid", `invalid lock name ${quoted}: expected ${allowed}`);
}

function decode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
