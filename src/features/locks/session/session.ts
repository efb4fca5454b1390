/**
 * One connection of a client process, over which it holds and awaits any number of named locks and shares
 * (docs/internals/session-protocol.md). This class routes messages to their locks, renews all grants together, and
 * detects a client that has stopped sending.
 *
 * Deadlines are issued only with a grant or in response to `renew`, so a frozen process loses its locks.
 */
import { unreachable } from "../../../base/assert.ts";
import { TenureError } from "../../../base/errors.ts";
import { MAX_LOCK_NAME_BYTES, WAITER_TIMEOUT_MS } from "../../../base/limits.ts";
import { isLockName } from "../../../base/lock-name.ts";
import { type MonotonicMs, monotonicMs, type Now } from "../../../base/types.ts";
import { DeadlineTimer } from "../../../node/timers/deadline-timer.ts";
import { SilenceTimer } from "../../../node/timers/silence-timer.ts";
import { SlicedPass } from "../../../node/timers/sliced-pass.ts";
import { isSetName } from "../protocol/name.ts";
import type { AcquireMessage, ClientMessage, Session, SessionEvent, ShareMessage } from "./api.ts";
import { type Grant, SessionContext, type SessionHost } from "./context.ts";
import { EarlyCalls } from "./early-calls.ts";
import { LockQueue } from "./lock-queue.ts";
import { ObstacleReports } from "./obstacle-reports.ts";
import { PermitRequest } from "./permit.ts";
import { SessionShare } from "./share.ts";
import type { Target } from "./target.ts";

export class LockSession implements Session {
  readonly #host: SessionHost;
  readonly #context: SessionContext;
  readonly #disconnect: () => void;
  readonly #timer: SilenceTimer;
  readonly #early = new EarlyCalls();
  readonly #earlyTimer: DeadlineTimer;
  /** By lock name. */
  readonly #queues = new Map<string, LockQueue>();
  /** By set name. */
  readonly #shares = new Map<string, SessionShare>();
  /** The queues, the shares and the requests for permits. */
  readonly #targets = new Set<Target>();
  /** By request ID. */
  readonly #requests = new Map<number, Target>();
  readonly #obstacles: ObstacleReports;
  /** Pauses or resumes the targets after a change of `#isPaused`. */
  readonly #pausing: SlicedPass<Target>;
  #lastMessageAt: MonotonicMs;
  /** The client has been silent for WAITER_TIMEOUT_MS. */
  #isPaused = false;

  constructor(host: SessionHost, client: string, send: (event: SessionEvent) => void) {
    this.#host = host;
    this.#context = new SessionContext(host, client, send);
    this.#disconnect = host.locks.requests.trackConnection(client);
    this.#lastMessageAt = host.clock.monotonic();
    this.#obstacles = new ObstacleReports(host);
    this.#pausing = new SlicedPass(host.clock, (targets) => this.#pauseOrResume(targets));
    this.#timer = new SilenceTimer(
      host.clock,
      (now) => (this.#silentAt > now.monotonicMs ? this.#silentAt : null),
      (readAt) => this.#pauseIfSilent(readAt),
    );
    this.#earlyTimer = new DeadlineTimer(
      host.clock,
      () => (this.#isPaused ? null : this.#early.nextDueAt),
      () => this.#admitDueCalls(),
    );
    send({ event: "hello", leaseMs: host.leaseMs, ...(host.isJobPod && { isJobPod: true }) });
  }

