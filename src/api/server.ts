/**
 * The lock API: what the application asks on localhost. An answer is computed from the clocks when it is written; no
 * answer is ever kept.
 *
 * A plain `GET /leader` is answered right here: applications send it all the time, and express has a fifth of the
 * throughput of node:http. Everything else is in routes.ts.
 *
 * Makes room for a Unix socket at a path, if what is there is the leftover of a process that was killed.
 */
import { once } from "node:events";
import { lstatSync, unlinkSync } from "node:fs";
import type { RequestListener, ServerOptions } from "node:http";
import { createConnection } from "node:net";
import { systemCodeOf } from "../base/errors.ts";
import {
  MAX_HTTP_CONNECTIONS,
  MAX_LOCK_WAITERS,
  MAX_PIPELINED_REQUESTS,
  MAX_WAITERS,
  MAX_WATCH_QUEUE_BYTES,
  WATCH_COMMENT_INTERVAL_MS,
} from "../base/limits.ts";
import { createHttpPort, type OnFault } from "../net/http-port.ts";
import type { Application, Overview } from "../ports/application.ts";
import type { NamedLocks } from "../ports/named-locks.ts";
import { isLoopbackRequest } from "./host.ts";
import { createLockRoutes } from "./named-lock-routes.ts";
import { fail, sendError, sendLeader } from "./reply.ts";
import { createRoutes } from "./routes.ts";
import { createWaiters } from "./waiters.ts";

/** Removes nothing but a socket that nobody listens on. */
export async function removeLeftover(path: string): Promise<void> {
  if (!isSocket(path)) return;
  const probe = createConnection(path);
  try {
    await once(probe, "connect");
  } catch (error) {
    if (systemCodeOf(error) === "ECONNREFUSED") unlinkSync(path);
  } finally {
    probe.destroy();
  }
}

/** Also false where it cannot be seen: then it cannot be listened on either, which says why. */
function isSocket(path: string): boolean {
  try {
    return lstatSync(path).isSocket();
  } catch {
    return false;
  }
}

/** The bounds of the API. Tests make them small; everything else takes those of src/base/limits.ts. */
export interface LockApiLimits {
  readonly maxConnections: number;
  readonly maxWaiters: number;
  readonly maxLockWaiters: number;
  readonly maxWatchQueueBytes: number;
  readonly watchCommentIntervalMs: number;
  readonly settings: ServerOptions;
}

const LIMITS: LockApiLimits = {
  maxConnections: MAX_HTTP_CONNECTIONS,
  maxWaiters: MAX_WAITERS,
  maxLockWaiters: MAX_LOCK_WAITERS,
  maxWatchQueueBytes: MAX_WATCH_QUEUE_BYTES,
  watchCommentIntervalMs: WATCH_COMMENT_INTERVAL_MS,
  settings: {},
};

export interface LockApiOptions {
  readonly application: Application;
  readonly overview: Overview;
  readonly locks: NamedLocks;
  /** An address of this machine; 127.0.0.1 unless there is a reason. */
  readonly host: string;
  /** 0 takes a free one. */
  readonly port: number;
  /** The path of a Unix socket to listen on as well, or null. */
  readonly socketPath: string | null;
  /** Told of everything that is not the client's doing. A code without a status comes before the process's end. */
  readonly onFault: OnFault;
  readonly limits?: Partial<LockApiLimits>;
}

export interface LockApi {
  readonly port: number;
  /** Ends every wait with the present state, lets answers go out, cuts what is left after HTTP_CLOSE_GRACE_MS. */
  close(): Promise<void>;
}

/** Throws `listen_failed` when an address, port or path cannot be had; nothing stays open then. */
export async function startLockApi(options: LockApiOptions): Promise<LockApi> {
  const { application, overview, locks, host, port, socketPath, onFault } = options;
  const limits = { ...LIMITS, ...options.limits };
  const waiters = createWaiters(application, limits.maxWaiters);
  const routes = createRoutes({ application, overview, waiters, limits, onFault });
  const lockWaiters = createWaiters(application, limits.maxLockWaiters);
  const lockRoutes = createLockRoutes(locks, lockWaiters, onFault);
  const answer: RequestListener = (req, res) => {
    const isPlainLook = req.url === "/leader" && (req.method === "GET" || req.method === "HEAD");
    if (!isPlainLook || req.headers.origin !== undefined) {
      if (!lockRoutes(req, res)) routes(req, res);
      return;
    }
    try {
      sendLeader(res, application.leader());
    } catch (error) {
      fail(error, "/leader", res, onFault);
    }
  };
  const requests = { maxRequests: MAX_PIPELINED_REQUESTS, hasOneAnswer: false, lifetimeMs: null };
  const bounds = { ...limits, ...requests, name: "lock API", onFault };
  const tcp = createHttpPort(bounds, (req, res) => {
    if (isLoopbackRequest(req)) answer(req, res);
    else sendError(res, "host_forbidden", "the request names a host that is not a loopback name, such as localhost");
  });
  const local = createHttpPort(bounds, answer);
  const close = async (): Promise<void> => {
    waiters.close();
    lockWaiters.close();
    await Promise.all([tcp.close(), local.close()]);
  };
  try {
    const had = await tcp.listen({ host, port });
    if (socketPath !== null) {
      await removeLeftover(socketPath);
      // For every user of the pod, as the TCP port.
      await local.listen({ path: socketPath, readableAll: true, writableAll: true });
    }
    return { port: had, close };
  } catch (error) {
    await close();
    throw error;
  }
}
