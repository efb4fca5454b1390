/**
 * The failures and misses that this pod has seen in the last hour. A job's record stops showing one as soon as a later
 * occurrence has succeeded, which can happen between two scrapes.
 */
import { MAX_METRIC_JOBS } from "../../base/limits.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { JobFailure } from "./api.ts";

/** As long as TenureJobFailed reports such a failure. */
const KEEP_MS = 3_600_000;

interface RecentFailure {
  /** Empty for the jobs beyond the limit. */
  readonly name: string;
  readonly outcome: JobFailure;
  readonly seenAt: number;
  /** The occurrence whose success repairs the failure, or null if no single one does. */
  readonly dueAt: number | null;
  readonly isRepaired: boolean;
}

export class RecentFailures {
  /** By outcome and name. */
  readonly #failures = new Map<string, RecentFailure>();

  observe(event: NodeEvent, wallMs: number): void {
    if (event.kind === "jobMissed") {
      this.#add(event.name, "missed", event.lastDueAt === undefined ? event.dueAt : null, wallMs);
    } else if (event.kind === "jobEnded" && event.attemptsLeft === undefined) {
      const { name, outcome, dueAt } = event;
      if (outcome === "failed" || outcome === "interrupted") this.#add(name, outcome, dueAt, wallMs);
      else if (outcome === "succeeded" && dueAt !== null) this.#repair(name, dueAt);
    }
  }

  /** A repaired failure stays listed, because the alert would otherwise use its last sample. */
  list(wallMs: number): readonly RecentFailure[] {
    this.#expire(wallMs);
    return [...this.#failures.values()];
  }

  #add(job: string, outcome: JobFailure, dueAt: number | null, wallMs: number): void {
    this.#expire(wallMs);
    // Replacing an older job instead would create new series at every scrape while thousands of jobs fail.
    const name = this.#failures.size < MAX_METRIC_JOBS || this.#failures.has(`${outcome} ${job}`) ? job : "";
    const key = `${outcome} ${name}`;

    const earlier = this.#failures.get(key);
    const isAlone = earlier === undefined || earlier.isRepaired || earlier.dueAt === dueAt;
    this.#failures.set(key, { name, outcome, seenAt: wallMs, dueAt: isAlone ? dueAt : null, isRepaired: false });
  }

  #repair(name: string, dueAt: number): void {
    for (const [key, failure] of this.#failures)
      if (failure.name === name && failure.dueAt === dueAt) this.#failures.set(key, { ...failure, isRepaired: true });
  }

  /** A time far ahead comes from a clock that has since been set back. */
  #expire(wallMs: number): void {
    for (const [key, { seenAt }] of this.#failures)
      if (Math.abs(wallMs - seenAt) >= KEEP_MS) this.#failures.delete(key);
  }
}
