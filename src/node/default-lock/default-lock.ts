/**
 * The default lock on this node: reports its status, issues deadlines, and handles resignation, transfer and
 * eligibility.
 *
 * Invariants:
 * - Once a drain has started, no response reports leadership until a new tenure begins; see drain.ts.
 * - Of the processes that send a client ID, only one owns a given token (docs/guides/leader-election.md). Another
 *   process in the same pod may own the next token.
 */
import { TenureError } from "../../base/errors.ts";
import type { FencingToken, MonotonicMs, Now } from "../../base/types.ts";
import type { Extension } from "../../lease/issued-deadline.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { Core } from "../../raft/core.ts";
import type { Input } from "../../raft/effect.ts";
import { describeLearnerTarget } from "../cluster-view.ts";
import type { PodState } from "../pod-state.ts";
import { Sleeper } from "../timers.ts";
import type { CatchUp } from "./catch-up.ts";
import { type Drain, type DrainCause, Drainer } from "./drain.ts";
import {
  DeadlineIssuer,
  type LeaderStatus,
  nextChangeAt,
  notHolderError,
  wrongTokenError,
  leaderTimeoutAt,
  type StatusContext,
  statusOf,
} from "./status.ts";

export interface DefaultLockOptions {
  readonly core: Core;
  readonly clock: Clock;
  /** Submits an input to the core. Resolves once its effects have been executed. */
  readonly perform: (input: Input) => Promise<void>;
  /** Resolves to true once the member is a voter, and to false if it cannot become one. */
  readonly requestSeat: (name: string) => Promise<boolean>;
  readonly seatTimeoutMs: number;
  readonly catchUp: CatchUp;
  /** How long a sync of this pod's disk currently takes. */
  readonly recentSyncMs: () => number;
  readonly drainTimeoutMs: number;
  /** The usable part of the configured lease duration. */
  readonly usableMs: number;
  readonly pod: PodState;
  readonly observe: (event: NodeEvent) => void;
  /** Called when the lock status may have changed. */
  readonly changed: () => void;
}

/**
 * A client stops working a quarter of the usable lease before its deadline, whereas a lease that is being renewed has
 * more than half left. A resignation with less than this fraction left therefore preempts an expiry.
 */
const EXPIRING_FRACTION = 1 / 3;

export class DefaultLock {
  readonly #options: DefaultLockOptions;
  readonly #core: Core;
  readonly #clock: Clock;
  readonly #pod: PodState;
  readonly #bootedAt: MonotonicMs;
  readonly #issued: DeadlineIssuer;
  readonly #drainer: Drainer;
  #preemptedToken: FencingToken | null = null;

