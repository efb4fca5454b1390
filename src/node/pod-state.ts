/**
 * The state of this pod that applies to all locks and outlives group membership: eligibility, shutdown and client
 * activity.
 *
 * This is the only owner of eligibility and shutdown. Named locks drain exactly while `mayHold` is false.
 */
import type { RelayReport } from "../features/programs/api.ts";
import type { FencingToken, MonotonicMs } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";
import { Backoff } from "../succession/backoff.ts";
import { ApplicationActivity } from "./client-liveness.ts";
import { JobOperations } from "../features/jobs/operations.ts";
import { LocalLocks, type LocalLocksOptions } from "../features/locks/pod/local-locks.ts";
import { ProgramRuns } from "../features/programs/runs.ts";
import type { Revisions } from "../features/rollouts/revisions.ts";
import { Workloads } from "../features/programs/workloads.ts";

export interface Failure {
  readonly token: FencingToken;
  readonly at: MonotonicMs;
  /** The owner, if it has only timed out and is still connected. */
  readonly silentClient: string | null;
}

interface PodStateOptions extends Omit<LocalLocksOptions, "jobs"> {
  readonly locksOnly?: boolean | undefined;
  readonly revisions: Revisions;
}

export class PodState {
  readonly activity: ApplicationActivity;
  readonly locks: LocalLocks;
  readonly jobs: JobOperations;
  readonly programs: ProgramRuns;
  readonly revisions: Revisions;
  readonly workloads = new Workloads();
  /** The latest report of the relay in this pod. */
  relay: (RelayReport & { readonly atMs: number }) | null = null;
  /** The priority that the application has set, or null for the configured one. */
  priorityOverride: number | null = null;
  /** The pod never holds the default lock. Unlike eligibility, this is fixed and does not affect named locks. */
  readonly locksOnly: boolean;
  readonly backoff = new Backoff();
  readonly #clock: Pick<Clock, "monotonic">;
  #failure: Failure | null = null;
  #eligible = true;
  #stopping = false;

  constructor(options: PodStateOptions) {
    const { clock, applicationTimeoutMs, limits } = options;
    const { leaseDurationMs } = options.timing;
    this.#clock = clock;
    this.revisions = options.revisions;
    this.locksOnly = options.locksOnly ?? false;
    this.activity = new ApplicationActivity(clock, applicationTimeoutMs, options.timing);
    this.jobs = new JobOperations(clock, leaseDurationMs / 4, limits.maxJobOperations);
    this.programs = new ProgramRuns(clock, options.podName, options.observe);
    this.locks = new LocalLocks({ ...options, jobs: this.jobs });
  }

  /** Whether the application or an operator allows this pod to hold locks. */
  get eligible(): boolean {
    return this.#eligible;
  }

  /** The sidecar has received SIGTERM and never acquires a lock again. */
  get stopping(): boolean {
    return this.#stopping;
  }

  get mayHold(): boolean {
    return this.#eligible && !this.#stopping;
  }

  /** The last tenure in which the application crashed, timed out or resigned because of an error. */
  get failure(): Failure | null {
    return this.#failure;
  }

  recordFailure(token: FencingToken, silentClient: string | null = null): void {
    if (token > (this.#failure?.token ?? 0)) this.#failure = { token, at: this.#clock.monotonic(), silentClient };
  }

  setEligible(eligible: boolean, drainTimeoutMs: number): void {
    if (eligible === this.#eligible) return;
    this.#eligible = eligible;
    // A shutdown overrides eligibility: its drain is neither cancelled nor shortened.
    if (this.#stopping) return;
    if (eligible) this.locks.endDrain();
    else this.locks.drain("ineligible", drainTimeoutMs);
  }

  stop(drainTimeoutMs: number): void {
    this.#stopping = true;
    this.locks.drain("draining", drainTimeoutMs);
  }
}
