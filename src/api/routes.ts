/**
 * The paths of the lock API, all but the plain `GET /leader`. Requests have passed the check of Host.
 *
 * Bodies have their own bound (body.ts). Answers have no ETag, because none may come from a cache.
 */
import express, { type Express, type IRoute } from "express";
import { TenureError } from "../base/errors.ts";
import type { OnFault } from "../net/http-port.ts";
import type { Application, Overview } from "../ports/application.ts";
import { parseEligibility, parseResignation, parseTarget, readJson } from "./body.ts";
import { createCallers, hasDisconnected, parseLongPoll, queryOf } from "./request.ts";
import { fail, sendError, sendJson, sendLeader, sendStatusPage } from "./reply.ts";
import { refuseOtherOrigins } from "./host.ts";
import { longPoll } from "./long-poll.ts";
import type { Waiters } from "./waiters.ts";
import { watch, type WatchLimits } from "./watch.ts";

export interface RouteContext {
  readonly application: Application;
  readonly overview: Overview;
  readonly waiters: Waiters;
  readonly limits: WatchLimits;
  readonly onFault: OnFault;
}

export function createRoutes({ application, overview, waiters, limits, onFault }: RouteContext): Express {
  const app = express();
  const callers = createCallers(application);
  // If the error handler below fails, express's own answers: in production it shows no stack.
  app.set("env", "production");
  for (const setting of ["x-powered-by", "etag", "query parser"]) app.disable(setting);
  for (const setting of ["case sensitive routing", "strict routing"]) app.enable(setting);
  app.use((req, _res, next) => {
    refuseOtherOrigins(req);
    next();
  });

  // First, because a successor waits for it.
  at(app, "/resign", "POST").post(async (req, res) => {
    const { to, token } = parseResignation(await readJson(req));
    if (await hasDisconnected(req)) return;
    await application.resign(to, token);
    sendJson(res, 200, { released: true });
  });
  at(app, "/", "GET, HEAD").get((req, res) =>
    // The status page for a browser; for all others, what the old leader-elector answered.
    req.headers.accept?.includes("text/html") === true
      ? sendStatusPage(res)
      : sendJson(res, 200, { name: application.leader().name ?? "" }),
  );
  at(app, "/leader", "GET, HEAD").get((req, res) => {
    const query = queryOf(req);
    const [poll, client] = [parseLongPoll(query), callers.nameOf(req, query)];
    if (poll === null) sendLeader(res, application.leader(client));
    else longPoll(res, poll, client, application, waiters);
  });
  at(app, "/watch", "GET").get((req, res) =>
    watch(res, callers.nameOf(req, queryOf(req)), application, waiters, limits),
  );
  at(app, "/cluster", "GET, HEAD").get((_req, res) => sendJson(res, 200, overview.cluster()));
  at(app, "/history", "GET, HEAD").get((_req, res) => sendJson(res, 200, overview.history()));
  at(app, "/transfer", "POST").post(async (req, res) => {
    await application.transfer(parseTarget(await readJson(req)));
    sendJson(res, 200, { released: true });
  });
  at(app, "/eligibility", "GET, HEAD, PUT")
    .get((_req, res) => sendJson(res, 200, { eligible: application.eligible() }))
    .put(async (req, res) => {
      const eligible = parseEligibility(await readJson(req));
      await application.setEligible(eligible);
      sendJson(res, 200, { eligible });
    });

  // Of earlier versions.
  at(app, "/init", "POST").post(() => {
    throw new TenureError("init_refused", "pods form a group by themselves; `status` says what this one waits for");
  });
  at(app, "/rescue", "POST").post(() => {
    throw new TenureError("rescue_refused", "a new group takes the place of one that has lost its majority, by itself");
  });

  app.use((req, _res, next) => next(new TenureError("not_found", `no such path: ${req.path.slice(0, 128)}`)));
  app.use((error: unknown, req: express.Request, res: express.Response, _next: express.NextFunction) => {
    fail(error, req.path, res, onFault);
  });
  return app;
}

/** A path that answers the `allowed` methods, and no others. */
function at(app: Express, path: string, allowed: string): IRoute {
  return app.route(path).all((req, res, next) => {
    if (allowed.split(", ").includes(req.method)) next();
    else sendError(res, "method_not_allowed", `allowed here: ${allowed}`, ["Allow", allowed]);
  });
}
