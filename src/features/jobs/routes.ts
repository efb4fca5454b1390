/** `GET /jobs`. A job itself runs through a session of the named locks. */
import { sendJson } from "../../adapters/api/reply.ts";
import { type CreateRoutes, route } from "../../adapters/api/routes.ts";
import type { JobListResponse } from "./api.ts";

export function jobRoutes(jobs: { list(): JobListResponse }): CreateRoutes {
  return () => ({
    addTo: (app) => void route(app, "/jobs", "GET, HEAD").get((_req, res) => sendJson(res, 200, jobs.list())),
  });
}
