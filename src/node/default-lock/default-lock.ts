/**
 * The group's lock on this node: who holds it, what the application is told of it, and to whom it goes.
 *
 * Once it is being given up, no answer says "leader" before a new tenure; see drain.ts. Of the processes that name
 * themselves, one has it (docs/guides/multi-process.md); after that one, another process of this pod may be next.
 */
import { TenureError } from "../../base/errors.ts";
import type { FencingToken, MonotonicMs, Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { Core } from "../../raft/core.ts";
import type { Input } from "../../raft/effect.ts";
import {
  IssuedDeadline,
  type LeaderStatus,
  nextChangeAt,
  notHolder,
  notHolderOf,
  recentUntil,
  type StatusContext,
  statusOf,
} from "./status.ts";
import type { Drain, DrainCause } from "./drain.ts";
import { Drainer } from "./drain.ts";
import type { PodState } from "../pod-state.ts";

export interface DefaultLockOptions {
  readonly core: Core;
  readonly clock: Clock;
  /** Resolves once the effects of this input have been carried out. */
  readonly perform: (input: Input) => Promise<void>;
  readonly drainTimeoutMs: number;
  readonly pod: PodState;
  readonly observe: (event: NodeEvent) => void;
  /** Something that answers depend on may have changed. */
  readonly changed: () => void;
}

export class DefaultLock {
  readonly #options: DefaultLockOptions;
  readonly #core: Core;
  readonly #clock: Clock;
  readonly #pod: PodState;
  readonly #bootedAt: MonotonicMs;
  readonly #issued: IssuedDeadline;
  readonly #drainer: Drainer;

  constructor(options: DefaultLockOptions) {
    this.#options = options;
    this.#core = options.core;
    this.#clock = options.clock;
    this.#pod = options.pod;
    this.#issued = new IssuedDeadline(options.pod.activity.processes);
    this.#bootedAt = options.clock.monotonic();
    this.#drainer = new Drainer({
      ...options,
      told: this.#issued,
      release: (drain, now) => this.#release(drain, now),
      released: () => this.#mayHoldAgain(),
    });
  }

  get draining(): boolean {
    return this.#drainer.drain !== null || this.#pod.stopping;
  }

  /** To whom the lock that is given up should go; null: to anybody. */
  get successor(): string | null {
    const to = this.#drainer.drain?.to ?? null;
    return this.#core.transferTarget(to, this.#clock.now()) === null ? null : to;
  }

  status(now: Now): LeaderStatus {
    return statusOf(this.#core.lockView(now), this.#circumstances, now);
  }

  /**
   * The same for an application: the deadline that it is told counts until it has passed. The first process that asks
   * by name gets the token, and the others are told no deadline.
   */
  issueStatus(now: Now, client: string | null): LeaderStatus {
    this.releaseIfOwnerGone(now);
    return this.#issued.issue(this.status(now), client, now);
  }

  /** After a connection has ended, or time has passed: a process that is gone has stopped. */
  releaseIfOwnerGone(now: Now): void {
    const { held } = this.#core.lockView(now);
    const token = this.#drainer.drain?.token ?? held?.tenure.token;
    if (!this.#issued.isOwnerGone(token, now)) return;
    if (this.#drainer.drain !== null) this.#drainer.wake();
    else if (held !== null) void this.#startDrain("silence", 0, held.tenure.token, now);
  }

  /** Whether every deadline that the application was told has passed. */
  isIdle(now: Now): boolean {
    const { until } = this.#issued;
    return until === null || now.monotonicMs >= until;
  }

  /** The next instant at which time alone changes the standing; null: none. */
  nextChangeAt(now: Now): MonotonicMs | null {
    const aged = nextChangeAt(this.#core.lockView(now), this.#circumstances, now);
    // A drain looks by itself.
    const gone = this.#drainer.drain === null ? this.#issued.goneAt(this.#core.lockView(now).held?.tenure.token) : null;
    return gone === null || (aged !== null && aged < gone) ? aged : gone;
  }

  /** The voter that this pod would hand over to, if its application wants the lock, or a process that has a name. */
  askingSuccessor(now: Now, by: "anybody" | "named"): string | null {
    const best = this.#core.transferTarget(null, now);
    const peer = this.#core.view(now).peers.find(({ member }) => member.id === best?.id);
    const asks = by === "named" ? peer?.named : peer?.asking;
    return asks === true ? (best?.name ?? null) : null;
  }

  /** No leader has spoken for as long as its lease lasts, or since this node's start. */
  isLeaderless(now: Now): boolean {
    return this.leaderlessMs(now) >= 0;
  }

  /** For how long that is so; below 0: a leader may be about to speak. */
  leaderlessMs(now: Now): number {
    return now.monotonicMs - recentUntil(this.#core.lockView(now), this.#bootedAt);
  }

  /**
   * The application says that it has stopped. Resolves once the lock is released; from the call on every answer is
   * "no".
   *
   * @param token the one that it gives up; null: whichever is present
   */
  async resign(to: string | null, token: FencingToken | null): Promise<void> {
    const now = this.#clock.now();
    const present = this.#mustHoldOrDrain(now);
    if (token !== null && token !== present) throw notHolderOf(token);
    if (to !== null) this.#requireTarget(to, now);
    const drain = this.#drainer.drainOf("resign", present, 0, now);
    // An order without a token is a person's, who wants the lock elsewhere.
    if (token === null) drain.leavesPod = true;
    drain.confirm(to);
    await this.#drainer.begin(drain);
  }

  /**
   * A person or a rule moves the lock: drain, hand over, stay eligible. Resolves once released. During another drain it
   * only says to whom.
   */
  async transfer(
    to: string | null,
    cause: "transfer" | "silence" = "transfer",
    timeoutMs = this.#options.drainTimeoutMs,
  ): Promise<void> {
    const now = this.#clock.now();
    const token = this.#mustHoldOrDrain(now);
    this.#requireTarget(to, now);
    const drain = this.#drainer.drainOf(cause, token, timeoutMs, now);
    drain.setTarget(to);
    // Answers say "not the leader" before anybody hears of the change, because they may ask at once.
    const released = this.#drainer.begin(drain);
    void this.#options.perform({ kind: "setEligible", eligible: false });
    await released;
  }

  /** The pod may hold locks from now on, or must not. A holder drains first; to be eligible again counts after that. */
  async eligibilityChanged(): Promise<void> {
    if (!this.#pod.eligible) await this.#withdraw("ineligible", this.#options.drainTimeoutMs);
    else if (!this.draining) await this.#options.perform({ kind: "setEligible", eligible: true });
  }

  /** The pod stops. Resolves once released, or at once where nothing is held. */
  async leave(drainTimeoutMs: number): Promise<void> {
    this.#drainer.drain?.shortenTimeout(this.#clock.now(), drainTimeoutMs);
    this.#drainer.wake();
    await this.#withdraw("signal", drainTimeoutMs);
    await this.#drainer.over();
  }

  /** Ends the wait of a drain: nobody carries its order out any more. */
  stop(): void {
    this.#drainer.stop();
  }

  get #circumstances(): StatusContext {
    return {
      draining: this.draining,
      eligible: this.#pod.eligible,
      member: this.#core.isMember,
      bootedAt: this.#bootedAt,
      owner: this.#issued.owner,
    };
  }

  /** The token that is held or given up. */
  #mustHoldOrDrain(now: Now): FencingToken {
    const { drain } = this.#drainer;
    if (drain !== null) return drain.token;
    const { token, name } = this.status(now);
    if (token === null) throw notHolder(name);
    return token;
  }

  /** @param to null: anybody */
  #requireTarget(to: string | null, now: Now): void {
    if (this.#core.transferTarget(to, now) !== null) return;
    const missing = to === null ? "there is no voter" : `"${to}" is not a voter`;
    throw new TenureError("unknown_target", `${missing} that is connected, eligible and not this pod`);
  }

  /** Takes this node out of the running. */
  async #withdraw(cause: DrainCause, timeoutMs: number): Promise<void> {
    this.#giveUpIfHeld(cause, timeoutMs);
    await this.#options.perform({ kind: "setEligible", eligible: false });
    // A claim that was being written may have won meanwhile.
    if (!this.#pod.mayHold) this.#giveUpIfHeld(cause, timeoutMs);
  }

  #giveUpIfHeld(cause: DrainCause, timeoutMs: number): void {
    const now = this.#clock.now();
    const { held } = this.#core.lockView(now);
    if (held === null || this.#drainer.drain !== null) return;
    void this.#startDrain(cause, timeoutMs, held.tenure.token, now);
  }

  #startDrain(cause: DrainCause, timeoutMs: number, token: FencingToken, now: Now): Promise<void> {
    return this.#drainer.begin(this.#drainer.drainOf(cause, token, timeoutMs, now));
  }

  /** Who was chosen as the drain began may be gone by now; anybody is better than an election. */
  async #release(drain: Drain, now: Now): Promise<void> {
    const { perform } = this.#options;
    const isAble = drain.to === null || this.#core.transferTarget(drain.to, now) !== null;
    if (this.#isForAnotherProcess(drain, now)) await perform({ kind: "reclaim" });
    else await perform({ kind: "resign", to: isAble ? drain.to : null, stopped: true });
  }

  #mayHoldAgain(): void {
    if (this.#pod.mayHold) void this.#options.perform({ kind: "setEligible", eligible: true });
  }

  /** The lock goes to a pod where a process asks. If there is none, another process of this pod may be next. */
  #isForAnotherProcess({ cause, to, token, leavesPod }: Drain, now: Now): boolean {
    if (this.#issued.owner?.token !== token || leavesPod || to !== null || !this.#pod.eligible) return false;
    // Elsewhere, a health check may be all that asks without a name.
    const by = this.#pod.activity.processes.hasActiveClient(now.monotonicMs) ? "named" : "anybody";
    return (cause === "resign" || cause === "silence") && this.askingSuccessor(now, by) === null;
  }
}
