/**
 * Liveness of each process in this pod that sends a client ID (docs/guides/leader-election.md).
 *
 * Only one process may hold a lock, and the next can take over only once that session has expired. A killed process
 * closes its connections immediately, whereas a hung process is detected by a timeout.
 */
import { ABORTED_POLL_GRACE_MS } from "../base/limits.ts";
import { type MonotonicMs, monotonicMs } from "../base/types.ts";
import { type LeaseTiming, usableLeaseMs } from "../core/lease/timing.ts";
import type { Clock } from "../ports/clock.ts";
import type { TimeoutSetting } from "../ports/observer.ts";
import { RequestTracker } from "./request-tracker.ts";

interface Session {
  connections: number;
  readonly requests: RequestTracker;
  /** How long the client may stay connected without a request. */
  timeoutMs: number;
  /** Whether `timeoutMs` is the renewal timeout. */
  isContinuous: boolean;
  requestCount: number;
  hasSentLongPoll: boolean;
  /** Whether the client's last action was to abort a long poll. */
  hasAborted: boolean;
  /** Whether it has returned within a lease of an abort, like a loop whose timeout is shorter than its wait. */
  returnsAfterAborts: boolean;
  /** When the client returned from a pause in which its session expired. Null once it polls steadily again. */
  resumedAt: MonotonicMs | null;
  /** Whether the last request came within a lease of the previous one, but too late to be sure of its deadline. */
  isLate: boolean;
}

/** A slow poller whose session has been swept looks like a new process, so a few expired sessions are kept. */
const MIN_SWEEP_SIZE = 64;

/** One session for each client ID. */
export class ClientSessions {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #timeoutMs: number;
  readonly #leaseDurationMs: number;
  /** The shortest time to its deadline that a holder gets from a healthy group. */
  readonly #shortestGrantMs: number;
  readonly #heartbeatIntervalMs: number;
  readonly #sessions = new Map<string, Session>();
  #hasSeenClient = false;
  /** Expired sessions are swept when the map has doubled, so that a new client ID costs constant amortized time. */
  #sweepAtSize = MIN_SWEEP_SIZE;

  /** @param timeoutMs A connected client that sends no request for this long counts as hung. 0 disables the timeout. */
  constructor(clock: Pick<Clock, "monotonic">, timeoutMs: number, timing: LeaseTiming) {
    const { leaseDurationMs, clockDrift, heartbeatIntervalMs } = timing;
    this.#clock = clock;
    this.#timeoutMs = timeoutMs === 0 ? Infinity : timeoutMs;
    this.#leaseDurationMs = leaseDurationMs;
    this.#shortestGrantMs = usableLeaseMs(leaseDurationMs, clockDrift) - heartbeatIntervalMs;
    this.#heartbeatIntervalMs = heartbeatIntervalMs;
  }

  /** Whether any process has sent a client ID since the sidecar started. */
  get hasSeenClient(): boolean {
    return this.#hasSeenClient;
  }

  /** Counts a connection as open until the returned function is called, which must happen exactly once. */
  trackConnection(client: string): () => void {
    const session = this.#getOrCreate(client);
    this.#detectPause(session, this.#clock.monotonic());
    session.connections += 1;
    return () => {
      session.connections -= 1;
    };
  }