  receive(messages: readonly ClientMessage[]): void {
    const { locks, clock, client } = this.#context;
    const now = clock.now();
    this.#lastMessageAt = now.monotonicMs;
    this.#timer.rearm(now);
    locks.touch(client);
    const wasPaused = this.#isPaused;
    this.#isPaused = false;
    locks.requests.batchEach(messages, (message) => this.#handle(message, now));
    // After the messages, which may cancel requests that would otherwise be queued again.
    if (wasPaused) this.#pausing.start(this.#targets);
    if (messages.some(({ op }) => op === "renew")) this.#renew(now);
    this.#earlyTimer.rearm(now);
  }

  close(): void {
    this.#timer.stop();
    this.#earlyTimer.stop();
    // A reconnecting client repeats the same requests, so none of these may be left for a later turn.
    this.#host.locks.requests.batchEach(this.#targets, (target) => this.#closeTarget(target));
    this.#host.locks.countSessionRequests(-this.#requests.size - this.#early.size);
    this.#early.clear();
    this.#requests.clear();
    this.#queues.clear();
    this.#shares.clear();
    this.#disconnect();
  }

  #handle(message: ClientMessage, now: Now): void {
    if ("at" in message) this.#context.recordTimestamp(message.at, now);
    switch (message.op) {
      case "acquire":
        return message.permits === undefined
          ? this.#acquire(message, now)
          : this.#acquirePermit(message, message.permits, now);
      case "share":
        return this.#share(message, now);
      case "release":
        if (this.#early.delete(message.id)) return this.#host.locks.countSessionRequests(-1);
        return this.#requests.get(message.id)?.release(message, now);
      case "abandon":
        return this.#requests.get(message.id)?.abandon(message.id, message.name);
      case "renew":
        return;
      default:
        unreachable(message);
    }
  }

  #acquire(message: AcquireMessage, now: Now): void {
    const { id, name } = message;
    if (!this.#admit(id, name, isLockName(name))) return;
    if (this.#early.add(message, now, this.#host.clock)) return this.#host.locks.countSessionRequests(1);
    const queue = this.#queues.get(name) ?? this.#openQueue(name);
    this.#addRequest(id, queue, message.job !== undefined);
    queue.add(message, now);
  }

  #admitDueCalls(): void {
    if (this.#isPaused) return;
    const { locks, clock, admissions } = this.#host;
    const now = clock.now();
    const due = this.#early.takeDue(now, admissions);
    locks.countSessionRequests(-due.length);
    locks.requests.batchEach(due, (message) => this.#acquire(message, now));
  }

  #acquirePermit(message: AcquireMessage, permits: number, now: Now): void {
    const { id, name, job, token } = message;
    if (!this.#admit(id, name, isSetName(name, permits))) return;
    if (job !== undefined || token !== undefined) {
      const text = "permits cannot be combined with job or token; resume a permit by the name of its slot";
      return this.#context.reject(id, new TenureError("message_invalid", text));
    }
    const onEnd = (): void => {
      this.#removeRequest(id);
      this.#closeTarget(request);
    };
    const request: PermitRequest = new PermitRequest(this.#context, message, onEnd, (grant) => this.#adopt(grant));
    this.#addRequest(id, request);
    request.activate();
    request.refresh(now);
  }

  /** A permit that has been granted continues as a hold of its slot. */
  #adopt(grant: Grant): void {
    const queue = this.#queues.get(grant.name) ?? this.#openQueue(grant.name);
    this.#addRequest(grant.id, queue);
    queue.adopt(grant);
  }

  #openQueue(name: string): LockQueue {
    const queue = new LockQueue(this.#context, name, (id) => {
      this.#removeRequest(id);
      if (!queue.isEmpty) return;
      this.#queues.delete(name);
      this.#closeTarget(queue);
    });
    this.#queues.set(name, queue);
    queue.activate();
    return queue;
  }

  #share(message: ShareMessage, now: Now): void {
    const { id, name } = message;
    const existing = this.#shares.get(name);
    if (existing !== undefined && this.#requests.get(id) === existing) return existing.update(message, now);

    // Declining more partitions can cross the error that ended the share, and must not revive it.
    if (message.more === false && Object.keys(message.held ?? {}).length === 0) return;
    if (!this.#admit(id, name, isSetName(name, message.of))) return;
    if (existing !== undefined) {
      const text = `this session already has a share of ${JSON.stringify(name)}; release it first`;
      return this.#context.reject(id, new TenureError("message_invalid", text));
    }

    const share = new SessionShare(this.#context, message, () => {
      this.#removeRequest(id);
      this.#shares.delete(name);
      this.#closeTarget(share);
    });
    this.#shares.set(name, share);
    this.#addRequest(id, share);
    share.activate();
    share.update(message, now);
  }

  /** Returns false after it has sent an error. */
  #admit(id: number, name: string, isValidName: boolean): boolean {
    if (this.#requests.has(id) || this.#early.has(id)) {
      // An error with this ID would make the client believe that the first request has ended.
      this.#context.send({ event: "error", code: "message_invalid", message: `request ID ${id} is already in use` });
    } else if (!isValidName) {
      const quoted = JSON.stringify(name.slice(0, MAX_LOCK_NAME_BYTES));
      const expected = `1 to ${MAX_LOCK_NAME_BYTES} bytes without control characters`;
      this.#context.reject(id, new TenureError("lock_invalid", `invalid lock name ${quoted}: expected ${expected}`));
    } else {
      const error = this.#host.locks.checkSessionRequest();
      if (error === null) return true;
      this.#context.reject(id, error);
    }
    return false;
  }

  #addRequest(id: number, target: Target, isJob = false): void {
    this.#requests.set(id, target);
    this.#targets.add(target);
    this.#obstacles.add(target, isJob);
    this.#host.locks.countSessionRequests(1);
  }

  #removeRequest(id: number): void {
    if (this.#requests.delete(id)) this.#host.locks.countSessionRequests(-1);
  }

  #closeTarget(target: Target): void {
    this.#targets.delete(target);
    this.#obstacles.delete(target);
    target.close();
  }

  /** The response comes first, because its cost depends on neither the grants nor the waiting requests. */
  #renew(now: Now): void {
    for (const grant of this.#context.dropped) this.#requests.get(grant.id)?.lose(grant);
    this.#context.renew(now);
    this.#obstacles.onRenewal(now);
  }

  get #silentAt(): MonotonicMs {
    return monotonicMs(this.#lastMessageAt + WAITER_TIMEOUT_MS);
  }

  /** A lock that was granted to a frozen client would be idle until its deadline. */
  #pauseIfSilent(readAt: Now): void {
    if (this.#isPaused || readAt.monotonicMs < this.#silentAt) return;
    this.#isPaused = true;
    this.#pausing.start(this.#targets);
  }

  #pauseOrResume(targets: readonly Target[]): void {
    const { locks, clock } = this.#host;
    const now = clock.now();
    locks.requests.batchEach(targets, (target) => {
      if (this.#isPaused) return target.pause();
      if (target.isActive || !this.#targets.has(target)) return;
      target.activate();
      target.refresh(now);
    });
  }
}
