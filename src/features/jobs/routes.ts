/** `GET /jobs`. A job itself runs through a session of the named locks. */
import { readParameters } from "../../adapters/api/parameters.ts";
import { sendJson, sendListing } from "../../adapters/api/reply.ts";
import { route, type Routes } from "../../adapters/api/routes.ts";
import type { JobListResponse } from "./api.ts";

export function jobRoutes(jobs: { list(name: string | null): JobListResponse }): Routes {
  return {
    addTo: (router) =>
      void route(router, "/jobs", "GET, HEAD").get(async (req, res) => {
        const { query } = await readParameters(req, { query: ["name"] });
        const name = query.get("name");
        if (name === null) await sendListing(res, () => jobs.list(null));
        else sendJson(res, 200, jobs.list(name));
      }),
  };
}
