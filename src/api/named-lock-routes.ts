/**
 * The paths of named locks. A program may take and give back thousands of locks a second, so they do without express,
 * as the plain `GET /leader` does.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { TenureError } from "../base/errors.ts";
import { MAX_LOCK_NAME_BYTES } from "../base/limits.ts";
import { isLockName, isSetName, shareName } from "../lock-protocol/name.ts";
import type { OnFault } from "../net/http-port.ts";
import type { NamedLocks } from "../ports/named-locks.ts";
import { parseLockResignation, parseShare, readJson } from "./body.ts";
import { createCallers, hasDisconnected, parseLockQuery, parseLongPoll, pathOf, queryOf } from "./request.ts";
import { fail, sendError, sendJson } from "./reply.ts";
import { refuseOtherOrigins } from "./host.ts";
import { handleLockRequest, handleShareRequest } from "./long-poll.ts";
import type { Waiters } from "./waiters.ts";

/** The name is everything in between, also where it has a `/` of its own. */
const PATH = /^\/locks(?:\/(?<name>.*)\/(?<order>leader|resign))?$/su;
const SHARE_PATH = /^\/(?<order>shares)\/(?<name>.*)$/su;

const ALLOWED: Readonly<Record<string, readonly string[]>> = {
  "": ["GET"],
  leader: ["GET", "PUT"],
  resign: ["POST"],
  shares: ["PUT"],
};

/** Returns false for a path that is none of these. */
export type LockRoutes = (req: IncomingMessage, res: ServerResponse) => boolean;

export function createLockRoutes(locks: NamedLocks, waiters: Waiters, onFault: OnFault): LockRoutes {
  const callers = createCallers(locks);
  const answer = async (req: IncomingMessage, res: ServerResponse, given: string, order: string): Promise<void> => {
    refuseOtherOrigins(req);
    const methods = ALLOWED[order] ?? [];
    if (!methods.includes(req.method ?? "")) {
      const allowed = methods.join(", ");
      return sendError(res, "method_not_allowed", `allowed here: ${allowed}`, ["Allow", allowed]);
    }
    if (order === "") return sendJson(res, 200, locks.list());
    const query = queryOf(req);
    if (order === "shares") {
      const [client, poll] = [callers.nameOf(req, query), parseLongPoll(query)];
      const { of, more } = parseShare(await readJson(req));
      // The client may have disconnected while its body was read, and the response would never emit "close" again.
      if (req.socket.destroyed) return;
      const name = shareName(
        parseName(given, (set) => isSetName(set, of)),
        of,
      );
      return handleShareRequest(res, { name, client, wants: more ? "lock" : "look" }, poll, locks, waiters);
    }
    const [name, client] = [parseName(given, isLockName), callers.nameOf(req, query)];
    if (order === "leader") {
      const wants = req.method === "PUT" ? "lock" : "look";
      return handleLockRequest(res, { name, client, wants }, parseLockQuery(query), locks, waiters);
    }
    const { token, keepMs } = parseLockResignation(await readJson(req));
    if (await hasDisconnected(req)) return;
    locks.resign(name, client, token, keepMs);
    sendJson(res, 200, { released: true });
  };
  return (req, res) => {
    const path = pathOf(req);
    const { name = "", order = "" } = (PATH.exec(path) ?? SHARE_PATH.exec(path))?.groups ?? {};
    if (order === "" && path !== "/locks") return false;
    answer(req, res, name, order).catch((error: unknown) => fail(error, "/locks", res, onFault));
    return true;
  };
}

/** Throws `lock_invalid`. */
function parseName(given: string, isName: (name: string) => boolean): string {
  const name = decode(given);
  if (name !== null && isName(name)) return name;
  const allowed = `percent-encoded text of 1 to ${MAX_LOCK_NAME_BYTES} bytes without control characters`;
  const seen = JSON.stringify(given.slice(0, MAX_LOCK_NAME_BYTES));
  throw new TenureError("lock_invalid", `the name of the lock is ${seen}; allowed: ${allowed}`);
}

function decode(text: string): string | null {
  try {
    return decodeURIComponent(text);
  } catch {
    return null;
  }
}
