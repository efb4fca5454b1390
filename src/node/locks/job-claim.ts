/**
 * A session's request for one run of a scheduled job (docs/internals/jobs.md). Once the pod holds the lock, the request
 * claims the run from the Raft leader, and the client is granted the lock only after that claim has been committed.
 *
 * The times in a claim derive from the client's `calledAt`, so the sidecar's own wall clock does not affect a record.
 */
import { TenureError } from "../../base/errors.ts";
import { MAX_JOB_TIME_MS, MAX_LOCK_KEEP_MS, MAX_LOCK_NAME_BYTES } from "../../base/limits.ts";
import type { FencingToken, MonotonicMs, Now } from "../../base/types.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import type { LocalHold } from "../../lock-protocol/effect.ts";
import { isLockName } from "../../lock-protocol/name.ts";
import { lockTimingOf } from "../../lock-protocol/timing.ts";
import type { Clock } from "../../ports/clock.ts";
import type { JobRequestOutcome, NodeEvent } from "../../ports/observer.ts";
import type { JobRun, Obstacle } from "../../ports/session.ts";
import { hasOccurrenceStarted, isDuplicate, isRepeated, type JobClaim } from "../../job-records/rules.ts";
import { needsRetention } from "./keep-time.ts";
import type { JobOperations, JobOutcome } from "../jobs/operations.ts";
import { unixMs } from "../jobs/wall-clock.ts";
import type { CapacityLimits } from "../options.ts";
import type { PendingRequests } from "./requests.ts";

export interface JobClaimsOptions {
  readonly clock: Clock;
  readonly timing: LeaseTiming;
  readonly limits: Pick<CapacityLimits, "maxLockRequests">;
  readonly jobs: JobOperations;
  readonly observe: (event: NodeEvent) => void;
}

/** Creates the pod's jobs, and keeps those that are running while their clients reconnect. */
export class JobClaims {
  readonly clock: Clock;
  readonly jobs: JobOperations;
  readonly observe: (event: NodeEvent) => void;
  readonly requests: Pick<PendingRequests, "release" | "drainCause">;
  /** The longest time for which a crashed holder keeps a lock from the next one. */
  readonly jobWaitMs: number;
  readonly #maxParked: number;
  /** By lock name, oldest first. */
  readonly #parked = new Map<string, { readonly token: FencingToken; readonly job: PendingJob }>();

  constructor({ clock, timing, limits, jobs, observe }: JobClaimsOptions, requests: JobClaims["requests"]) {
    this.clock = clock;
    this.jobs = jobs;
    this.observe = observe;
    this.requests = requests;
    // The extra lease duration covers clock drift, and the renewals that the leader sent after the crash.
    this.jobWaitMs = lockTimingOf(timing).ttlMs + timing.leaseDurationMs;
    this.#maxParked = limits.maxLockRequests;
  }

  open(lock: string, run: JobRun, now: Now, onChange: () => void): PendingJob {
    return new PendingJob(this, lock, run, now, onChange);
  }

  park(lock: string, token: FencingToken, job: PendingJob): void {
    this.#parked.set(lock, { token, job });
    const [oldest = ""] = this.#parked.keys();
    if (this.#parked.size > this.#maxParked) this.#parked.delete(oldest);
  }

  resume(lock: string, token: FencingToken): PendingJob | null {
    const parked = this.#parked.get(lock);
    if (parked?.token !== token) return null;
    this.#parked.delete(lock);
    return parked.job;
  }
}

/** One claim, with the token of the hold under which it was made. */
interface Attempt {
  readonly token: FencingToken;
  outcome: JobOutcome | null;
}

export class PendingJob {
  readonly #host: JobClaims;
  readonly #claim: JobClaim;
  readonly #validationError: TenureError | null;
  readonly #receivedAt: MonotonicMs;
  readonly #unwatch: () => void;
  /** Null once the request is no longer waiting. */
  #onChange: (() => void) | null;
  #attempt: Attempt | null = null;
  /** The pod that holds the lock, and since when this request has known that. */
  #blocked: { readonly by: string | null; readonly since: MonotonicMs } | null = null;

