/** `GET /jobs`. A job itself runs through a session of the named locks. */
import { sendJson } from "../../adapters/api/reply.ts";
import { route, type Routes } from "../../adapters/api/routes.ts";
import type { JobListResponse } from "./api.ts";

export function jobRoutes(jobs: { list(): JobListResponse }): Routes {
  return {
    addTo: (router) => void route(router, "/jobs", "GET, HEAD").get((_req, res) => sendJson(res, 200, jobs.list())),
  };
}
