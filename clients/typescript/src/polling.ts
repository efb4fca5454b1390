/** The transport for the default lock, and for sidecars without sessions. Each request polls on its own connection. */
import { setTimeout as delay } from "node:timers/promises";
import { HttpControl } from "./control.ts";
import { SidecarError } from "./errors.ts";
import { type Endpoint, Grant, type GrantOwner } from "./grant.ts";
import { RESPONSE_TIMEOUT_MS, ResponseTimeoutError } from "./http.ts";
import { logOnce, Outage } from "./log.ts";
import { graceEndMs, MAX_GRACE_MS } from "./pauses.ts";
import { type HeldLock, PollingApi, type PollResult } from "./polling-api.ts";
import {
  type LockRequest,
  type RequestListener,
  type RequestSpec,
  RETRY_MS,
  SHORT_JOB_TIMEOUT_MS,
  type Transport,
  TRY_TIMEOUT_MS,
} from "./transport.ts";
import { Condition } from "./waiting.ts";

/** The longest keep time that `POST /locks/NAME/resign` accepts. */
const MAX_KEEP_MS = 3_600_000;
const WAITER_POLL_MS = 10_000;
const MIN_HOLDER_POLL_MS = 100;
const MAX_HOLDER_POLL_MS = 500;
/** The documented tolerance for pauses assumes that a holder polls at least this often. */
const POLLS_PER_LEASE = 8;
/** If renewals end the polls, a third of the lease outlasts the default heartbeat interval. */
const RENEWAL_WAITS_PER_LEASE = 3;
/** Leaves time for the probe of `/session` that precedes the first try, however short the keep time is. */
const FIRST_TRY_WITHIN_MS = 1_000;

export class PollingTransport implements Transport {
  readonly control: HttpControl;
  readonly #url: string;
  readonly #outage: Outage;
  /** The latest request for each lock that has not reached the sidecar's queue yet. */
  readonly #arriving = new Map<string | undefined, Promise<void>>();

  constructor(url: string) {
    this.control = new HttpControl(url);
    this.#url = url;
    this.#outage = new Outage(url);
  }

