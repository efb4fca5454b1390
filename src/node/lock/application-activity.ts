/**
 * Whether the application of this pod asks for the lock: a poll, a long poll that waits, an open watch. One that
 * crashes or hangs asks nothing, while its sidecar could renew the lease for ever.
 *
 * Once a process has named itself, only those that do count: a health check that asks must not keep the lock.
 */
import { type MonotonicMs } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import { ClientSessions } from "./processes.ts";

export class ApplicationActivity {
  readonly processes: ClientSessions;
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #timeoutMs: number;
  /** The start counts as a question: the application comes up after its sidecar. */
  #askedAt: MonotonicMs;
  /** Since when no pause between two questions was as long as the timeout; null: never asked. */
  #activeSince: MonotonicMs | null = null;
  #waiting = 0;

  /** @param timeoutMs without a question for so long it is silent; 0: it never is */
  constructor(clock: Pick<Clock, "monotonic">, timeoutMs: number, leaseDurationMs: number) {
    this.processes = new ClientSessions(clock, timeoutMs, leaseDurationMs);
    this.#clock = clock;
    this.#timeoutMs = timeoutMs === 0 ? Infinity : timeoutMs;
    this.#askedAt = clock.monotonic();
  }

  asked(): void {
    const now = this.#clock.monotonic();
    if (this.#activeSince === null || this.isSilent(now)) this.#activeSince = now;
    this.#askedAt = now;
  }

  /** It waits for an answer until the returned function is called, once. */
  waits(): () => void {
    this.asked();
    this.#waiting += 1;
    return () => {
      this.#askedAt = this.#clock.monotonic();
      this.#waiting -= 1;
    };
  }

  /** How long ago it asked; 0 while it waits. */
  silentMs(now: MonotonicMs): number {
    return this.#waiting > 0 ? 0 : now - this.#askedAt;
  }

  isSilent(now: MonotonicMs): boolean {
    return this.silentMs(now) >= this.#timeoutMs;
  }

  /** Nobody in this pod needs the lock. */
  isIdle(now: MonotonicMs): boolean {
    return this.processes.hasSeenClient ? !this.processes.hasActiveClient(now) : this.isSilent(now);
  }

  /** Only some who give no name ask. They may be a health check, which does nothing with the lock. */
  isUncertain(now: MonotonicMs): boolean {
    return !this.processes.hasSeenClient && !this.isSilent(now);
  }

  /** Somebody in this pod wants the lock, and can be relied on to use it. */
  wants(now: MonotonicMs): boolean {
    return this.processes.hasSeenClient ? this.processes.hasActiveClient(now) : this.isActive(now);
  }

  /**
   * It has asked for as long as the timeout, without a pause of that length. So the lock never moves to a pod that asks
   * only now and then: applications that all do would find it elsewhere each time.
   */
  isActive(now: MonotonicMs): boolean {
    return this.#activeSince !== null && now - this.#activeSince >= this.#timeoutMs && !this.isSilent(now);
  }
}
