/**
 * The state of this pod that applies to all locks and outlives group membership: eligibility, shutdown and client
 * activity.
 *
 * This is the only owner of eligibility and shutdown. Named locks drain exactly while `mayHold` is false.
 */
import type { Clock } from "../ports/clock.ts";
import { JobOperations } from "./jobs/operations.ts";
import { PendingRequests } from "./locks/requests.ts";
import { ApplicationActivity, ClientSessions } from "./client-liveness.ts";
import type { CapacityLimits } from "./options.ts";

export class PodState {
  readonly activity: ApplicationActivity;
  /** Requests for named locks. They have their own client sessions, and do not count as demand for the default lock. */
  readonly lockRequests: PendingRequests;
  readonly jobs: JobOperations;
  #eligible = true;
  #stopping = false;

  constructor(clock: Clock, applicationTimeoutMs: number, leaseDurationMs: number, limits: CapacityLimits) {
    this.activity = new ApplicationActivity(clock, applicationTimeoutMs, leaseDurationMs);
    this.jobs = new JobOperations(clock, leaseDurationMs / 4, limits.maxJobOperations);
    const sessions = new ClientSessions(clock, applicationTimeoutMs, leaseDurationMs);
    this.lockRequests = new PendingRequests(clock, sessions, applicationTimeoutMs, limits.maxReleasesPerTurn);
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

  setEligible(eligible: boolean, drainTimeoutMs: number): void {
    if (eligible === this.#eligible) return;
    this.#eligible = eligible;
    // A shutdown overrides eligibility: its drain is neither cancelled nor shortened.
    if (this.#stopping) return;
    if (eligible) this.lockRequests.endDrain();
    else this.lockRequests.drain(drainTimeoutMs);
  }

  stop(drainTimeoutMs: number): void {
    this.#stopping = true;
    this.lockRequests.drain(drainTimeoutMs);
  }
}
