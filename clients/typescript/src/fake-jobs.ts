/** The job records of `FakeSidecar`. They obey docs/internals/jobs.md, except for wrong clocks and changed periods. */
import { SidecarError } from "./errors.ts";
import type { JobOutcome } from "./grant.ts";
import type { Job, WaitStatus } from "./transport.ts";

const MAX_OCCURRENCES = 8;

export interface FakeRun {
  readonly job: Job;
  outcome: JobOutcome | "running" | "unknown" | "withdrawn";
}

const DESCRIPTIONS = {
  running: "is already running",
  succeeded: "has already succeeded",
  failed: "has already failed; set retryFailed to run it again",
  interrupted: "has already started and was interrupted",
  unknown: "has already run",
  withdrawn: "was withdrawn",
} as const;

export class FakeJobs {
  /** By job name, in the order of their starts. */
  readonly #runs = new Map<string, FakeRun[]>();

  start(name: string, job: Job): FakeRun {
    const run: FakeRun = { job, outcome: "running" };
    this.#runs.set(name, [...this.#runsOf(name), run]);
    return run;
  }

  countStarts(name: string, dueAt: number): number {
    return this.#runsOf(name).filter(({ job }) => job.dueAt === dueAt).length;
  }

  /** Returns the reason why the job must not start, whatever the state of its lock, or null if it may. */
  refusal(name: string, request: Job): WaitStatus | SidecarError | null {
    const { dueAt, calledAt } = request;
    const retryFailed = request.retryFailed === true;
    const runs = this.#runsOf(name);
    const previous = dueAt === undefined ? runs.at(-1) : runs.findLast(({ job }) => job.dueAt === dueAt);
    const dueTimes = new Set(runs.map(({ job }) => job.dueAt ?? -Infinity));
    const floor = [...dueTimes].toSorted((a, b) => b - a)[MAX_OCCURRENCES] ?? -Infinity;
    if (dueAt !== undefined && dueAt <= floor) {
      const cause = `${MAX_OCCURRENCES} later ones have started`;
      return new SidecarError("job_unrecorded", `cannot determine whether this occurrence has run, because ${cause}`);
    }
    if (previous === undefined) return null;
    const { job, outcome } = previous;
    if (retryFailed && outcome === "failed" && job.dueAt === dueAt) return null;
    const isNextAttempt = (request.attemptsLeft ?? Infinity) < (job.attemptsLeft ?? 0);
    if (isNextAttempt && (outcome === "failed" || outcome === "interrupted")) return null;
    if (dueAt === undefined) {
      const keepMs = Math.min(job.keepMs, request.keepMs || Infinity);
      return calledAt < job.calledAt + keepMs ? duplicate("the call is within the keep time of the last run") : null;
    }
    const isRoutine = outcome === "running" || outcome === "succeeded" || (outcome === "unknown" && !retryFailed);
    return duplicate(`this occurrence ${DESCRIPTIONS[outcome]}`, isRoutine);
  }

  #runsOf(name: string): readonly FakeRun[] {
    return this.#runs.get(name)?.filter(({ outcome }) => outcome !== "withdrawn") ?? [];
  }
}

function duplicate(message: string, routine = false): WaitStatus {
  return { holder: null, reason: "already-ran", message, routine };
}