  touch(client: string): void {
    const session = this.#getOrCreate(client);
    const now = this.#clock.monotonic();
    this.#detectPause(session, now);
    if (now - (session.resumedAt ?? now) >= this.#heartbeatIntervalMs) session.resumedAt = null;
    const idleMs = session.requests.idleMs(now);
    session.isLate = idleMs >= this.#shortestGrantMs && idleMs < this.#leaseDurationMs;
    session.requests.touch(now);
    session.requestCount += 1;
    session.timeoutMs = this.#timeoutMs;
    session.isContinuous = false;
    session.hasAborted = false;
  }

  /** Replaces the timeout until the client's next request. */
  expectRequestWithin(client: string, timeoutMs: number): void {
    const session = this.#getOrCreate(client);
    session.timeoutMs = timeoutMs;
    session.isContinuous = true;
  }

  /** The setting whose timeout a connected client has exceeded, if any. */
  exceededTimeout(client: string, now: MonotonicMs): TimeoutSetting | null {
    const session = this.#sessions.get(client);
    if (session === undefined || session.connections === 0) return null;
    if (now < (session.requests.idleSince ?? Infinity) + session.timeoutMs) return null;
    return session.isContinuous ? "TENURE_RENEWAL_TIMEOUT" : "TENURE_APPLICATION_TIMEOUT";
  }

  /** Counts a request as pending until the returned function is called, which must happen exactly once. */
  trackWait(client: string): () => void {
    const session = this.#getOrCreate(client);
    session.resumedAt = null;
    session.hasSentLongPoll = true;
    return session.requests.trackWait();
  }

  /** The client has closed its connection during a long poll, as a library does when it leaves the election. */
  noteAbort(client: string): void {
    this.#getOrCreate(client).hasAborted = true;
  }

  /** The time since the client's last request, or 0 while one is pending. */
  idleMs(client: string, now: MonotonicMs): number {
    return this.#sessions.get(client)?.requests.idleMs(now) ?? Infinity;
  }

  isConnected(client: string): boolean {
    return (this.#sessions.get(client)?.connections ?? 0) > 0;
  }

  /**
   * When the session expires unless the client sends another request, or null if it cannot time out.
   *
   * @param issuedDeadline The last deadline issued to the application. A session never expires before it.
   */
  expiresAt(client: string, issuedDeadline: MonotonicMs): MonotonicMs | null {
    const session = this.#sessions.get(client);
    if (session === undefined || session.connections === 0) return issuedDeadline;
    const { idleSince } = session.requests;
    if (idleSince === null || session.timeoutMs === Infinity) return null;
    return monotonicMs(Math.max(issuedDeadline, idleSince + session.timeoutMs));
  }

  /**
   * Whether any client wants the lock. A disconnected client counts for one lease duration, since it may reconnect,
   * unless it has aborted a long poll.
   */
  hasActiveClient(now: MonotonicMs): boolean {
    return [...this.#sessions.values()].some((session) => this.#isActive(session, now));
  }

  /**
   * Whether an active client can be expected to keep the lock. After a pause, a client must send a long poll or keep
   * polling for a heartbeat interval.
   */
  hasSteadyClient(now: MonotonicMs): boolean {
    return [...this.#sessions.values()].some(
      (session) => session.resumedAt === null && this.#isEstablished(session, now) && this.#isActive(session, now),
    );
  }

  /** Whether the client can be expected back before its session expires, even if it has missed its deadline. */
  isLate(client: string, now: MonotonicMs): boolean {
    const session = this.#sessions.get(client);
    return session?.isLate === true && this.#isActive(session, now);
  }

  /** Whether the client has sent exactly one request, so that it has not yet shown whether it returns. */
  hasSentOneRequest(client: string): boolean {
    return this.#sessions.get(client)?.requestCount === 1;
  }

  /** Whether the client has sent a single request, or has not polled steadily since its last pause. */
  pollsRarely(client: string): boolean {
    const session = this.#sessions.get(client);
    return session !== undefined && (session.requestCount === 1 || session.resumedAt !== null);
  }

  /**
   * A single request may come from a timer that is about to fire in the leader's pod too. If it drew the lock at once,
   * neither caller would act. A client that stays connected therefore leaves the leader one lease to show its demand.
   */
  #isEstablished({ requestCount, hasSentLongPoll, requests }: Session, now: MonotonicMs): boolean {
    return requestCount > 1 || hasSentLongPoll || requests.idleMs(now) >= this.#leaseDurationMs;
  }

  #detectPause(session: Session, now: MonotonicMs): void {
    if (this.#isActive(session, now)) return;
    if (session.hasAborted && session.requests.idleMs(now) < this.#leaseDurationMs) session.returnsAfterAborts = true;
    else session.resumedAt = now;
  }

  #isActive({ connections, requests, timeoutMs, hasAborted, returnsAfterAborts }: Session, now: MonotonicMs): boolean {
    const reconnectMs = hasAborted && !returnsAfterAborts ? ABORTED_POLL_GRACE_MS : this.#leaseDurationMs;
    return requests.idleMs(now) < (connections > 0 ? timeoutMs : reconnectMs);
  }

  #getOrCreate(client: string): Session {
    const existing = this.#sessions.get(client);
    if (existing !== undefined) return existing;

    const now = this.#clock.monotonic();
    if (this.#sessions.size >= this.#sweepAtSize) {
      for (const [id, session] of this.#sessions) {
        if (session.connections === 0 && !this.#isActive(session, now)) this.#sessions.delete(id);
      }
      this.#sweepAtSize = Math.max(MIN_SWEEP_SIZE, 2 * this.#sessions.size);
    }

    const session: Session = {
      connections: 0,
      requests: new RequestTracker(this.#clock, now),
      timeoutMs: this.#timeoutMs,
      isContinuous: false,
      requestCount: 0,
      hasSentLongPoll: false,
      hasAborted: false,
      returnsAfterAborts: false,
      resumedAt: null,
      isLate: false,
    };
    this.#sessions.set(client, session);
    this.#hasSeenClient = true;
    return session;
  }
}
