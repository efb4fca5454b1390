/**
 * The failures and misses that this pod has seen in the last hour. They include those that no record keeps: a run
 * without a due time, one that has left the history, the miss of an unpromoted pod, and lost schedules.
 */
import { MAX_METRIC_JOBS } from "../../base/limits.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { JobFailure, JobSample } from "./api.ts";
import { ATTENTION_MS } from "./attention.ts";

interface RecentFailure {
  /** Empty for lost schedules, and for the jobs beyond the limit. */
  readonly name: string;
  readonly outcome: JobFailure | "lost";
  readonly seenAt: number;
  /** The first and the last occurrence, or null if a run had no due time. */
  readonly span: readonly number[] | null;
  readonly isRepaired: boolean;
}

export class RecentFailures {
  /** By outcome and name. */
  readonly #failures = new Map<string, RecentFailure>();

  observe(event: NodeEvent, wallMs: number): void {
    if (event.kind === "schedulesLost") this.#add("", "lost", null, wallMs);
    else if (event.kind === "jobMissed") {
      const { name, dueAt, lastDueAt } = event;
      this.#add(name, "missed", dueAt === null ? null : [dueAt, lastDueAt ?? dueAt], wallMs);
    } else if (event.kind === "jobEnded" && event.attemptsLeft === undefined) {
      const { name, outcome, dueAt } = event;
      if (outcome === "failed" || outcome === "interrupted")
        this.#add(name, outcome, dueAt === null ? null : [dueAt], wallMs);
    }
  }

  /**
   * A repaired failure stays listed, because the alert would otherwise use its last sample.
   *
   * @param isRepaired asks the record, because another pod may be the Raft leader during the rerun
   */
  list(wallMs: number, isRepaired: JobSample["isRepaired"]): readonly RecentFailure[] {
    this.#expire(wallMs);
    // A miss happens at its due time, and may be found only after the request that repairs it.
    for (const [key, failure] of this.#failures)
      if (isRepaired(failure.name, failure.span, failure.outcome === "missed" ? 0 : failure.seenAt))
        this.#failures.set(key, { ...failure, isRepaired: true });
    return [...this.#failures.values()];
  }

  #add(job: string, outcome: RecentFailure["outcome"], dueTimes: RecentFailure["span"], wallMs: number): void {
    this.#expire(wallMs);
    // Replacing an older job instead would create new series at every scrape while thousands of jobs fail.
    const name = this.#failures.size < MAX_METRIC_JOBS || this.#failures.has(`${outcome} ${job}`) ? job : "";
    const key = `${outcome} ${name}`;

    const earlier = this.#failures.get(key);
    const open = earlier === undefined || earlier.isRepaired ? [] : earlier.span;
    const span = open && dueTimes && [Math.min(...open, ...dueTimes), Math.max(...open, ...dueTimes)];
    this.#failures.set(key, { name, outcome, seenAt: wallMs, span, isRepaired: false });
  }

  /** A time far ahead comes from a clock that has since been set back. */
  #expire(wallMs: number): void {
    for (const [key, { seenAt }] of this.#failures)
      if (Math.abs(wallMs - seenAt) >= ATTENTION_MS) this.#failures.delete(key);
  }
}
