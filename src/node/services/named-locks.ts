/**
 * Implements the NamedLocks port (src/ports/named-locks.ts) for a node: it registers the clients' requests, builds
 * their responses, and notifies pending long polls and sessions.
 *
 * The index of a lock or share increases whenever its status changes for a client in this pod. All indexes come from
 * one counter, which starts from the wall clock so that the indexes of a restarted sidecar exceed all earlier ones. It
 * starts from microseconds, because a busy pod has more than one change per millisecond.
 */
import { TenureError } from "../../base/errors.ts";
import { type FencingToken, type Member, type MonotonicMs, type Now, term, type Term } from "../../base/types.ts";
import { majoritySize } from "../../lease/majority.ts";
import type { LockStatus, ShareStatus } from "../../lock-protocol/effect.ts";
import {
  type Interest,
  isAcquiring,
  type LockInterest,
  type ShareInterest,
  type Topic,
  topicOf,
} from "../../lock-protocol/interest.ts";
import { lockTimingOf } from "../../lock-protocol/timing.ts";
import type { Application, Reason } from "../../ports/application.ts";
import type {
  LockListResponse,
  LockNotification,
  LockReason,
  LockRequest,
  LockResponse,
  NamedLocks,
  ShareReason,
  ShareRequest,
  ShareResponse,
} from "../../ports/named-locks.ts";
import type { Session, SessionEvent, Sessions } from "../../ports/session.ts";
import { MIN_REVISION_LOCKS, MIN_REVISION_SHARES } from "../../ports/transport.ts";
import { isKeptAt } from "../../job-records/rules.ts";
import { jobKeepOf, releaseWithKeep } from "../locks/keep-time.ts";
import { unixMs } from "../jobs/wall-clock.ts";
import type { PendingRequests, TopicEvent } from "../locks/requests.ts";
import type { TenureNode } from "../node.ts";
import { type CapacityLimits, capacityLimits } from "../options.ts";
import type { SessionHost } from "../session/context.ts";
import { LockSession } from "../session/session.ts";

const MICROSECONDS_PER_SECOND = 1_000_000;

/** These states outlast any request, so a client does not wait for a response from the leader. */
const LASTING_REASONS: ReadonlySet<string> = new Set(["ineligible", "draining", "old-version"]);

type Listener = (notification: LockNotification) => void;

/** The polls that wait for one topic. */
interface Subscription {
  /** The name of the lock, or null if the topic is a share. */
  readonly lock: string | null;
  readonly listeners: Map<Listener, Interest>;
}

export class NodeLocks implements NamedLocks, Sessions {
  readonly #node: TenureNode;
  readonly #requests: PendingRequests;
  readonly #limits: CapacityLimits;
  readonly #application: Pick<Application, "status">;
  readonly #sessionHost: SessionHost;
  readonly #subscriptions = new Map<Topic, Subscription>();
  /** A bounded cache of indexes. Invariant: iteration is in ascending order of index. */
  readonly #indexes = new Map<Topic, number>();
  /** The index of all topics that are not in #indexes. It is at least as high as any evicted index. */
  #defaultIndex: number;
  #lastIndex: number;
  #pendingNotifications = new Map<Topic, TopicEvent>();
  /** The reason that was last computed for locks whose status is unknown. */
  #unknownReason: LockReason = "starting";

