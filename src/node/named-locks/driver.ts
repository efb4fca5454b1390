/**
 * Drives the named locks of one life (src/lock-protocol): inputs in, effects out, and the timer for what time alone
 * changes. Nothing of it waits for a disk.
 */
import type { Member, Now } from "../../base/types.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import type { LocalHold, LockInput, LockStatus, ShareStatus, TableLine } from "../../lock-protocol/effect.ts";
import { LockStateMachine } from "../../lock-protocol/state-machine.ts";
import type { LockMessage } from "../../lock-protocol/message.ts";
import type { Clock } from "../../ports/clock.ts";
import type { NodeEvent } from "../../ports/observer.ts";
import type { Core } from "../../raft/core.ts";
import type { Input } from "../../raft/effect.ts";
import { DeadlineTimer } from "../timers.ts";

/** Of a thousand locks that are lost at once, the log names these. */
const SOME = 8;

export interface NamedLockDriverOptions {
  readonly core: Core;
  readonly self: Member;
  readonly timing: LeaseTiming;
  readonly maxLocks: number;
  readonly clock: Clock;
  readonly send: (to: Member, message: LockMessage) => void;
  /** An input for the core. */
  readonly offer: (input: Input) => boolean;
  readonly observe: (event: NodeEvent) => void;
  /** Processes of this pod would hear something else of these locks than before. */
  readonly changed: (names: readonly string[]) => void;
  /** Somebody has the first answer about these. */
  readonly answered: (names: readonly string[]) => void;
}

export class NamedLockDriver {
  readonly #options: NamedLockDriverOptions;
  readonly #locks: LockStateMachine;
  readonly #timer: DeadlineTimer;

  constructor(options: NamedLockDriverOptions) {
    const { core, self, timing, maxLocks, clock } = options;
    this.#options = options;
    this.#locks = new LockStateMachine({ core, self, timing, maxLocks, startedAt: clock.now() });
    this.#timer = new DeadlineTimer(
      clock,
      (now) => this.#locks.wakeAt(now),
      () => this.step({ kind: "look" }),
    );
  }

  step(input: LockInput, now = this.#options.clock.now()): void {
    const { send, offer, observe, changed, answered } = this.#options;
    const effects = this.#locks.step(input, now);
    for (const { to, message } of effects.send) send(to, message);
    if (effects.reserve > 0) offer({ kind: "reserve", entries: effects.reserve });
    const lapsed: string[] = [];
    for (const event of effects.events) {
      if (event.kind === "lockLapsed") lapsed.push(event.name);
      else observe(event);
    }
    if (lapsed.length > 0) observe({ kind: "locksLapsed", count: lapsed.length, names: lapsed.slice(0, SOME) });
    this.#timer.rearm(now);
    if (effects.changed.length > 0) changed(effects.changed);
    if (effects.answered.length > 0) answered(effects.answered);
  }

  issueStatus(name: string, client: string, now: Now): LockStatus {
    return this.#locks.issueStatus(name, client, now);
  }

  issueShareStatus(name: string, client: string, now: Now): ShareStatus | null {
    return this.#locks.issueShareStatus(name, client, now);
  }

  get holds(): readonly LocalHold[] {
    return this.#locks.holds;
  }

  holdOf(name: string): LocalHold | null {
    return this.#locks.holdOf(name);
  }

  holdsOf(name: string, client: string): readonly LocalHold[] {
    return this.#locks.holdsOf(name, client);
  }

  isRefused(name: string): boolean {
    return this.#locks.isRefused(name);
  }

  get isIdle(): boolean {
    return this.#locks.isIdle;
  }

  table(now: Now): readonly TableLine[] | null {
    return this.#locks.table(now);
  }

  stop(): void {
    this.#timer.stop();
  }
}