  constructor(options: DefaultLockOptions) {
    this.#options = options;
    this.#core = options.core;
    this.#clock = options.clock;
    this.#pod = options.pod;
    this.#issued = new DeadlineIssuer(options.pod.activity.sessions);
    this.#bootedAt = options.clock.monotonic();
    this.#drainer = new Drainer({
      ...options,
      issued: this.#issued,
      release: (drain, now) => this.#release(drain, now),
      onReleased: () => this.#restoreEligibility(),
    });
  }

  get draining(): boolean {
    return this.#drainer.drain !== null || this.#pod.stopping;
  }

  /** The requested target of the current drain if it can still take over. Null leaves the choice to the core. */
  get successor(): string | null {
    const to = this.#drainer.drain?.target ?? null;
    return this.#core.transferTarget(to, this.#clock.now()) === null ? null : to;
  }

  /**
   * If a learner is the best successor, has it promoted, which takes one commit. No pod leads meanwhile, so after
   * `seatTimeoutMs` the best voter has to do. The timeout cannot undo a promotion, and a handover waits for it to
   * commit, so none is started on a disk that is too slow to finish in time.
   */
  async seatSuccessor(): Promise<void> {
    const { requestSeat, seatTimeoutMs, recentSyncMs } = this.#options;
    const learner = this.successor === null ? this.#core.preferredLearner(this.#clock.now()) : null;
    if (learner === null || recentSyncMs() > seatTimeoutMs) return;
    const timeout = new Sleeper(this.#clock);
    await Promise.race([requestSeat(learner.name), timeout.sleep(seatTimeoutMs)]);
    timeout.wake();
  }

  status(now: Now, acceptsStretch = false): LeaderStatus {
    return statusOf(this.#core.lockView(now), this.#statusContext(acceptsStretch), now);
  }

  /**
   * Returns the status for an application request and records its deadline, on which the application may rely until it
   * passes. The first client with an ID to request the lock owns the token, and other clients are issued no deadline.
   */
  issueStatus(now: Now, client: string | null, acceptsStretch = false): LeaderStatus {
    this.releaseIfOwnerGone(now);
    return this.#issued.issue(this.status(now, acceptsStretch), client, now);
  }

  /** Records and returns a new deadline for the tenure that is being drained, or null if it gets no more time (L10). */
  extend(token: FencingToken, now: Now, acceptsStretch: boolean): Extension | null {
    const { drain } = this.#drainer;
    const { held } = this.#core.lockView(now);
    if (drain?.token !== token || held?.tenure.token !== token) return null;
    const extension = drain.extend(held.end, now, this.#statusContext(acceptsStretch).maxLeftMs);
    if (extension !== null) this.#issued.record(extension.deadline);
    return extension;
  }

  /** Releases the lock if the session of its owner has expired. Called after a disconnect and by the status timer. */
  releaseIfOwnerGone(now: Now): void {
    const { held } = this.#core.lockView(now);
    const token = this.#drainer.drain?.token ?? held?.tenure.token;
    if (!this.#issued.isOwnerGone(token, now)) return;
    if (this.#drainer.drain !== null) this.#drainer.wake();
    else if (held !== null) void this.#startDrain("silence", 0, held.tenure.token, now);
  }

  /** Whether every deadline issued to the application has passed. */
  haveDeadlinesPassed(now: Now): boolean {
    const { until } = this.#issued;
    return until === null || now.monotonicMs >= until;
  }

  /** The next time at which the status changes without an input, or null if there is none. */
  nextChangeAt(now: Now): MonotonicMs | null {
    const statusChangeAt = nextChangeAt(this.#core.lockView(now), this.#statusContext(true), now);
    // During a drain, the drainer has its own timer for the owner's session.
    const ownerGoneAt =
      this.#drainer.drain === null ? this.#issued.ownerGoneAt(this.#core.lockView(now).held?.tenure.token) : null;
    return ownerGoneAt === null || (statusChangeAt !== null && statusChangeAt < ownerGoneAt)
      ? statusChangeAt
      : ownerGoneAt;
  }

  /**
   * The name of the preferred handover target if its application is active, and otherwise null.
   *
   * @param demand With "identified", only a client that sends an ID counts as active.
   */
  activeSuccessor(now: Now, demand: "any" | "identified"): string | null {
    const best = this.#core.transferTarget(null, now);
    const peer = this.#core.view(now).peers.find(({ member }) => member.id === best?.id);
    const isActive = demand === "identified" ? peer?.hasClientId : peer?.wantsLock;
    return isActive === true ? (best?.name ?? null) : null;
  }

  /**
   * Whether a lease duration has passed since the last contact with a Raft leader, or else since this replica started.
   */
  isLeaderless(now: Now): boolean {
    return this.leaderlessMs(now) >= 0;
  }

  /** How long ago the Raft leader timed out. Negative if it has not. */
  leaderlessMs(now: Now): number {
    return now.monotonicMs - leaderTimeoutAt(this.#core.lockView(now), this.#bootedAt);
  }

  /**
   * The application confirms that it has stopped. Responses stop reporting leadership immediately, and the promise
   * resolves once the lock is released.
   *
   * @param token The token to give up, or null for the current one.
   * @param isExpiring The application stopped because its deadline was not renewed in time.
   */
  async resign(to: string | null, token: FencingToken | null, isExpiring = false): Promise<void> {
    const now = this.#clock.now();
    const currentToken = this.#requireToken(now);
    if (token !== null && token !== currentToken) throw wrongTokenError(token);
    if (to !== null) this.#requireTarget(to, now);
    const isLeaseEnding = this.status(now).remainingMs < EXPIRING_FRACTION * this.#options.usableMs;
    if (!this.draining && (isExpiring || isLeaseEnding)) this.#preemptedToken = currentToken;
    const drain = this.#drainer.currentOrNew("resign", currentToken, 0, now);
    // A request without a token comes from an operator, who wants the lock to move to another pod.
    if (token === null) drain.mustLeavePod = true;
    drain.confirm(to);
    await this.#drainer.begin(drain);
  }

  /** Whether the application gave this token up only because it was about to expire. */
  wasPreempted(token: FencingToken): boolean {
    return token === this.#preemptedToken;
  }

  /**
   * Drains and hands over, at the request of an operator or because another pod is a better leader. The pod is eligible
   * again afterwards. If a drain is already running, this only sets its target. Resolves once the lock is released.
   */
  async transfer(
    to: string | null,
    cause: Exclude<DrainCause, "signal" | "ineligible" | "resign"> = "transfer",
    timeoutMs = this.#options.drainTimeoutMs,
  ): Promise<void> {
    const now = this.#clock.now();
    const token = this.#requireToken(now);
    this.#requireTarget(to, now);
    const drain = this.#drainer.currentOrNew(cause, token, timeoutMs, now);
    drain.setTarget(to);
    drain.isManual ||= cause === "transfer";
    // Start the drain before the next input notifies listeners, because they may read the status immediately.
    const released = this.#drainer.begin(drain);
    void this.#options.perform({ kind: "setEligible", eligible: false });
    await released;
  }

  /** Leaves the choice of a successor to the core, if a takeover by this pod is being drained. */
  withdrawTarget(name: string): void {
    const { drain } = this.#drainer;
    const isTakeover = drain?.cause === "priority" || drain?.cause === "api_access";
    if (isTakeover && !drain.isManual && drain.target === name) drain.clearTarget();
  }

  /**
   * Applies the pod's eligibility. A holder that becomes ineligible drains, and regaining eligibility takes effect
   * after that.
   */
  async onEligibilityChanged(): Promise<void> {
    if (!this.#pod.eligible) await this.#withdraw("ineligible", this.#options.drainTimeoutMs);
    else if (!this.draining) await this.#options.perform({ kind: "setEligible", eligible: true });
  }

  /** Drains for shutdown. Resolves once the drain is over, or immediately if the lock is not held. */
  async leave(drainTimeoutMs: number): Promise<void> {
    this.#drainer.drain?.shortenTimeout(this.#clock.now(), drainTimeoutMs);
    this.#drainer.wake();
    await this.#withdraw("signal", drainTimeoutMs);
    await this.#drainer.finished();
  }

  /** Abandons a running drain, because the replica is stopping. */
  stop(): void {
    this.#drainer.stop();
  }

  #statusContext(acceptsStretch: boolean): StatusContext {
    return {
      draining: this.draining,
      eligible: this.#pod.eligible,
      member: this.#core.isMember,
      bootedAt: this.#bootedAt,
      owner: this.#issued.owner,
      maxLeftMs: acceptsStretch ? Infinity : this.#options.usableMs,
    };
  }

  /** Returns the token that is held or being drained. Throws `not_holder` if there is none. */
  #requireToken(now: Now): FencingToken {
    const { drain } = this.#drainer;
    if (drain !== null) return drain.token;
    const { token, name } = this.status(now);
    if (token === null) throw notHolderError(name);
    return token;
  }

  /** Throws `unknown_target` unless the named pod, or any pod if `to` is null, can take over. */
  #requireTarget(to: string | null, now: Now): void {
    if (this.#core.transferTarget(to, now) !== null) return;
    if (to !== null && to === this.status(now).name) {
      throw new TenureError("unknown_target", `"${to}" is already the leader`);
    }
    const { configuration, peers } = this.#core.view(now);
    const learner = configuration.learners.findLast(({ name }) => name === to);
    const peer = peers.find(({ member }) => member.id === learner?.id);
    if (peer !== undefined) throw new TenureError("unknown_target", describeLearnerTarget(peer));
    const problem = to === null ? "there is no other voter" : `there is no other member named "${to}"`;
    throw new TenureError("unknown_target", `${problem} that is connected and eligible`);
  }

  /** Makes the core ineligible, and drains the lock if it is held. */
  async #withdraw(cause: DrainCause, timeoutMs: number): Promise<void> {
    this.#drainIfHeld(cause, timeoutMs);
    await this.#options.perform({ kind: "setEligible", eligible: false });
    // A claim that was being persisted may have acquired the lock in the meantime.
    if (!this.#pod.mayHold) this.#drainIfHeld(cause, timeoutMs);
  }

  #drainIfHeld(cause: DrainCause, timeoutMs: number): void {
    const now = this.#clock.now();
    const { held } = this.#core.lockView(now);
    if (held === null || this.#drainer.drain !== null) return;
    void this.#startDrain(cause, timeoutMs, held.tenure.token, now);
  }

  #startDrain(cause: DrainCause, timeoutMs: number, token: FencingToken, now: Now): Promise<void> {
    return this.#drainer.begin(this.#drainer.currentOrNew(cause, token, timeoutMs, now));
  }

  /** If the requested target is no longer available, hand over to any voter, which is faster than an election. */
  async #release(drain: Drain, now: Now): Promise<void> {
    const { perform, catchUp } = this.#options;
    if (this.#shouldStayInPod(drain, now)) return perform({ kind: "reclaim" });
    // The log may have grown during the drain. No pod leads meanwhile, so only an operator's choice is worth a wait.
    const { target, isManual } = drain;
    if (isManual && target !== null) await catchUp.wait(target, () => !this.#pod.stopping, 1);
    await this.seatSuccessor();
    await perform({ kind: "resign", to: this.successor, stopped: true, isManual: drain.isManual });
  }

  #restoreEligibility(): void {
    if (this.#pod.mayHold) void this.#options.perform({ kind: "setEligible", eligible: true });
  }

  /**
   * Whether to claim the lock again for another process in this pod. A pod with an active application takes precedence.
   */
  #shouldStayInPod({ cause, target, token, mustLeavePod }: Drain, now: Now): boolean {
    if (this.#issued.owner?.token !== token || mustLeavePod || target !== null || !this.#pod.eligible) return false;
    // Anonymous requests in another pod may be only a health check, so they do not outrank an active client here.
    const demand = this.#pod.activity.sessions.hasActiveClient(now.monotonicMs) ? "identified" : "any";
    return (cause === "resign" || cause === "silence") && this.activeSuccessor(now, demand) === null;
  }
}
