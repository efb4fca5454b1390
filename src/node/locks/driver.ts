/**
 * Runs the named-lock state machine (src/lock-protocol) for one replica: it supplies inputs and the time, carries out
 * the effects, and sets the timer for the next tick. Nothing here waits for a disk write.
 */
import type { FencingToken, Member, MonotonicMs, Now } from "../../base/types.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import type {
  LocalHold,
  LockFootprint,
  LockInput,
  LockStatus,
  ShareStatus,
  LockListing,
} from "../../lock-protocol/effect.ts";
import type { Interest, LockInterest, ShareId, Topic } from "../../lock-protocol/interest.ts";
import type { RecordedKeeps } from "../../lock-protocol/leader/keep.ts";
import type { LockLimits } from "../../lock-protocol/limits.ts";
import { LockStateMachine } from "../../lock-protocol/state-machine.ts";
import type { LockMessage } from "../../lock-protocol/message.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { Core } from "../../raft/core.ts";
import type { Input } from "../../raft/effect.ts";
import { DeadlineTimer } from "../timers.ts";

/** Thousands of locks can expire together, so the log event lists only this many names. */
const MAX_LOGGED_NAMES = 8;

export interface NamedLockDriverOptions {
  readonly core: Core;
  readonly self: Member;
  readonly timing: LeaseTiming;
  readonly limits: LockLimits;
  readonly recordedKeeps: RecordedKeeps;
  readonly clock: Clock;
  readonly send: (to: Member, message: LockMessage) => void;
  /** Submits an input to the Raft core. */
  readonly offer: (input: Input) => boolean;
  readonly observe: (event: NodeEvent) => void;
  /** Called with the locks and shares whose status has changed for this pod's clients. */
  readonly changed: (topics: readonly Topic[]) => void;
  /** Called with the locks and shares for which a request has received its first response from the leader. */
  readonly answered: (topics: readonly Topic[]) => void;
}

export class NamedLockDriver {
  readonly #options: NamedLockDriverOptions;
  readonly #stateMachine: LockStateMachine;
  readonly #timer: DeadlineTimer;
  #isBatching = false;
  /** Whether a batched step has queued changes that no later step has reported. */
  #hasBatchedSteps = false;

  /** @param predecessor The driver whose holds this one takes over (N11). It is stopped. */
  constructor(options: NamedLockDriverOptions, predecessor?: NamedLockDriver) {
    const { core, self, timing, limits, recordedKeeps, clock } = options;
    this.#options = options;
    predecessor?.stop();
    const previous = predecessor === undefined ? undefined : predecessor.#stateMachine;
    this.#stateMachine = new LockStateMachine(
      { core, self, timing, limits, recordedKeeps, startedAt: clock.now() },
      previous,
    );
    this.#timer = new DeadlineTimer(
      clock,
      (now) => this.#stateMachine.wakeAt(now),
      () => this.step({ kind: "tick" }),
    );
  }

  step(input: LockInput, now = this.#options.clock.now()): void {
    const { send, offer, observe, changed, answered } = this.#options;
    const effects = this.#stateMachine.step(input, now, this.#isBatching);
    this.#hasBatchedSteps = this.#isBatching;
    for (const { to, message } of effects.send) send(to, message);
    if (effects.reserve > 0) offer({ kind: "reserve", entries: effects.reserve });
    const expired: string[] = [];
    for (const event of effects.events) {
      if (event.kind === "lockLapsed") expired.push(event.name);
      else observe(event);
    }
    if (expired.length > 0)
      observe({ kind: "locksLapsed", count: expired.length, names: expired.slice(0, MAX_LOGGED_NAMES) });
    if (!this.#isBatching) this.#timer.rearm(now);
    if (effects.changed.length > 0) changed(effects.changed);
    if (effects.answered.length > 0) answered(effects.answered);
  }

  /**
   * Sends the changes of all steps in `work` to the leader in one report. Only one report is in flight at a time, so a
   * release would otherwise delay the next acquisition by a round trip. In the leader's own pod, each step would also
   * grant and rebalance on its own. Batches may be nested.
   */
  batch(work: () => void): void {
    if (this.#isBatching) return work();
    this.#isBatching = true;
    try {
      work();
    } finally {
      this.#isBatching = false;
    }
    if (this.#hasBatchedSteps) this.step({ kind: "endBatch" });
  }

  issueStatus(interest: LockInterest, now: Now): LockStatus {
    return this.#stateMachine.issueStatus(interest, now);
  }

  issueShareStatus(share: ShareId, now: Now): ShareStatus | null {
    return this.#stateMachine.issueShareStatus(share, now);
  }

  issueDeadline(name: string, client: string, token: FencingToken, now: Now): MonotonicMs | null {
    return this.#stateMachine.issueDeadline(name, client, token, now);
  }

  shareStatus(share: ShareId): ShareStatus | null {
    return this.#stateMachine.shareStatus(share);
  }

  get holds(): readonly LocalHold[] {
    return this.#stateMachine.holds;
  }

  holdOf(name: string): LocalHold | null {
    return this.#stateMachine.holdOf(name);
  }

  holdsOf(interest: Interest): readonly LocalHold[] {
    return this.#stateMachine.holdsOf(interest);
  }

  isRefused(name: string): boolean {
    return this.#stateMachine.isRefused(name);
  }

  get isIdle(): boolean {
    return this.#stateMachine.isIdle;
  }

  get footprint(): LockFootprint {
    return this.#stateMachine.footprint;
  }

  table(now: Now): readonly LockListing[] | null {
    return this.#stateMachine.table(now);
  }

  stop(): void {
    this.#timer.stop();
  }
}
