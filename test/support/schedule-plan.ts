/** Lets a real sidecar plan a run without a wait for a due time. It does not import Vitest. */
import { present } from "../../src/base/assert.ts";
import type { ScheduleResponse } from "../../src/features/jobs/api.ts";
import type { Sidecar } from "./sidecar.ts";

const MINUTE_MS = 60_000;

/** Returns this minute's run of a minutely schedule, whose caller claims to have started just before that minute. */
export async function planRun(sidecar: Sidecar, name: string): Promise<NonNullable<ScheduleResponse["run"]>> {
  const since = Math.floor(Date.now() / MINUTE_MS) * MINUTE_MS - 1;
  const query = new URLSearchParams({ name, cron: "* * * * *", cursor: `${since}-0` });
  const { text } = await sidecar.request("GET", `/schedule?${query.toString()}`);
  return present((JSON.parse(text) as ScheduleResponse).run, `the plan must have a run, but is ${text}`);
}
