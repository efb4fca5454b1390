/**
 * Liveness of the application in this pod, inferred from its requests (docs/guides/leader-election.md).
 *
 * A sidecar could renew the lease forever for an application that has crashed or hangs, so it tracks requests: polls,
 * pending long polls and open watches. This file covers the whole pod, and `ClientSessions` covers each process.
 *
 * Invariants:
 * - Once any process has sent a client ID, anonymous requests no longer count as demand for the lock, so that a health
 *   check cannot keep the lock in this pod.
 * - An *occasional* caller, which would lose the lock between two of its requests, draws the lock to this pod only
 *   after a whole interval in which the leader has been idle. Otherwise the lock would follow the latest request, and
 *   would have moved on before each caller's next one.
 */
import type { FencingToken, MonotonicMs } from "../base/types.ts";
import type { LeaseTiming } from "../core/lease/timing.ts";
import type { Clock } from "../ports/clock.ts";
import type { TimeoutSetting } from "../ports/observer.ts";
import { ClientSessions } from "./client-sessions.ts";
import { RequestTracker } from "./request-tracker.ts";

/** The demand for the default lock in this pod, from requests with and without a client ID. */
export class ApplicationActivity {
  readonly sessions: ClientSessions;
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #timeoutMs: number;
  /** The timeout first runs from the start of the sidecar, because the application starts later. */
  readonly #requests: RequestTracker;
  /** The start of the current run of requests without a timeout in between. Null before the first request. */
  #activeSince: MonotonicMs | null = null;
  #isFirstRun = true;
  /** The latest long interval between two requests, or 0 if the application has polled steadily since. */
  #intervalMs = 0;
  readonly #timing: LeaseTiming;
  /** The token of the leader, if that is another pod and its application is idle. */
  #idleToken: FencingToken | null = null;
  /** The first and the latest request since `#idleToken` last changed. */
  #waiting: { readonly firstAt: MonotonicMs; readonly lastAt: MonotonicMs } | null = null;
  /** The latest request that could count as demand, and how many such requests in a row have followed a pause. */
  #lastRequestAt: MonotonicMs | null = null;
  #pauses = 0;
  /** The latest request for `GET /`, whose response has no deadline. */
  #deadlineIgnoredAt: MonotonicMs | null = null;
  /** The latest token under which `GET /` has named this pod. Its caller was given no time at which to stop. */
  #electorToken: FencingToken | null = null;

  /** @param timeoutMs The application times out after this long without a request. 0 disables the timeout. */
  constructor(clock: Pick<Clock, "monotonic">, timeoutMs: number, timing: LeaseTiming) {
    this.sessions = new ClientSessions(clock, timeoutMs, timing);
    this.#timing = timing;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs === 0 ? Infinity : timeoutMs;
    this.#requests = new RequestTracker(clock, clock.monotonic());
  }

  /** Whether any request has arrived since the sidecar started. */
  get hasSeenRequest(): boolean {
    return this.#activeSince !== null;
  }

