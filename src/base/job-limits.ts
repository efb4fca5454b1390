/** The limits of job records, each with its rationale. */

/** Maximum job records per group. With the longest names, a snapshot of all of them still fits in one WAL record. */
export const MAX_JOB_RECORDS = 8_192;
/** Occurrences that a record lists, and therefore how far out of order they may start. Older ones count as started. */
export const MAX_JOB_OCCURRENCES = 8;
/** Maximum keep time of a job, and how long its occurrences are retained. It covers a monthly schedule. */
export const MAX_JOB_KEEP_MS = 31 * 86_400_000;
/** A record that is dated further ahead than this was written under a wrong clock, and is ignored. */
export const MAX_JOB_CLOCK_ERROR_MS = 86_400_000;
/** Maximum operations on job records per message. The resulting entries fit in one append. */
export const MAX_JOB_OPERATIONS = 64;
/** Job records per message of a snapshot: at most an eighth of a frame, so that heartbeats are not delayed. */
export const SNAPSHOT_PART_RECORDS = 128;
/** A snapshot transfer is restarted when a part has not been acknowledged for this long. */
export const SNAPSHOT_STALL_MS = 1_000;
/** Additional committed entries per job record before the log is compacted, to amortize the larger snapshot. */
export const COMPACT_ENTRIES_PER_JOB = 2;