  constructor(node: TenureNode, application: Pick<Application, "status">) {
    this.#node = node;
    this.#requests = node.pod.lockRequests;
    this.#limits = capacityLimits(node.options);
    this.#application = application;
    this.#lastIndex = Math.max(0, Math.floor(node.options.clock.wallSeconds() * MICROSECONDS_PER_SECOND));
    this.#defaultIndex = this.#lastIndex;
    this.#requests.subscribe((topics, event) => {
      if (event === "change") this.#recordChanges(topics);
      else for (const topic of topics) this.#scheduleNotify(topic, event);
    });
    node.onChange((now) => this.#onGroupChange(now));
    this.#sessionHost = {
      pod: node.pod,
      podName: node.options.name,
      clock: node.options.clock,
      leaseMs: Math.floor(lockTimingOf(node.options.timing).usableTtlMs),
      // The extra lease duration covers clock drift, and the renewals that the leader sent after the crash.
      jobWaitMs: lockTimingOf(node.options.timing).ttlMs + node.options.timing.leaseDurationMs,
      detachedJobs: new Map(),
      observe: (event) => node.observe(event),
      maxRequests: this.#limits.maxLockRequests,
      requestCount: 0,
      // The session's own clock reading may precede a release that it has just made. The leader would discard a report
      // with that timestamp as overtaken (N7), and the request would never be granted.
      register: (interest) => this.#register(interest, node.options.clock.now()),
      subscribe: (interest, onChange) => this.#subscribe(interest, onChange),
      refuse: (interest) => this.#refuse(interest),
      lockReasonOf: (status, now) => this.#lockReasonOf(status, now),
      shareReasonOf: (status, now) => this.#shareReasonOf(status, now),
    };
  }

  openSession(client: string, send: (event: SessionEvent) => void): Session {
    return new LockSession(this.#sessionHost, client, send);
  }

  requestLock(request: LockRequest): { readonly response: LockResponse; readonly isAnswered: boolean } {
    const interest = lockInterestOf(request);
    // The clocks are read once per request, because each reading costs a system call.
    const now = this.#node.options.clock.now();
    const denial = request.isTry === true ? this.#denialByJob(interest, now) : null;
    if (denial !== null) return { response: denial, isAnswered: true };
    const error = this.#register(interest, now);
    if (error !== null) throw error;
    const status = this.#requests.driver?.issueStatus(interest, now) ?? null;
    if (status?.reason === "too-many-locks") throw this.#refuse(interest);
    const response = this.#withRecordedKeep(interest.name, this.#lockResponse(topicOf(interest), status, now));
    return { response, isAnswered: status?.isAnswered === true || LASTING_REASONS.has(response.reason) };
  }

  requestShare(request: ShareRequest): { readonly response: ShareResponse; readonly isAnswered: boolean } {
    const interest = shareInterestOf(request);
    const { name: self, group, clock } = this.#node.options;
    const now = clock.now();
    const error = this.#register(interest, now);
    if (error !== null) throw error;
    const status = this.#requests.driver?.issueShareStatus(interest, now) ?? null;
    if (status?.reason === "too-many-locks") throw this.#refuse(interest);
    const { locks = [], remainingMs = 0, deadline = null, isAnswered = false } = status ?? {};
    const reason = this.#shareReasonOf(status, now);
    const time = { remainingMs, deadlineMonotonicNs: this.#toNs(deadline) };
    const index = this.#indexOf(topicOf(interest));
    const response = { locks, self, group, term: this.#termAt(now), ...time, reason, index };
    return { response, isAnswered: isAnswered || LASTING_REASONS.has(reason) };
  }

  trackConnection(client: string): () => void {
    return this.#requests.trackConnection(client);
  }

  trackWait(request: LockRequest | ShareRequest, notify: Listener): () => void {
    const unsubscribe = this.#subscribe(interestOf(request), notify);
    const endWait = request.client === null ? null : this.#requests.clients.trackWait(request.client);
    return () => {
      unsubscribe();
      endWait?.();
    };
  }

  suspend(request: LockRequest | ShareRequest): void {
    this.#requests.suspend(interestOf(request));
  }

  cancel(request: LockRequest | ShareRequest): void {
    const interest = interestOf(request);
    if (this.#requests.hasOpenPoll(interest)) return;
    this.#requests.suspend(interest);
    this.#requests.cancel(interest);
  }

  resign(name: string, client: string | null, token: FencingToken | null, keepMs: number): void {
    const hold = this.#requests.driver?.holdOf(name) ?? null;
    if (hold?.client !== (client ?? "")) {
      throw new TenureError("not_holder", `this client does not hold the lock "${name}"`);
    }
    if (token !== null && token !== hold.token) {
      throw new TenureError(
        "not_holder",
        `this client holds the lock "${name}" with token ${hold.token}, not ${token}`,
      );
    }
    releaseWithKeep(this.#node.pod, this.#node.options.clock, hold, keepMs);
  }

  list(): LockListResponse {
    const { group, name: self, clock } = this.#node.options;
    const now = clock.now();
    const { driver } = this.#requests;
    const holds = driver?.holds ?? [];
    const table = driver?.table(now) ?? null;
    const core = this.#node.replica?.core;
    const leader = core?.members.find(({ id }) => id === core.lockView(now).leader)?.name ?? null;
    return {
      group,
      self,
      leader,
      held: holds.map(({ name, token, client }) => ({ name, token, client: clientIdOf(client) })),
      waiting: [...this.#requests.all]
        .filter(({ interest }) => isAcquiring(interest) && this.#requests.holdsOf(interest).length === 0)
        .map(({ interest, since }) => ({
          name: interest.kind === "share" ? interest.set : interest.name,
          client: clientIdOf(interest.client),
          waitedMs: Math.round(now.monotonicMs - since),
        })),
      locks:
        table?.map(({ name, holder, keptMs, waiting }) => ({
          name,
          holder: holder?.name ?? null,
          token: holder?.token ?? null,
          keptMs: Math.round(keptMs),
          waiting: waiting.map((each) => ({ name: each.name, waitedMs: Math.round(each.waitedMs) })),
        })) ?? null,
    };
  }

  #subscribe(interest: Interest, notify: Listener): () => void {
    const topic = topicOf(interest);
    const endPoll = this.#requests.trackPoll(interest);
    const lock = interest.kind === "share" ? null : interest.name;
    const subscription = this.#subscriptions.get(topic) ?? { lock, listeners: new Map<Listener, Interest>() };
    subscription.listeners.set(notify, interest);
    this.#subscriptions.set(topic, subscription);
    return () => {
      endPoll();
      subscription.listeners.delete(notify);
      if (subscription.listeners.size === 0) this.#subscriptions.delete(topic);
    };
  }

  /** Returns an error if the pod has reached its limit. */
  #register(interest: Interest, now: Now): TenureError | null {
    const requests = this.#requests;
    const { maxLockRequests } = this.#limits;
    if (requests.size >= maxLockRequests && !requests.has(interest)) return podIsFull(maxLockRequests);
    if (clientIdOf(interest.client) !== null) requests.clients.touch(interest.client);
    requests.add(interest, now);
    return null;
  }

  /** A refusal ends the request, so that the client's next one is sent to the leader again. */
  #refuse(interest: Interest): TenureError {
    this.#requests.cancel(interest);
    return groupIsFull(this.#limits.maxLocks);
  }

  /** A client that already works under the lock is renewing it, and is not denied. */
  #denialByJob(interest: LockInterest, now: Now): LockResponse | null {
    const { pod, options } = this.#node;
    const keep = jobKeepOf(pod, options.name, options.clock, interest.name);
    if (keep === null || this.#requests.holdsOf(interest).some((hold) => hold.issuedDeadline !== null)) return null;
    return { ...this.#lockResponse(topicOf(interest), null, now), name: keep.holder, reason: keep.reason };
  }

  /** The leader reports a recorded keep time like another pod's hold, even to the pod that released the lock. */
  #withRecordedKeep(name: string, response: LockResponse): LockResponse {
    if (response.reason !== "follower" || response.name !== response.self) return response;
    const record = this.#node.pod.jobs.driver?.latest(name);
    const isKept = record?.run === null && isKeptAt(record, unixMs(this.#node.options.clock));
    return isKept ? { ...response, reason: "kept" } : response;
  }

  #lockResponse(topic: Topic, status: LockStatus | null, now: Now): LockResponse {
    const { name: self, group } = this.#node.options;
    const { isLeader = false, holder = null, token = null, remainingMs = 0, deadline = null } = status ?? {};
    return {
      isLeader,
      name: isLeader ? self : holder,
      self,
      group,
      token,
      term: this.#termAt(now),
      remainingMs,
      deadlineMonotonicNs: this.#toNs(deadline),
      reason: this.#lockReasonOf(status, now),
      index: this.#indexOf(topic),
      client: clientIdOf(status?.client ?? ""),
    };
  }

  #termAt(now: Now): Term {
    return this.#node.replica?.core.lockView(now).term ?? term(0);
  }

  #toNs(deadline: MonotonicMs | null): string | null {
    return deadline === null ? null : this.#node.options.clock.toMonotonicNs(deadline).toString();
  }

  #indexOf(topic: Topic): number {
    return this.#indexes.get(topic) ?? this.#defaultIndex;
  }

  #shareReasonOf(status: ShareStatus | null, now: Now): ShareReason {
    const reason = status?.reason ?? "unknown";
    if (reason === "unknown" || reason === "too-many-locks") return this.#explainUnknown(now, MIN_REVISION_SHARES);
    return reason === "ineligible" && this.#node.pod.stopping ? "draining" : reason;
  }

  #lockReasonOf(status: LockStatus | null, now: Now): LockReason {
    const reason = status?.reason ?? "unknown";
    if (reason === "unknown" || reason === "too-many-locks") return this.#explainUnknown(now, MIN_REVISION_LOCKS);
    return reason === "ineligible" && this.#node.pod.stopping ? "draining" : reason;
  }

  /**
   * Derives from the state of the group why the leader has not reported a lock's status.
   *
   * @param revision the protocol revision that the leader needs for the request.
   */
  #explainUnknown(now: Now, revision: number): Reason | "old-version" {
    const { reason } = this.#application.status(now);
    const isGroupHealthy = reason === "holder" || reason === "other-process" || reason === "follower";
    if (!isGroupHealthy) return reason;
    return this.#isUnsupported(revision, now) ? "old-version" : "waiting";
  }

  /** Whether the leader lacks the revision, or fewer than a quorum of the voters support named locks. */
  #isUnsupported(revision: number, now: Now): boolean {
    const { replica, self, peers } = this.#node;
    if (replica === null) return false;
    const { voters } = replica.core.configuration;
    const { leader } = replica.core.lockView(now);
    const votersBelow = (minimum: number): readonly Member[] =>
      voters.filter((voter) => voter.id !== self?.id && !peers.supportsRevision(minimum, voter));
    const withLocks = voters.length - votersBelow(MIN_REVISION_LOCKS).length;
    return withLocks < majoritySize(voters.length) || votersBelow(revision).some(({ id }) => id === leader);
  }

  /** A change in the group can change the reason in the response to any pending poll. */
  #onGroupChange(now?: Now): void {
    if (this.#subscriptions.size === 0) return;
    const reason = this.#explainUnknown(now ?? this.#node.options.clock.now(), MIN_REVISION_LOCKS);
    if (reason === this.#unknownReason) return;
    this.#unknownReason = reason;
    this.#recordChanges([...this.#subscriptions.keys()]);
  }

  #recordChanges(topics: readonly Topic[]): void {
    for (const topic of topics) {
      this.#lastIndex += 1;
      this.#indexes.delete(topic);
      this.#indexes.set(topic, this.#lastIndex);
      this.#scheduleNotify(topic, "change");
    }
    const { maxLockRequests } = this.#limits;
    // Evicted in bulk, because each new iterator has to skip the deleted entries at the front of a Map.
    if (this.#indexes.size <= 1.5 * maxLockRequests) return;
    for (const [topic, index] of this.#indexes) {
      if (this.#indexes.size <= maxLockRequests) return;
      this.#indexes.delete(topic);
      this.#defaultIndex = index;
    }
  }

  /** Listeners run in a microtask, so that they cannot change an index while a response is being built. */
  #scheduleNotify(topic: Topic, event: TopicEvent): void {
    if (!this.#subscriptions.has(topic)) return;
    const queued = this.#pendingNotifications.get(topic);
    this.#pendingNotifications.set(topic, queued === "change" ? queued : event);
    if (this.#pendingNotifications.size > 1) return;
    queueMicrotask(() => {
      const batch = this.#pendingNotifications;
      this.#pendingNotifications = new Map();
      for (const notification of batch) this.#notify(...notification);
    });
  }

  #notify(topic: Topic, event: TopicEvent): void {
    const subscription = this.#subscriptions.get(topic);
    if (subscription === undefined) return;
    const { lock, listeners } = subscription;
    const { driver } = this.#requests;
    const holder = lock === null ? undefined : driver?.holdOf(lock)?.client;
    const forOthers = lock !== null && driver?.isRefused(lock) === true ? "refusal" : event;
    for (const [listener, { kind, client }] of listeners) {
      listener(kind === "lock" && client === holder ? "grant" : forOthers);
    }
  }
}

function interestOf(request: LockRequest | ShareRequest): Interest {
  return request.wants === "share" ? shareInterestOf(request) : lockInterestOf(request);
}

function lockInterestOf({ wants, name, client, isFifo = false }: LockRequest): LockInterest {
  return { kind: wants, name, client: client ?? "", isFifo };
}

function shareInterestOf({ set, size, more, client }: ShareRequest): ShareInterest {
  return { kind: "share", set: `${set}/`, size, more, client: client ?? "" };
}

/** The lock protocol uses "" for clients without an ID, and the API uses null. */
function clientIdOf(client: string): string | null {
  return client === "" ? null : client;
}

function groupIsFull(maxLocks: number): TenureError {
  const message = `the request would exceed the limit of ${maxLocks} locks per group; retry after locks are released`;
  return new TenureError("too_many_locks", message);
}

function podIsFull(maxLockRequests: number): TenureError {
  const message = `the clients of this pod already hold or wait for ${maxLockRequests} locks, the limit per pod`;
  return new TenureError("too_many_locks", `${message}; retry after locks are released`);
}
