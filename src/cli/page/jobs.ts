/** The status page's table of scheduled jobs. Failed jobs come first, because only the first rows are rendered. */
import type { JobListing, JobListResponse } from "../../features/jobs/api.ts";
import { printable } from "../format.ts";
import { jobRows } from "../jobs.ts";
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
    const jobs = response.jobs.toSorted((a, b) => Number(hasFailed(b)) - Number(hasFailed(a))).slice(0, this.#limit);
    const [headers = [], ...cells] = jobRows({ ...response, jobs });

    const headings = headers.map((text) => element("th", "", text.slice(0, 1) + text.slice(1).toLowerCase()));
    const rows = jobs.map((job, index) => {
      const row = (cells[index] ?? []).map((text) => element("td", "", printable(text)));
      return element("tr", hasFailed(job) ? "trouble" : "", ...row);
    });
    setChildren(byId("jobs"), [element("tr", "", ...headings), ...rows]);
    byId("scheduled-jobs").hidden = rows.length === 0;
    byId("more-jobs").hidden = jobs.length === response.jobs.length;
  }
}
