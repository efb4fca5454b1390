/**
 * The express routes of the lock API: everything except `/leader` and the routes of features. Requests have already
 * passed the Host check. Responses have no ETag, because they must never be served from a cache.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import express, { type Express, type IRoute } from "express";
import { TenureError } from "../../base/errors.ts";
import type { Application, Overview } from "../../ports/application.ts";
import type { OnFault, Upgrader } from "../net/http-port.ts";
import { Eligibility, Extension, parse, Priority, Resignation, Transfer } from "./body.ts";
import { rejectCrossOrigin } from "./host.ts";
import { handleHolderRequest } from "./long-poll.ts";
import { PARAMETERS, readParameters } from "./parameters.ts";
import { sendFailure, sendJson, sendMethodNotAllowed, sendStatusPage } from "./reply.ts";
import { type ClientTracker, hasDisconnected, parseFlag, parseLongPoll } from "./request.ts";
import type { Waiters } from "./waiters.ts";
import { watch, type WatchLimits } from "./watch.ts";

/** The routes of one feature. */
export interface Routes {
  /** Declares ordinary routes, with `route`. */
  addTo?(app: Express): void;
  /** Serves the routes for which express is too slow. Returns false for any other path. */
  handle?(req: IncomingMessage, res: ServerResponse): boolean;
  /** At most one feature may switch connections to its own protocol. */
  readonly upgrader?: Upgrader;
  /** Completes the pending requests, because the server is closing. */
  close?(): void;
}

export type CreateRoutes = (onFault: OnFault) => Routes;

export interface RouteContext {
  readonly application: Application;
  readonly overview: Overview;
  readonly features: readonly Routes[];
  readonly callers: ClientTracker;
  readonly waiters: Waiters;
  readonly limits: WatchLimits;
  readonly onFault: OnFault;
}

export function createRoutes(context: RouteContext): Express {
  const { application, overview, features, callers, waiters, limits, onFault } = context;
  const app = express();
  // If the error handler below fails, express's default handler responds. In production mode it hides the stack.
  app.set("env", "production");
  for (const setting of ["x-powered-by", "etag", "query parser"]) app.disable(setting);
  for (const setting of ["case sensitive routing", "strict routing"]) app.enable(setting);
  app.use((req, _res, next) => {
    rejectCrossOrigin(req);
    next();
  });

  // Matched first, because the next leader is waiting for this request.
  route(app, "/resign", "POST").post(async (req, res) => {
    const { query, body } = await readParameters(req, PARAMETERS.resign);
    const { to, token } = parse(Resignation, body);
    const [isExpiring, hasFailed] = [parseFlag(query, "expiring"), parseFlag(query, "failed")];
    if (await hasDisconnected(req)) return;
    await application.resign(to, token, isExpiring, hasFailed);
    sendJson(res, 200, { released: true });
  });
  route(app, "/extend", "POST").post(async (req, res) => {
    const { query, body } = await readParameters(req, PARAMETERS.extend);
    const { token } = parse(Extension, body);
    sendJson(res, 200, application.extend(token, parseFlag(query, "stretch")));
  });
  route(app, "/", "GET, HEAD").get((req, res) =>
    wantsStatusPage(req.headers.accept) ? sendStatusPage(res) : sendJson(res, 200, { name: electedName(application) }),
  );
  route(app, "/holder", "GET, HEAD").get(async (req, res) => {
    const { query } = await readParameters(req, PARAMETERS.holder);
    handleHolderRequest(res, parseLongPoll(query), application, waiters);
  });
  route(app, "/watch", "GET").get(async (req, res) => {
    const { query } = await readParameters(req, PARAMETERS.watch);
    watch(res, callers.clientIdOf(req, query), application, waiters, limits);
  });
  route(app, "/cluster", "GET, HEAD").get((_req, res) => {
    const cluster = overview.cluster();
    sendJson(res, 200, { ...cluster, raftLeader: cluster.leader });
  });
  route(app, "/history", "GET, HEAD").get((_req, res) => sendJson(res, 200, overview.history()));
  route(app, "/transfer", "POST").post(async (req, res) => {
    const { body } = await readParameters(req, PARAMETERS.transfer);
    await application.transfer(parse(Transfer, body).to);
    sendJson(res, 200, { released: true });
  });
  addCandidacyRoutes(app, application);
  for (const feature of features) feature.addTo?.(app);

  // Legacy routes, kept to explain why they are no longer needed.
  route(app, "/init", "POST").post(() => {
    throw new TenureError(
      "init_refused",
      "groups bootstrap automatically; run `status` to see what this pod is waiting for",
    );
  });
  route(app, "/rescue", "POST").post(() => {
    throw new TenureError("rescue_refused", "a group that has lost its quorum is replaced automatically");
  });

  app.use((req, _res, next) => next(new TenureError("not_found", `no such path: ${req.path.slice(0, 128)}`)));
  app.use((error: unknown, req: express.Request, res: express.Response, _next: express.NextFunction) => {
    sendFailure(error, req.path, res, onFault);
  });
  return app;
}

/**
 * Whether the request is from a browser, or accepts nothing but HTML. Listing `text/html` is not enough, because Java's
 * URLConnection does so by default.
 */
function wantsStatusPage(accept = ""): boolean {
  return accept === "text/html" || (accept.includes("text/html") && accept.includes("application/xhtml+xml"));
}

/** An application written for the Kubernetes leader-elector sidecar acts whenever it receives its own pod's name. */
function electedName(application: Application): string {
  const { isLeader, name, self } = application.leader();
  return name === null || (name === self && !isLeader) ? "" : name;
}

function addCandidacyRoutes(app: Express, application: Application): void {
  const describe = (eligible: boolean): object => {
    const { excludedBy } = application.status();
    return excludedBy === undefined ? { eligible } : { eligible: false, excludedBy };
  };
  route(app, "/eligibility", "GET, HEAD, PUT")
    .get((_req, res) => sendJson(res, 200, describe(application.eligible())))
    .put(async (req, res) => {
      const { body } = await readParameters(req, PARAMETERS.eligibility);
      const { eligible } = parse(Eligibility, body);
      await application.setEligible(eligible);
      sendJson(res, 200, describe(eligible));
    });
  route(app, "/priority", "GET, HEAD, PUT")
    .get((_req, res) => sendJson(res, 200, { priority: application.priority() }))
    .put(async (req, res) => {
      const { body } = await readParameters(req, PARAMETERS.priority);
      application.setPriority(parse(Priority, body).priority);
      sendJson(res, 200, { priority: application.priority() });
    });
}

/** Declares a route that responds with 405 to any method not in `allowed`. */
export function route(app: Express, path: string, allowed: string): IRoute {
  return app.route(path).all((req, res, next) => {
    if (allowed.split(", ").includes(req.method)) next();
    else sendMethodNotAllowed(res, allowed);
  });
}
