/** The scripted state of a fake sidecar, which its HTTP API and its sessions share. */
import { EventEmitter, once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";

/** The time left in each grant and renewal. It is long enough for a busy machine. */
export const LEASE_MS = 4_000;
/** Responses that take this long leave less than twice the default stop time, but do not time out. */
const SLOW_RESPONSE_MS = 2_300;
/** A waiter that sends nothing for this long is passed over. */
export const WAITER_TIMEOUT_MS = 2_000;
export const CLIENT_ID = /^[\w.-]{1,64}$/u;
export const OWN_POD = "app-1";
const OTHER_POD = "app-0";

export const ERRORS = {
  too_many_locks: { status: 503, message: "the limit of 4096 locks is reached" },
  too_many_waiters: { status: 503, message: "the limit of 2048 pending requests is reached" },
  too_many_jobs: { status: 503, message: "the limit of 8192 schedules is reached" },
  job_unrecorded: { status: 503, message: "the run could not be recorded" },
  job_paused: { status: 409, message: "the job is paused" },
  lock_invalid: { status: 400, message: "this sidecar does not accept the lock name" },
  query_invalid: { status: 400, message: "the schedule must have five fields" },
} as const;

export type ErrorCode = keyof typeof ERRORS;
export type Health = "healthy" | "hanging" | "unreachable" | "failing";

/** A release by the client: `POST /resign`, or `release` in a session. */
export interface ReleaseRecord {
  readonly token: number;
  /** Absent for the default lock. */
  readonly lock?: string;
  /** For a partition: whether the client still accepts further partitions. */
  readonly more?: boolean;
  /** When polling: the number of polling connections that are open. */
  readonly connections?: number;
  /** The keep time in the release itself, or null if it has none. */
  readonly keepMs: number | null;
  /** Whether a keep time applies after the release. */
  readonly kept: boolean;
  /** In a session: the outcome of a job, or null if the release has none. */
  readonly outcome?: string | null;
  /** For the default lock: whether the client released it because it was not renewed in time. */
  readonly expiring?: boolean;
  /** For the default lock: whether the client released it because its function failed. */
  readonly failed?: boolean;
}

export class FakeLock {
  /** Null for the default lock. */
  readonly name: string | null;
  /** The reason as the HTTP API reports it. With `holder`, the first client in the queue receives the token. */
  reason = "follower";
  /** The token that this pod has, or 0. */
  token = 0;
  /** The ID of the client that has received the token. */
  owner: string | null = null;
  isWanted = false;
  isAbandoned = false;
  /** The outcome of the run that the reason `already-ran` refers to. */
  outcome = "succeeded";
  /** The keep time of the job that has received the token in a session. */
  jobKeepMs = 0;
  /** The last deadline that was issued, on CLOCK_MONOTONIC. */
  deadlineNs = 0n;
  /** The tokens for which a deadline was issued. */
  readonly grantedTokens = new Set<number>();
  /** Until when a drain can be extended, on the clock of `performance.now()`. */
  drainEndMs = 0;
  /** Increases with each change. */
  index = 1;

  constructor(name: string | null) {
    this.name = name;
  }

  get isAvailable(): boolean {
    return this.reason === "holder" && this.owner === null;
  }

  /** The pod that is reported as the holder. */
  get holder(): string | null {
    if (this.reason === "holder") return OWN_POD;
    return ["follower", "draining", "locks-only"].includes(this.reason) ? OTHER_POD : null;
  }

  isHeldBy(client: string, token = this.token): boolean {
    return this.reason === "holder" && this.owner === client && this.token === token;
  }

  extend(remainingMs: number): void {
    this.grantedTokens.add(this.token);
    const deadlineNs = process.hrtime.bigint() + BigInt(remainingMs) * 1_000_000n;
    if (deadlineNs > this.deadlineNs) this.deadlineNs = deadlineNs;
  }
}

export class FakeState {
  /** Emits `change` when a lock or the health has changed. */
  readonly events = new EventEmitter().setMaxListeners(0);
  /** Protocol violations by the client. */
  readonly violations: string[] = [];
  readonly onRelease: (release: ReleaseRecord) => void;
  health: Health = "healthy";
  /** Whether `/session` and `/schedule` return 404, and `/leader` announces no lease. */
  lacksLockApi = false;
  isJobPod = false;
  /** The time left in each grant and renewal of a named lock. */
  namedLeaseMs = LEASE_MS;
  /** Counts new requests for locks and plans, so that a scenario can wait until a call has reached the sidecar. */
  requests = 0;
  /** Counts the requests to open a session. */
  sessionRequests = 0;
  rejection: { readonly code: ErrorCode; readonly isOnce: boolean } | null = null;
  isAboutToExpire = false;
  withholdsGrants = false;
  hasWithheldGrant = false;
  /** The responses that are being delayed, or null if responses are sent immediately. */
  delayed: (() => void)[] | null = null;
  isSlow = false;
  /** Settles when the slow responses have been sent, so that no later one overtakes them. */
  #slowResponses: Promise<void> | null = null;
  readonly #locks = new Map<string | null, FakeLock>();
  /** The next token, if all locks are granted without a line in the scenario. */
  #nextToken: number | null = null;

  constructor(onRelease: (release: ReleaseRecord) => void) {
    this.onRelease = onRelease;
  }

  get locks(): readonly FakeLock[] {
    return [...this.#locks.values()];
  }

  lock(name: string | null): FakeLock {
    const known = this.#locks.get(name);
    if (known !== undefined) return known;
    const lock = new FakeLock(name);
    this.#locks.set(name, lock);
    if (this.#nextToken !== null) [lock.reason, lock.token] = ["holder", this.#nextToken++];
    return lock;
  }

  partitions(set: string): readonly FakeLock[] {
    return this.locks.filter(({ name }) => name?.startsWith(`${set}/`) === true);
  }

  /** Sets the state of a lock. A different token ends the hold of the previous owner. */
  update(lock: FakeLock, reason: string, token: number): void {
    if (token !== lock.token) [lock.owner, lock.isAbandoned, lock.jobKeepMs] = [null, false, 0];
    [lock.reason, lock.token] = [reason, token];
    lock.index += 1;
  }

  /** Makes every lock that has not been mentioned yet available, and makes each lock available after its release. */
  grantAll(firstToken: number): void {
    this.#nextToken = firstToken;
  }

  release(lock: FakeLock): void {
    if (this.#nextToken === null) this.update(lock, "follower", 0);
    else this.update(lock, "holder", this.#nextToken++);
  }

  notify(): void {
    this.events.emit("change");
  }

  async waitWhileHanging(): Promise<void> {
    while (this.health === "hanging") await once(this.events, "change");
  }

  /** Returns the error with which the current request must be rejected, if any. */
  takeRejection(): ErrorCode | null {
    const { rejection } = this;
    if (rejection?.isOnce === true) this.rejection = null;
    return rejection?.code ?? null;
  }

  /** Returns the time left in the current grant or renewal. */
  takeRemainingMs(leaseMs = this.namedLeaseMs): number {
    const remainingMs = this.isAboutToExpire ? 0 : leaseMs;
    this.isAboutToExpire = false;
    return remainingMs;
  }

  /** Returns true if the current grant must not be sent. */
  withholdGrant(): boolean {
    this.hasWithheldGrant ||= this.withholdsGrants;
    return this.withholdsGrants;
  }

  respond(send: () => void): void {
    if (this.delayed !== null) this.delayed.push(send);
    else if (!this.isSlow && this.#slowResponses === null) send();
    else this.#slowResponses = Promise.all([this.#slowResponses, delay(this.isSlow ? SLOW_RESPONSE_MS : 0)]).then(send);
  }
}
