/**
 * The verdicts of verified rollouts, as the HTTP API, the peers and the disk see them. The
 * field names are public. No safety rule depends on this state.
 */

export const VERDICTS = ["untried", "proven", "failed"] as const;
export type Verdict = (typeof VERDICTS)[number];

/** An element of `revisions` in `/cluster`. */
export interface RevisionStatus {
  readonly revision: string;
  readonly workload: string;
  readonly verdict: Verdict;
  /** Why the revision failed, such as "the program exited with status 2". Null unless it has. */
  readonly reason: string | null;
  /** The pod in which the revision was proven or failed. */
  readonly pod: string | null;
  /** The number of trials that leaders have started. */
  readonly trials: number;
  /** Some of the revision's pods. Empty if it has none left. */
  readonly pods: readonly string[];
}

/** The leader, while its revision is on trial. */
export interface TrialStatus {
  readonly revision: string;
  readonly pod: string;
}
