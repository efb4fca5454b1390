/**
 * The processes of this pod that name themselves when they ask (docs/guides/multi-process.md). Only one of them may
 * have the lock, so the others must learn when that one is gone: a killed process closes its connections at once, one
 * that hangs does not.
 *
 * Whether the application of this pod asks for the lock: a poll, a long poll that waits, an open watch. One that
 * crashes or hangs asks nothing, while its sidecar could renew the lease for ever.
 *
 * Once a process has named itself, only those that do count: a health check that asks must not keep the lock.
 */
import { type MonotonicMs, monotonicMs } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";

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

interface Process {
  connections: number;
  /** Questions that wait for their answer. */
  waiting: number;
  askedAt: MonotonicMs;
}

export class ClientSessions {
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #timeoutMs: number;
  readonly #leaseDurationMs: number;
  readonly #known = new Map<string, Process>();
  #wereHere = false;
  /** Departed processes are swept when the map has doubled, so that a new name costs constant amortized time. */
  #sweepAtSize = 0;

  /** @param timeoutMs one that is connected and has not asked for so long hangs; 0: it never does */
  constructor(clock: Pick<Clock, "monotonic">, timeoutMs: number, leaseDurationMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs === 0 ? Infinity : timeoutMs;
    this.#leaseDurationMs = leaseDurationMs;
  }

  /** Whether any process has named itself since the start. Then questions without a name say nothing about the pod. */
  get hasSeenClient(): boolean {
    return this.#wereHere;
  }

  /** A connection on which it asks is open until the returned function is called, once. */
  trackConnection(name: string): () => void {
    const process = this.#find(name);
    process.connections += 1;
    return () => {
      process.connections -= 1;
    };
  }

  touch(name: string): void {
    this.#find(name).askedAt = this.#clock.monotonic();
  }

  /** A question waits for its answer until the returned function is called, once. */
  trackWait(name: string): () => void {
    const process = this.#find(name);
    process.waiting += 1;
    return () => {
      process.askedAt = this.#clock.monotonic();
      process.waiting -= 1;
    };
  }

  isConnected(name: string): boolean {
    return (this.#known.get(name)?.connections ?? 0) > 0;
  }

  /** Whether it is connected, and does not hang. */
  isAlive(name: string): boolean {
    const process = this.#known.get(name);
    return process !== undefined && process.connections > 0 && this.#asks(process, this.#clock.monotonic());
  }

  /**
   * When it is gone, if nothing is heard of it until then; null: not by time alone.
   *
   * @param toldUntil the last deadline that this pod's application was told
   */
  expiresAt(name: string, toldUntil: MonotonicMs): MonotonicMs | null {
    const process = this.#known.get(name);
    if (process === undefined || process.connections === 0) return toldUntil;
    if (process.waiting > 0 || this.#timeoutMs === Infinity) return null;
    return monotonicMs(Math.max(toldUntil, process.askedAt + this.#timeoutMs));
  }

  /** Whether any of them wants the lock. One without a connection may ask again within a lease. */
  hasActiveClient(now: MonotonicMs): boolean {
    return [...this.#known.values()].some((process) => this.#asks(process, now));
  }

  #asks({ connections, waiting, askedAt }: Process, now: MonotonicMs): boolean {
    return waiting > 0 || now - askedAt < (connections > 0 ? this.#timeoutMs : this.#leaseDurationMs);
  }

  #find(name: string): Process {
    const known = this.#known.get(name);
    if (known !== undefined) return known;
    const now = this.#clock.monotonic();
    if (this.#known.size >= this.#sweepAtSize) {
      for (const [other, process] of this.#known) {
        if (process.connections === 0 && !this.#asks(process, now)) this.#known.delete(other);
      }
      this.#sweepAtSize = 2 * this.#known.size;
    }
    const process: Process = { connections: 0, waiting: 0, askedAt: now };
    this.#known.set(name, process);
    this.#wereHere = true;
    return process;
  }
}
