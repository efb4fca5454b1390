/**
 * The calls of jobs that rounding has assigned to the coming occurrence. Each enters its lock's queue at the due time,
 * because work that reads the clock would otherwise repeat the previous period.
 */
import { MAX_SESSION_MESSAGES_PER_TURN } from "../../../base/limits.ts";
import { type MonotonicMs, monotonicMs, type Now } from "../../../base/types.ts";
import type { Clock } from "../../../ports/clock.ts";
import { unixMs } from "../../../ports/wall-clock.ts";
import type { AcquireMessage } from "./api.ts";

/** The libraries' limit on rounding up. A due time that is further ahead is an explicit one. */
const MAX_EARLY_MS = 5_000;

/** Limits the calls that all sessions of a pod admit in one turn of the event loop, because many are due together. */
export class AdmissionBudget {
  readonly #clock: Clock;
  #left = MAX_SESSION_MESSAGES_PER_TURN;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns how many of the calls may be admitted now. */
  take(calls: number): number {
    if (calls > 0 && this.#left === MAX_SESSION_MESSAGES_PER_TURN)
      this.#clock.wakeAt(this.#clock.monotonic(), () => (this.#left = MAX_SESSION_MESSAGES_PER_TURN));

    const taken = Math.min(calls, this.#left);
    this.#left -= taken;
    return taken;
  }
}

export class EarlyCalls {
  /** By request ID. */
  readonly #calls = new Map<number, { readonly message: AcquireMessage; readonly dueAt: MonotonicMs }>();

  get size(): number {
    return this.#calls.size;
  }

  get nextDueAt(): MonotonicMs | null {
    return this.size === 0 ? null : monotonicMs(Math.min(...[...this.#calls.values()].map(({ dueAt }) => dueAt)));
  }

  has(id: number): boolean {
    return this.#calls.has(id);
  }

  /** Returns false if the call is not early. The wall clock only shortens the wait of a call that arrives late. */
  add(message: AcquireMessage, now: Now, clock: Clock): boolean {
    const { id, job, token } = message;
    if (token !== undefined || job?.periodMs === undefined || job.dueAt === undefined) return false;
    const earlyMs = job.dueAt - job.calledAt;
    if (earlyMs <= 0 || earlyMs > MAX_EARLY_MS) return false;

    const waitMs = Math.min(earlyMs, job.dueAt - unixMs(clock));
    if (waitMs <= 0) return false;

    const delayed = { ...message, job: { ...job, calledAt: job.dueAt } };
    this.#calls.set(id, { message: delayed, dueAt: monotonicMs(now.monotonicMs + waitMs) });
    return true;
  }

  delete(id: number): boolean {
    return this.#calls.delete(id);
  }

  clear(): void {
    this.#calls.clear();
  }

  /** Removes and returns the calls whose due time has come, as far as the budget allows. */
  takeDue(now: Now, budget: AdmissionBudget): readonly AcquireMessage[] {
    const calls = [...this.#calls.values()].filter(({ dueAt }) => dueAt <= now.monotonicMs);
    const due = calls.slice(0, budget.take(calls.length));
    for (const { message } of due) this.#calls.delete(message.id);
    return due.map(({ message }) => message);
  }
}
