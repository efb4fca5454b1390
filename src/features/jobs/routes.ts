/** `GET /jobs` and `GET /schedule`. A job itself runs through a session of the named locks. */
import { readParameters } from "../../adapters/api/parameters.ts";
import { sendJson, sendListing } from "../../adapters/api/reply.ts";
import { invalidParameter } from "../../adapters/api/request.ts";
import { route, type Routes } from "../../adapters/api/routes.ts";
import { MAX_JOB_ATTEMPTS, SCHEDULE_MAX_DELAY_MS } from "../../base/limits.ts";
import { isLockName } from "../../base/lock-name.ts";
import type { JobListResponse } from "./api.ts";
import { calendarOf } from "./calendar.ts";
import type { Plan, Question } from "./plan.ts";

const SCHEDULE_PARAMETERS = ["name", "cron", "timeZone", "attempts", "maxDelayMs", "cursor"];
/** A shorter delay would not outlast a failover. */
const MIN_DELAY_MS = 10_000;

interface Jobs {
  list(name: string | null): JobListResponse;
  plan(name: string, question: Question): Plan;
}

export function jobRoutes(jobs: Jobs): Routes {
  return {
    addTo(router) {
      route(router, "/jobs", "GET, HEAD").get(async (req, res) => {
        const { query } = await readParameters(req, { query: ["name"] });
        const name = query.get("name");
        if (name === null) await sendListing(res, () => jobs.list(null));
        else sendJson(res, 200, jobs.list(name));
      });

      route(router, "/schedule", "GET").get(async (req, res) => {
        const { query } = await readParameters(req, { query: SCHEDULE_PARAMETERS });
        const name = query.get("name") ?? "";
        if (!isLockName(name)) throw invalidParameter("name", name, "the name of a lock");
        const { cursor, ...plan } = jobs.plan(name, questionOf(query));
        sendJson(res, 200, { ...plan, cursor: `${cursor.since}-${cursor.seen}` });
      });
    },
  };
}

function questionOf(query: URLSearchParams): Question {
  const attempts = Number(query.get("attempts") ?? 1);
  if (!Number.isInteger(attempts) || attempts < 1 || attempts > MAX_JOB_ATTEMPTS)
    throw invalidParameter("attempts", String(attempts), `1 to ${MAX_JOB_ATTEMPTS}`);
  const maxDelayMs = Number(query.get("maxDelayMs") ?? SCHEDULE_MAX_DELAY_MS);
  if (!(maxDelayMs >= MIN_DELAY_MS)) throw invalidParameter("maxDelayMs", String(maxDelayMs), "at least 10000");
  const [, since, seen] = /^(\d{1,13})-(\d{1,13})$/u.exec(query.get("cursor") ?? "") ?? [];
  const cursor = since === undefined ? null : { since: Number(since), seen: Number(seen) };
  const calendar = calendarOf(query.get("cron") ?? "", query.get("timeZone") ?? "UTC");
  return { calendar, attempts, maxDelayMs, cursor };
}