  /** @param onChange called when `mayStart` or `refusal` may have changed, but never from within a method. */
  constructor(host: JobClaims, lock: string, run: JobRun, now: Now, onChange: () => void) {
    const [calledAt, dueAt] = [Math.round(run.calledAt), run.dueAt === undefined ? null : Math.round(run.dueAt)];
    const times = { calledAt, startedAt: calledAt, keepMs: Math.ceil(run.keepMs), dueAt };
    this.#host = host;
    this.#claim = { kind: "claim", name: run.name ?? lock, run: hashOf(run.run), ...times };
    this.#validationError = validate(this.#claim);
    this.#receivedAt = now.monotonicMs;
    this.#onChange = onChange;
    this.#unwatch = host.jobs.watch(this.#claim.name, () => this.#onChange?.());
  }

  /** Returns true if the job may start under this token. Otherwise claims the run, unless that has been done. */
  mayStart(token: FencingToken): boolean {
    if (this.refusal() !== null) return false;
    if (this.#attempt?.token === token) return this.#attempt.outcome !== null;
    const attempt: Attempt = { token, outcome: null };
    this.#attempt = attempt;
    const claim = { ...this.#claim, startedAt: this.#clientWallMs() };
    this.#host.jobs.submit(
      () => claim,
      (outcome) => {
        attempt.outcome = outcome;
        this.#onChange?.();
      },
    );
    return false;
  }

  /** Returns the reason why the job will not start, whatever the state of its lock, or null if it still may. */
  refusal(): Obstacle | TenureError | null {
    if (this.#validationError !== null) return this.#validationError;
    const { requests, clock } = this.#host;
    const { name, calledAt, keepMs } = this.#claim;
    const outcome = this.#attempt?.outcome ?? null;
    if (outcome?.kind === "full") return tableIsFull(name);
    const ranIn = outcome?.kind === "duplicate" ? outcome.pod : this.#knownDuplicate(outcome);
    if (ranIn !== null) return { holder: ranIn, reason: "already-ran" };
    if (requests.drainCause !== null) return { holder: null, reason: requests.drainCause };
    // A run in an older pod leaves no record, and the keep time of its lock may have ended by now (J9).
    const isTooLate = outcome?.isMixed === true && keepMs > 0 && unixMs(clock) - calledAt > keepMs / 2;
    return isTooLate ? tooLateWithoutRecord(name) : null;
  }

  /**
   * Whether the request keeps waiting although the lock is taken. It outwaits a holder that may have crashed before
   * it claimed the occurrence, and it does not give up a claim of its own just because a duplicate has the lock.
   *
   * @param obstacle null if the lock is not known to be taken.
   */
  keepsWaiting(obstacle: Obstacle | null, { monotonicMs: now }: Now): boolean {
    if (obstacle === null || this.#attempt?.outcome === null) {
      this.#blocked = null;
      return true;
    }
    if (this.#blocked?.by !== obstacle.holder) this.#blocked = { by: obstacle.holder, since: now };
    if (now - this.#blocked.since >= this.#host.jobWaitMs) return false;
    return this.#mayBeClaimed || (this.#claim.dueAt !== null && this.#host.jobs.driver?.isMixed !== true);
  }

  /**
   * Ends a request that has been denied. A request that finds the lock taken never reaches its claim, so it counts as a
   * duplicate if this pod retains the lock, or if the record shows that the claim would have been denied.
   */
  deny({ reason }: Obstacle): void {
    if (reason === "already-ran") return this.finish("duplicate");
    const record = this.#host.jobs.driver?.latest(this.#claim.name);
    const isKept = reason === "kept" || (record !== undefined && isDuplicate(record, this.#claim));
    this.#host.observe({ kind: "jobRequested", name: this.#claim.name, outcome: isKept ? "duplicate" : "busy" });
    this.cancel();
  }

  /** The sidecar has decided the request. A claim that does not lead to a start is withdrawn (J4). */
  finish(outcome: JobRequestOutcome): void {
    if (this.#validationError !== null) return this.detach();
    this.#host.observe({ kind: "jobRequested", name: this.#claim.name, outcome });
    if (outcome === "started" || outcome === "duplicate") this.detach();
    else this.cancel();
  }

  /** The job has not started and will not. */
  cancel(): void {
    this.detach();
    if (this.#mayBeClaimed) this.#host.jobs.amend(this.#claim.name, this.#claim.run, 0);
  }

  /** Stops waiting but leaves any claim in place, because the client may repeat the request on a new connection. */
  detach(): void {
    this.#onChange = null;
    this.#unwatch();
  }

  /** The job is running and its client's connection has closed. See `LocalLocks.resumeJob`. */
  park(lock: string, token: FencingToken): void {
    this.#host.park(lock, token, this);
  }

  /**
   * The client has released the grant, and `keepMs` replaces the rest of the keep time if it is given.
   *
   * @param hold null if the hold has ended already.
   */
  release(hold: LocalHold | null, keepMs: number | undefined): void {
    const { jobs } = this.#host;
    const { name, run, calledAt } = this.#claim;
    const wallMs = this.#clientWallMs();
    if (keepMs !== undefined) jobs.amend(name, run, keepMs === 0 ? 0 : Math.ceil(wallMs + keepMs));
    const isMixed = this.#attempt?.outcome?.isMixed === true || jobs.driver?.isMixed === true;
    const hasOccurrence = this.#claim.dueAt !== null;
    const isRetained = needsRetention({ keepMs: keepMs ?? this.#claim.keepMs, hasOccurrence, isMixed });
    const retainMs = Math.min(keepMs ?? calledAt + this.#claim.keepMs - wallMs, MAX_LOCK_KEEP_MS);
    if (hold !== null) this.#host.requests.release(hold, isRetained ? retainMs : 0);
  }

  /** Whether this request has claimed the run, or the same request on an earlier connection has. */
  get #mayBeClaimed(): boolean {
    if (this.#attempt !== null) return true;
    const record = this.#host.jobs.driver?.latest(this.#claim.name);
    return record !== undefined && isRepeated(record, this.#claim);
  }

  /** Returns the pod of the last run, if this pod's replica is enough to show that the request is a duplicate. */
  #knownDuplicate(outcome: JobOutcome | null): string | null {
    const { jobs } = this.#host;
    const { name } = this.#claim;
    const committed = jobs.driver?.committed(name);
    if (committed === undefined || outcome?.kind === "recorded") return null;
    if (outcome?.kind === "unsupported") return isDuplicate(committed, this.#claim) ? committed.pod : null;
    // A pending claim may itself have raised the floor, which does not show whose occurrences it covers.
    if (this.#attempt?.outcome === null) return null;
    // A keep time is left to the leader, because a release that this replica has not seen may have shortened it.
    if (!hasOccurrenceStarted(committed, this.#claim) || jobs.isAmending(name)) return null;
    const latest = jobs.driver?.latest(name);
    return latest !== undefined && hasOccurrenceStarted(latest, this.#claim) ? latest.pod : null;
  }

  #clientWallMs(): number {
    return this.#claim.calledAt + Math.floor(this.#host.clock.monotonic() - this.#receivedAt);
  }
}

/** Shortens a run ID to 52 bits, which keeps records small. Each half is an FNV-1a hash with its own multiplier. */
function hashOf(run: string): number {
  let [low, high] = [0x81_1c_9d_c5, 0x81_1c_9d_c5];
  for (const character of run) {
    const code = character.codePointAt(0) ?? 0;
    low = Math.imul(low ^ code, 0x01_00_01_93);
    high = Math.imul(high ^ code, 0x9e_37_79_b1);
  }
  return (high >>> 12) * 2 ** 32 + (low >>> 0);
}

/** Peers and the write-ahead log reject a record with an invalid name or time, so such a claim must never be made. */
function validate({ name, calledAt, dueAt }: JobClaim): TenureError | null {
  if (!isLockName(name)) {
    const quoted = JSON.stringify(name.slice(0, MAX_LOCK_NAME_BYTES));
    const expected = `1 to ${MAX_LOCK_NAME_BYTES} bytes without control characters`;
    return new TenureError("lock_invalid", `invalid job name ${quoted}: expected ${expected}`);
  }
  for (const [field, time] of Object.entries({ calledAt, dueAt })) {
    if (time === null || (time >= 0 && time <= MAX_JOB_TIME_MS)) continue;
    const expected = "milliseconds since the Unix epoch, between the years 1970 and 9999";
    return new TenureError("message_invalid", `invalid job.${field} ${time}: expected ${expected}`);
  }
  return null;
}

function tableIsFull(name: string): TenureError {
  const problem = `cannot record the job ${JSON.stringify(name)}: the group has reached its limit on job records`;
  return new TenureError("too_many_jobs", `${problem}; use fewer job names or shorter keep times`);
}

function tooLateWithoutRecord(name: string): TenureError {
  const problem = `the job ${JSON.stringify(name)} may have run in another pod: half of its keep time has passed`;
  const cause = "the group has a sidecar older than 0.6.0, which does not record jobs";
  return new TenureError("job_unrecorded", `${problem}, and ${cause}; upgrade all sidecars`);
}