  touch(client: string | null = null): void {
    const now = this.#clock.monotonic();
    if (this.hasSeenRequest && 2 * this.idleMs(now) >= this.#timeoutMs) this.#intervalMs = this.idleMs(now);
    else if (this.#intervalMs > 0 && this.wantsLock(now)) this.#intervalMs = 0;
    if (this.hasSeenRequest && this.hasTimedOut(now)) this.#isFirstRun = false;
    if (this.#activeSince === null || this.hasTimedOut(now)) this.#activeSince = now;
    // Requests for a whole timeout, none of them `GET /`, come from an application that is given deadlines.
    const otherRequestsMs = now - Math.max(this.#activeSince, this.#deadlineIgnoredAt ?? now);
    if (otherRequestsMs >= this.#timeoutMs) this.#electorToken = null;
    this.#requests.touch(now);
    if (client !== null) this.sessions.touch(client);
    else if (this.sessions.hasSeenClient) return;
    const isAfterPause = now - (this.#lastRequestAt ?? now) >= this.#pauseMs && !this.wantsLock(now);
    this.#pauses = isAfterPause ? this.#pauses + 1 : 0;
    this.#lastRequestAt = now;
    this.#waiting = { firstAt: this.#waiting?.firstAt ?? now, lastAt: now };
  }

  noteIgnoredDeadline(): void {
    this.#deadlineIgnoredAt = this.#clock.monotonic();
  }

  noteElectorToken(token: FencingToken | null): void {
    this.#electorToken = token;
  }

  /** Whether a caller of `GET /` may be working under this token. Its silence may only mean that it has a long job. */
  mayBeWorking(token: FencingToken | null): boolean {
    return token !== null && token === this.#electorToken && !this.sessions.hasSeenClient;
  }

  /** Whether a caller still polls `GET /`. Its interval must be below the application timeout or the drain timeout. */
  ignoresDeadlines(now: MonotonicMs, drainTimeoutMs: number): boolean {
    if (this.#deadlineIgnoredAt === null) return false;
    return now - this.#deadlineIgnoredAt < Math.max(this.#timeoutMs, drainTimeoutMs);
  }

  /** @param idleToken The token of the leader if that is another pod and its application is idle, or else null. */
  observeLeader(idleToken: FencingToken | null): void {
    if (idleToken !== this.#idleToken) this.#waiting = null;
    this.#idleToken = idleToken;
  }

  /** Counts a request as pending until the returned function is called, which must happen exactly once. */
  trackWait(): () => void {
    this.touch();
    return this.#requests.trackWait();
  }

  /** The time since the last request, or 0 while a request is pending. */
  idleMs(now: MonotonicMs): number {
    return this.#requests.idleMs(now);
  }

  /** Whether no request of any kind has arrived within the timeout. */
  hasTimedOut(now: MonotonicMs): boolean {
    return this.idleMs(now) >= this.#timeoutMs;
  }

  /** Whether the application has timed out, and has also been silent for twice its own polling interval. */
  isOverdue(now: MonotonicMs): boolean {
    return this.hasTimedOut(now) && this.idleMs(now) >= 2 * this.#intervalMs;
  }

  /** The setting whose timeout the client, or the application without an ID, has exceeded, if any. */
  exceededTimeout(client: string | null, now: MonotonicMs): TimeoutSetting | null {
    if (client !== null) return this.sessions.exceededTimeout(client, now);
    const isSilent = !this.sessions.hasSeenClient && this.hasSeenRequest && this.hasTimedOut(now);
    return isSilent ? "TENURE_APPLICATION_TIMEOUT" : null;
  }

  /** Whether no process in this pod needs the lock. */
  isIdle(now: MonotonicMs): boolean {
    return this.sessions.hasSeenClient ? !this.sessions.hasActiveClient(now) : this.hasTimedOut(now);
  }

  /** Whether requests arrive, but none has ever had a client ID. They may all come from a health check. */
  hasOnlyAnonymousRequests(now: MonotonicMs): boolean {
    return !this.sessions.hasSeenClient && !this.hasTimedOut(now);
  }

  /** Whether an application without a client ID has polled, and no timeout will ever show that it is active. */
  get isPollingWithoutTimeout(): boolean {
    return this.#timeoutMs === Infinity && this.hasSeenRequest && !this.sessions.hasSeenClient;
  }

  /** Whether a process in this pod wants the lock and can be expected to use it. */
  wantsLock(now: MonotonicMs): boolean {
    return this.sessions.hasSeenClient ? this.sessions.hasSteadyClient(now) : this.isActive(now);
  }

  /**
   * Whether a new application without a client ID has polled for a heartbeat interval, and has never timed out. A
   * rollout does not wait for `isActive`, so the leader would otherwise prefer a pod that is about to be replaced.
   */
  isStartingToPoll(now: MonotonicMs): boolean {
    const isNew = this.#isFirstRun && this.#timeoutMs < Infinity;
    // A few requests by hand must not count until they time out.
    const minPolledMs = Math.max(this.#timing.heartbeatIntervalMs, this.idleMs(now) / 2);
    return isNew && this.#polledMs(now) >= minPolledMs && this.hasOnlyAnonymousRequests(now);
  }

  /** Whether a process in this pod has requested the lock recently, however rarely it does so. */
  isRequesting(now: MonotonicMs): boolean {
    return this.hasSeenRequest && !this.isIdle(now);
  }

  /** Whether the same leader has been idle from an earlier request of an occasional caller until its recent one. */
  isStarved(now: MonotonicMs): boolean {
    if (this.#idleToken === null || this.#waiting === null || !this.isRequesting(now)) return false;
    const { firstAt, lastAt } = this.#waiting;
    return lastAt - firstAt >= this.#pauseMs;
  }

  /** Whether each of the last two requests has followed a pause. */
  get isOccasional(): boolean {
    return this.#pauses >= 2;
  }

  /** The shortest interval of an occasional caller. */
  get #pauseMs(): number {
    return this.sessions.hasSeenClient ? this.#timing.leaseDurationMs : this.#timeoutMs;
  }

  /** Whether the application has been sending requests for a full timeout period without timing out. */
  isActive(now: MonotonicMs): boolean {
    // Two requests in quick succession would otherwise count for a moment, just before they time out.
    const isSteady = 2 * this.#polledMs(now) >= this.#timeoutMs && !this.hasTimedOut(now);
    return isSteady && now - (this.#activeSince ?? now) >= this.#timeoutMs;
  }

  /** The time from the first to the last request of the current run. */
  #polledMs(now: MonotonicMs): number {
    return (this.#requests.idleSince ?? now) - (this.#activeSince ?? Infinity);
  }
}
