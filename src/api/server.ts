/**
 * The lock API server, which the application calls on loopback or on a Unix socket. Every response is computed from the
 * clocks at the moment it is written; none is cached.
 *
 * The routes are in leader-route.ts, named-lock-routes.ts, routes.ts and session.ts.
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
  MAX_SESSIONS,
  MAX_WAITERS,
  MAX_WATCH_QUEUE_BYTES,
  WATCH_COMMENT_INTERVAL_MS,
} from "../base/limits.ts";
import { createHttpPort, type OnFault, type Upgrader } from "../net/http-port.ts";
import type { Application, Overview } from "../ports/application.ts";
import type { NamedLocks } from "../features/locks/api.ts";
import type { Operator } from "../features/operator/api.ts";
import type { Sessions } from "../features/locks/session/api.ts";
import { isLoopbackRequest } from "./host.ts";
import { createLeaderRoute, LEADER_PATH } from "./leader-route.ts";
import { createLockRoutes } from "../features/locks/routes.ts";
import { sendError } from "./reply.ts";
import { createClientTracker, pathOf } from "./request.ts";
import { createRoutes } from "./routes.ts";
import { SessionServer } from "../features/locks/session/server.ts";
import { createWaiters } from "./waiters.ts";

/** The limits of the API. Only tests override the defaults from src/base/limits.ts. */
export interface LockApiLimits {
  readonly maxConnections: number;
  readonly maxWaiters: number;
  readonly maxLockWaiters: number;
  readonly maxSessions: number;
  readonly maxWatchQueueBytes: number;
  readonly watchCommentIntervalMs: number;
  readonly settings: ServerOptions;
}

const DEFAULT_LIMITS: LockApiLimits = {
  maxConnections: MAX_HTTP_CONNECTIONS,
  maxWaiters: MAX_WAITERS,
  maxLockWaiters: MAX_LOCK_WAITERS,
  maxSessions: MAX_SESSIONS,
  maxWatchQueueBytes: MAX_WATCH_QUEUE_BYTES,
  watchCommentIntervalMs: WATCH_COMMENT_INTERVAL_MS,
  settings: {},
};

export interface LockApiOptions {
  readonly application: Application;
  readonly overview: Overview;
  readonly operator: Operator;
  readonly locks: NamedLocks & Sessions;
  /** A local address, normally 127.0.0.1. */
  readonly host: string;
  /** 0 selects a free port. */
  readonly port: number;
  /** The path of a Unix socket to listen on as well, or null. */
  readonly socketPath: string | null;
  /** Receives every error that the client did not cause. After a code without an HTTP status, the process exits. */
  readonly onFault: OnFault;
  readonly limits?: Partial<LockApiLimits>;
}

export interface LockApi {
  readonly port: number;
  /**
   * Completes long polls and streams with the current state, and lets pending responses finish. Connections that are
   * still open after HTTP_CLOSE_GRACE_MS are destroyed.
   */
  close(): Promise<void>;
}

/** Throws `listen_failed` if the address, port or socket path is unavailable, in which case nothing stays open. */
export async function startLockApi(options: LockApiOptions): Promise<LockApi> {
  const { application, overview, operator, locks, host, port, socketPath, onFault } = options;
  const limits = { ...DEFAULT_LIMITS, ...options.limits };
  const waiters = createWaiters(application, limits.maxWaiters);
  const callers = createClientTracker(application);
  const leaderRoute = createLeaderRoute(application, callers, waiters, onFault);
  const routes = createRoutes({ application, overview, operator, callers, waiters, limits, onFault });
  const lockWaiters = createWaiters(application, limits.maxLockWaiters);
  const sessions = new SessionServer(locks, limits.maxSessions);
  const lockRoutes = createLockRoutes(locks, sessions, lockWaiters, onFault);
  const handle: RequestListener = (req, res) => {
    if (pathOf(req) === LEADER_PATH) leaderRoute(req, res);
    else if (!lockRoutes(req, res)) routes(req, res);
  };
  const requestLimits = { maxRequests: MAX_PIPELINED_REQUESTS, isSingleRequest: false, lifetimeMs: null };
  const portOptions = { ...limits, ...requestLimits, name: "lock API", onFault };
  const loopbackSessions: Upgrader = {
    accepts: (req) => isLoopbackRequest(req) && sessions.accepts(req),
    upgrade: (req, socket) => sessions.upgrade(req, socket),
  };
  const tcp = createHttpPort({ ...portOptions, upgrader: loopbackSessions }, (req, res) => {
    if (isLoopbackRequest(req)) handle(req, res);
    else sendError(res, "host_forbidden", "the Host header must be a loopback name, such as localhost");
  });
  const unix = createHttpPort({ ...portOptions, upgrader: sessions }, handle);
  const close = async (): Promise<void> => {
    waiters.close();
    lockWaiters.close();
    sessions.close();
    await Promise.all([tcp.close(), unix.close()]);
  };
  try {
    const boundPort = await tcp.listen({ host, port });
    if (socketPath !== null) {
      await removeStaleSocket(socketPath);
      // Accessible to every user in the pod, like the TCP port.
      await unix.listen({ path: socketPath, readableAll: true, writableAll: true });
    }
    return { port: boundPort, close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Removes a socket file left by a killed process. Other files, and sockets that have a listener, are left alone. */
async function removeStaleSocket(path: string): Promise<void> {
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

/** Also false if the path is inaccessible. Listening on it then fails and reports the cause. */
function isSocket(path: string): boolean {
  try {
    return lstatSync(path).isSocket();
  } catch {
    return false;
  }
}
