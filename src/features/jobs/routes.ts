/** `GET /jobs`. A job itself runs through a session of the named locks. */
import { sendJson } from "../../adapters/api/reply.ts";
import { queryOf } from "../../adapters/api/request.ts";
import { route, type Routes } from "../../adapters/api/routes.ts";
import type { JobListResponse } from "./api.ts";

export function jobRoutes(jobs: { list(name: string | null): JobListResponse }): Routes {
  return {
    addTo: (router) =>
      void route(router, "/jobs", "GET, HEAD").get((req, res) =>
        sendJson(res, 200, jobs.list(queryOf(req).get("name"))),
      ),
  };
}