  open(spec: RequestSpec, listener: RequestListener): LockRequest {
    if (spec.job !== undefined && (spec.job.dueAt !== undefined || spec.job.keepMs > MAX_KEEP_MS)) {
      logOnce("the sidecar is older than 0.6.0, so due times are ignored, and keep times are limited to 1 hour");
    }
    const request = new PollingRequest(new PollingApi(this.#url, spec), spec, listener, this.#outage);
    if (spec.name === undefined) request.onRecovery = () => this.control.restorePriority();
    // Separate connections can overtake each other, so a waiter starts only after its predecessor has been queued.
    const predecessor = isQueued(spec) ? this.#arriving.get(spec.name) : undefined;
    const arrival = (predecessor ?? Promise.resolve()).then(() => request.start());
    if (isQueued(spec)) this.#arriving.set(spec.name, arrival);
    void arrival.then(() => this.#arriving.get(spec.name) === arrival && this.#arriving.delete(spec.name));
    return request;
  }
}

function isQueued({ isTry = false, job }: RequestSpec): boolean {
  return !isTry && job === undefined;
}

/** The latest grant of one lock. It is remembered after its release, so that its token is never used again. */
interface Entry {
  readonly grant: Grant;
  /** As far as the client knows, the sidecar is waiting for this token to be resigned. */
  needsResign: boolean;
  isReleased: boolean;
  /** Responses up to this poll number may predate the resignation. */
  staleUntilPoll: number;
}

class PollingRequest implements LockRequest, GrantOwner {
  /** Called with the first response after a failed poll. */
  onRecovery: (() => void) | undefined;
  readonly #api: PollingApi;
  readonly #spec: RequestSpec;
  readonly #listener: RequestListener;
  readonly #outage: Outage;
  readonly #entries = new Map<string | undefined, Entry>();
  /** Polling is suspended until these grants are released, because a poll would renew or reacquire their locks. */
  readonly #suspendedBy = new Set<Grant>();
  readonly #changed = new Condition();
  /** The renewal that is in progress beside the poll. A release waits for it, because it could reacquire the lock. */
  #renewal: Promise<void> | undefined;
  #pollNumber = 0;
  #isPolling = false;
  #hasFailed = false;
  /** The index of the previous response, or null if the next response must not be delayed. */
  #index: number | null = null;
  #previous: PollResult | undefined;
  #isDraining = false;
  #acceptsMore = true;
  #hasDeclinedMore = false;
  /** The sidecar may have granted a named lock in a response that the client has not read. */
  #mayBeGranted = false;
  #keepsProcessAlive = true;
  #hasEnded = false;

  constructor(api: PollingApi, spec: RequestSpec, listener: RequestListener, outage: Outage) {
    this.#api = api;
    this.#spec = spec;
    this.#listener = listener;
    this.#outage = outage;
  }

  get endpoint(): Endpoint {
    return this.#api.endpoint;
  }

  get outage(): string | null {
    return this.#outage.description;
  }

  get jobTimeoutMs(): number {
    return this.#tryTimeoutMs() + (this.#isPolling && !this.#hasGrant() ? RESPONSE_TIMEOUT_MS : 0);
  }

  /** Starts polling, and resolves after the first attempt. */
  async start(): Promise<void> {
    const firstAttempt = this.#hasEnded ? Promise.resolve(false) : this.#poll();
    void this.#keepPolling(firstAttempt);
    await firstAttempt;
  }

  /**
   * A holder polls continuously, which is sufficient except after a pause. The sidecar may then delay the current poll
   * beyond the grace period, and cancelling that poll would give up the lock, so the renewal is a separate request.
   */
  renew(): void {
    if (this.#renewal !== undefined || ![...this.#entries.values()].some((entry) => this.#isInGrace(entry))) return;
    this.#renewal = this.#renewBesidePoll().finally(() => (this.#renewal = undefined));
  }

  declineMore(): void {
    this.#acceptsMore = false;
  }

  unref(): void {
    this.#keepsProcessAlive = false;
    this.#api.connection.unref();
  }

  /** One poll renews a whole share, so abandoning one partition also lets the others expire. */
  abandon(grant: Grant): void {
    this.#suspendedBy.add(grant);
    this.#api.connection.close();
    grant.lose();
  }

  async release(grant: Grant): Promise<void> {
    // Until the sidecar knows that the share is stopping, it could assign the released partition to it again.
    const mustDecline = (): boolean => !this.#acceptsMore && !this.#hasDeclinedMore;
    while (mustDecline() && !this.#hasEnded && this.#suspendedBy.size === 0) await this.#changed.wait();
    const entry = this.#entries.get(grant.name);
    if (entry?.grant === grant) {
      entry.isReleased = true;
      // If renewals have stopped arriving, the next response shows whether there is still anything to resign.
      const isCurrent = grant.isLost || performance.now() < grant.stopAtMs;
      if (entry.needsResign && isCurrent) await this.#resign(entry);
    }
    this.#suspendedBy.delete(grant);
    this.#changed.notify();
  }

  async close(): Promise<void> {
    // The connection is closed first. Otherwise a pending long poll could reacquire the lock.
    this.#end();
    if (this.#renewal !== undefined) await this.#renewal;
    await (this.#spec.of === undefined ? this.#releaseLock() : this.#releaseShare());
    this.#api.retire();
  }

  async #releaseLock(): Promise<void> {
    const { name } = this.#spec;
    const entry = this.#entries.get(name);
    const keepMs = entry?.grant.wasUsed === true ? this.#remainingKeepMs() : 0;
    if (entry?.needsResign === true) {
      const { token, hasLapsed, hasFailed } = entry.grant;
      if ((await this.#api.resign(name, token, { keepMs, hasLapsed, hasFailed })) !== "not held") return;
    }
    if (!this.#mayBeGranted || (isQueued(this.#spec) && !(await this.#api.leaveQueue()))) return;
    await this.#api.resign(name, undefined, { keepMs });
  }

  async #releaseShare(): Promise<void> {
    const listed = this.#mayBeGranted ? await this.#api.listShare() : null;
    if (listed === null) return;
    const tokens = new Map<string | undefined, number>();
    for (const [name, { grant, needsResign }] of this.#entries) if (needsResign) tokens.set(name, grant.token);
    for (const { name, token } of listed) tokens.set(name, token);
    for (const [name, token] of tokens) if ((await this.#api.resign(name, token)) === "failed") return;
  }

  #end(): void {
    this.#hasEnded = true;
    this.#api.connection.close();
    this.#changed.notify();
  }

  async #keepPolling(firstAttempt: Promise<boolean>): Promise<void> {
    for (let hasSucceeded = await firstAttempt; !this.#hasEnded; hasSucceeded = await this.#poll()) {
      if (!hasSucceeded) await delay(RETRY_MS, undefined, { ref: this.#keepsProcessAlive });
      while (this.#suspendedBy.size > 0 && !this.#hasEnded) {
        this.#index = null;
        await this.#changed.wait();
      }
      if (this.#hasEnded) return;
    }
  }

  /** Sends one request. Returns false if the next one should follow only after a pause. */
  async #poll(): Promise<boolean> {
    const isTrying = !isQueued(this.#spec) && !this.#hasGrant();
    const waitMs = isTrying ? this.#remainingTryMs() : this.#longPollMs();
    if (isTrying && waitMs <= 0) return false;
    const longPoll = this.#index === null ? "" : `&index=${this.#index}&wait=${waitMs}ms${this.#previous?.after ?? ""}`;
    const acceptsMore = this.#acceptsMore;
    this.#pollNumber += 1;
    this.#isPolling = true;
    // The default lock cannot be released by client ID, and a release without a token could hit another process.
    this.#mayBeGranted = this.#spec.name !== undefined;
    try {
      const result = await this.#api.poll(isTrying ? `&try=${waitMs}ms` : longPoll, waitMs, acceptsMore);
      if (this.#hasEnded) return false;
      this.#outage.end();
      if (this.#hasFailed) this.onRecovery?.();
      this.#hasFailed = false;
      this.#apply(result);
      if (result.locks.length === 0) this.#reportWaiting(result, isTrying);
      return !isTrying || this.#hasGrant();
    } catch (error) {
      this.#index = null;
      this.#hasFailed = true;
      if (!this.#hasEnded && this.#suspendedBy.size === 0) this.#reportFailure(error);
      return false;
    } finally {
      this.#isPolling = false;
      this.#hasDeclinedMore = !acceptsMore;
      this.#changed.notify();
    }
  }

  #apply(result: PollResult): void {
    this.#index = result.index;
    this.#previous = result;
    this.#isDraining = result.reason === "draining";
    const tokens = new Map(result.locks.map(({ name, token }) => [name, token]));
    for (const [name, entry] of this.#entries) if (tokens.get(name) !== entry.grant.token) this.#applyLoss(entry);
    for (const lock of result.locks) this.#applyGrant(lock, result);
  }

  #applyLoss(entry: Entry): void {
    entry.needsResign &&= this.#isDraining;
    if (entry.isReleased && entry.needsResign) void this.#resign(entry);
    if (!entry.isReleased && this.#spec.of === undefined) this.#suspendedBy.add(entry.grant);
    entry.grant.lose();
  }

  #applyGrant({ name, token, wanted = false }: HeldLock, { deadlineMs, remainingMs, leaseMs }: PollResult): void {
    const known = this.#entries.get(name);
    const isNew = known?.grant.token !== token;
    if (!isNew && known.isReleased) {
      if (this.#pollNumber > known.staleUntilPoll) void this.#resign(known);
      return;
    }
    const grant = isNew ? new Grant(this, name, token, this.#spec.stopMs) : known.grant;
    if (isNew) this.#entries.set(name, { grant, needsResign: true, isReleased: false, staleUntilPoll: 0 });
    grant.isWanted = wanted;
    grant.leaseMs = leaseMs;
    grant.measureLease(deadlineMs, remainingMs);
    grant.extend(deadlineMs);
    if (isNew) this.#listener.granted(grant);
  }

  #reportWaiting(result: PollResult, isTrying: boolean): void {
    if (!isTrying || (result.holder === null && result.reason !== "kept")) return this.#listener.waiting(result);
    this.#mayBeGranted = false;
    this.#end();
    this.#listener.denied(result);
  }

  #reportFailure(error: unknown): void {
    if (!(error instanceof SidecarError)) {
      return this.#outage.record(error, error instanceof ResponseTimeoutError ? error.overdueMs : 0);
    }
    this.#outage.end();
    if (!error.isTemporary) this.#end();
    this.#listener.rejected(error);
  }

  async #resign(entry: Entry): Promise<void> {
    entry.needsResign = false;
    entry.staleUntilPoll = Infinity;
    if (this.#renewal !== undefined) await this.#renewal;
    const { name, token, hasLapsed } = entry.grant;
    await this.#api.resign(name, token, { hasLapsed });
    entry.staleUntilPoll = this.#pollNumber;
  }

  #isInGrace({ grant, isReleased }: Entry): boolean {
    if (this.#hasEnded || this.#suspendedBy.size > 0 || isReleased || grant.isLost || !grant.wasUsed) return false;
    const nowMs = performance.now();
    return nowMs >= grant.stopAtMs && nowMs < graceEndMs(grant.deadlineMs);
  }

  /** Only extends deadlines. The poll reports new grants and losses, because its responses arrive in order. */
  async #renewBesidePoll(): Promise<void> {
    const result = await this.#api.renew(MAX_GRACE_MS, this.#acceptsMore);
    if (result === null) return;
    for (const { name, token } of result.locks) {
      const grant = this.#entries.get(name)?.grant;
      if (grant?.token === token) grant.extend(result.deadlineMs);
    }
  }

  #hasGrant(): boolean {
    return this.#entries.get(this.#spec.name)?.isReleased === false;
  }

  /** A holder uses short polls, because only a response extends its deadline. */
  #longPollMs(): number {
    if (this.#index === null) return 0;
    const held = [...this.#entries.values()].find(({ needsResign }) => needsResign);
    if (held === undefined) return WAITER_POLL_MS;
    const { leaseMs = Infinity, sharesClock = true, awaitsRenewals = false } = this.#previous ?? {};
    if (awaitsRenewals) return Math.min(MAX_HOLDER_POLL_MS, Math.floor(leaseMs / RENEWAL_WAITS_PER_LEASE));
    const quarterMs = Math.ceil((held.grant.deadlineMs - performance.now()) / 4);
    // Without a shared clock, the time that a poll waits is deducted from the deadline.
    const waitMs = sharesClock ? Math.max(MIN_HOLDER_POLL_MS, quarterMs) : MIN_HOLDER_POLL_MS;
    return Math.min(waitMs, MAX_HOLDER_POLL_MS, Math.floor(leaseMs / POLLS_PER_LEASE));
  }

  /**
   * Only the keep time prevents a duplicate run here. A job that waited longer than that could acquire the lock after
   * another pod had completed the same run.
   */
  #tryTimeoutMs(): number {
    const { job } = this.#spec;
    if (job === undefined) return TRY_TIMEOUT_MS;
    const timeoutMs = job.keepMs > 0 ? Math.min(SHORT_JOB_TIMEOUT_MS, job.keepMs / 2) : SHORT_JOB_TIMEOUT_MS;
    return this.#pollNumber === 0 ? Math.max(timeoutMs, FIRST_TRY_WITHIN_MS) : timeoutMs;
  }

  #remainingTryMs(): number {
    return Math.floor(this.#spec.startedMs + this.#tryTimeoutMs() - performance.now());
  }

  #remainingKeepMs(): number {
    const { job, startedMs } = this.#spec;
    return job === undefined ? 0 : Math.min(MAX_KEEP_MS, startedMs + job.keepMs - performance.now());
  }
}
