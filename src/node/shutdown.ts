/**
 * SIGTERM: a member drains, hands over, and stays until the others can go on without it.
 */
import type { MonotonicMs, Now } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";
import type { Core } from "../raft/core.ts";
import type { Input } from "../raft/effect.ts";
import type { DefaultLock } from "./default-lock/default-lock.ts";
import type { NamedLockDriver } from "./named-locks/driver.ts";
import { Sleeper } from "./timers.ts";

/** A stopping member whom no leader hears goes after this: there is nobody who could take leave of it. */
const ABANDONED_MS = 10_000;
/** The leader hears within this that named locks are free; else it gives them on when their time is over. */
const TELL_MS = 1_000;
/** How often it looks whether it may go, when nothing happens. */
const LOOK_MS = 100;

export interface GracefulShutdownOptions {
  readonly core: Core;
  readonly clock: Clock;
  readonly lock: DefaultLock;
  readonly namedLocks: NamedLockDriver;
  /** Resolves once the effects of this input have been carried out. */
  readonly perform: (input: Input) => Promise<void>;
}

export class GracefulShutdown {
  readonly #options: GracefulShutdownOptions;
  readonly #sleeper: Sleeper;
  #removed = false;
  /** When the leader was told that the named locks are free. */
  #toldAt: MonotonicMs | null = null;

  constructor(options: GracefulShutdownOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  /** The others go on without this member. */
  removed(): void {
    this.#removed = true;
  }

  /** Something has happened: it may go now. */
  wake(): void {
    this.#sleeper.wake();
  }

  /**
   * Resolves to true where this is the last member, and every lease before its own is over.
   *
   * @param drainTimeoutMs how long the lease is kept for an application that does not say that it has stopped
   */
  async leave(drainTimeoutMs: number): Promise<boolean> {
    const { core, clock, lock, perform } = this.#options;
    await lock.leave(drainTimeoutMs);
    let isLeaving = false;
    while (!this.#removed) {
      const now = clock.now();
      // While a process uses a named lock, this pod stays a member. The group's own lock does not wait for that.
      if (!isLeaving && this.#isDoneWithLocks(now)) {
        isLeaving = true;
        await perform({ kind: "leave" });
      }
      const { role, revoked } = core.lockView(now);
      const isIdle = lock.isIdle(now);
      if (isLeaving && role === "leader" && core.members.length === 1 && core.isWaitOver(now) && isIdle) {
        await perform({ kind: "resign", to: null, stopped: true });
        return true;
      }
      // Without a successor it leads on, and takes leave of those who leave as well.
      if (role === "leader" && !revoked && this.#hasSuccessor(now)) {
        await perform({ kind: "resign", to: lock.successor, stopped: isIdle });
      }
      if (role !== "leader" && lock.leaderlessMs(now) > ABANDONED_MS) return false;
      await this.#sleeper.sleep(LOOK_MS);
    }
    return false;
  }

  /** Nobody of this pod has a named lock, and the leader knows it, or has had the time to hear it. */
  #isDoneWithLocks({ monotonicMs }: Now): boolean {
    const { namedLocks } = this.#options;
    if (namedLocks.isIdle) return true;
    if (namedLocks.holds.length > 0) return false;
    if (this.#toldAt === null) {
      this.#toldAt = monotonicMs;
      namedLocks.step({ kind: "stop" });
    }
    return monotonicMs - this.#toldAt >= TELL_MS;
  }

  /** Somebody who stays can take over, by its own word to this leader. */
  #hasSuccessor(now: Now): boolean {
    const { core } = this.#options;
    const { peers } = core.view(now);
    const stays = peers.some(({ leaving, heardAt }) => !leaving && heardAt !== null);
    return stays && core.transferTarget(null, now) !== null;
  }
}
