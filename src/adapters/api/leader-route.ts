/**
 * `GET /leader`. Applications send it constantly, and express has a fifth of the throughput of node:http, so this route
 * bypasses express, and responds synchronously to a request without a body.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Application } from "../../ports/application.ts";
import type { OnFault } from "../net/http-port.ts";
import { rejectCrossOrigin } from "./host.ts";
import { handleLeaderPoll } from "./long-poll.ts";
import { PARAMETERS, readParameters } from "./parameters.ts";
import { sendFailure, sendLeader, sendMethodNotAllowed } from "./reply.ts";
import { type ClientTracker, parseAfter, parseLongPoll, parsePollTerms, queryOf } from "./request.ts";
import { hasBody } from "./unexpected-body.ts";
import type { Waiters } from "./waiters.ts";

export const LEADER_PATH = "/leader";

export function createLeaderRoute(
  application: Application,
  callers: ClientTracker,
  waiters: Waiters,
  onFault: OnFault,
): (req: IncomingMessage, res: ServerResponse) => void {
  const respond = (req: IncomingMessage, res: ServerResponse, query: URLSearchParams): void => {
    const poll = parseLongPoll(query);
    const afterNs = parseAfter(query);
    const terms = parsePollTerms(query);
    const client = callers.clientIdOf(req, query);
    if (poll === null) sendLeader(res, application.leader(client, terms));
    else handleLeaderPoll(res, poll, { client, terms, afterNs }, application, waiters);
  };
  return (req, res) => {
    try {
      rejectCrossOrigin(req);
      if (req.method !== "GET" && req.method !== "HEAD") return sendMethodNotAllowed(res, "GET, HEAD");
      if (!hasBody(req)) return respond(req, res, queryOf(req));
      readParameters(req, PARAMETERS.leader)
        .then(({ query }) => respond(req, res, query))
        .catch((error: unknown) => sendFailure(error, LEADER_PATH, res, onFault));
    } catch (error) {
      sendFailure(error, LEADER_PATH, res, onFault);
    }
  };
}
