/** The status page's tables of runs and schedules. Failed jobs come first, because only the first rows are rendered. */
import type { JobListing, JobListResponse } from "../../features/jobs/api.ts";
import { printable } from "../format.ts";
import { jobRows, scheduleRows } from "../jobs.ts";
import { byId, element, setChildren } from "./dom.ts";

const INITIAL_ROWS = 20;
const MORE_ROWS = 250;

function hasFailed({ outcome }: JobListing): boolean {
  return outcome === "failed" || outcome === "interrupted";
}

export class JobTable {
  #response: JobListResponse | null = null;
  #limit = INITIAL_ROWS;

  constructor() {
    byId("more-jobs").addEventListener("click", () => {
      this.#limit += MORE_ROWS;
      if (this.#response !== null) this.update(this.#response);
    });
  }

  update(response: JobListResponse): void {
    this.#response = response;
    const { schedules = [] } = response;
    const jobs = response.jobs.toSorted((a, b) => Number(hasFailed(b)) - Number(hasFailed(a))).slice(0, this.#limit);

    drawTable("jobs", jobRows({ ...response, jobs }), jobs.map(hasFailed));
    drawTable("schedules", scheduleRows(response).slice(0, 1 + this.#limit));

    const longest = Math.max(response.jobs.length, schedules.length);
    // Once shown, the section stays, so that it can say that the list has become unavailable.
    if (longest > 0) byId("scheduled-jobs").hidden = false;
    byId("no-jobs").hidden = longest > 0;
    byId("more-jobs").hidden = longest <= this.#limit;
  }
}

/** @param failures for each row below the header, whether it describes a failure */
function drawTable(
  id: string,
  [headers = [], ...cells]: readonly (readonly string[])[],
  failures: readonly boolean[] = [],
): void {
  const headings = headers.map((text) => element("th", "", text.slice(0, 1) + text.slice(1).toLowerCase()));
  const rows = cells.map((row, index) =>
    element("tr", failures[index] === true ? "trouble" : "", ...row.map((text) => element("td", "", printable(text)))),
  );
  setChildren(byId(id), rows.length === 0 ? [] : [element("tr", "", ...headings), ...rows]);
}
