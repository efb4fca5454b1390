/**
 * What this pod is to every lock and in every group: whether it may hold any, and whether its application asks.
 *
 * This is the only owner of eligibility and shutdown. It outlives group membership, and named locks drain exactly while
 * `mayHold` is false.
 */
import type { Clock } from "../ports/clock.ts";
import { PendingRequests } from "./named-locks/pending-requests.ts";
import { ApplicationActivity, ClientSessions } from "./client-sessions.ts";

export class PodState {
  readonly activity: ApplicationActivity;
  /** Of named locks. Their processes do not ask for the group's lock by it. */
  readonly lockRequests: PendingRequests;
  #eligible = true;
  #stopping = false;

  constructor(clock: Clock, applicationTimeoutMs: number, leaseDurationMs: number) {
    this.activity = new ApplicationActivity(clock, applicationTimeoutMs, leaseDurationMs);
    const processes = new ClientSessions(clock, applicationTimeoutMs, leaseDurationMs);
    this.lockRequests = new PendingRequests(clock, processes, applicationTimeoutMs);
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
