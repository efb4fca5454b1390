/**
 * A client that repeatedly acquires a named lock, works, and releases it. It waits in a long poll, polls, or uses a
 * try-lock, and may time out. It works until the last deadline that it received, whatever happens to its sidecar.
 *
 * During the fault phase it may also crash or hang while it holds the lock. Afterwards it is well behaved: its work is
 * short, and it disconnects when it gives up waiting.
 */
import type { LockQuery } from "../../src/api/request.ts";
import type { LockResponse } from "../../src/ports/named-locks.ts";
import type { Response } from "./api-connection.ts";
import { LockProgram, LONG_POLL_MS, renewalMs, type Session } from "./lock-program.ts";
import type { Hold } from "./invariants/named-lock-checks.ts";

/** The longest work after the fault phase, and the longest keep time, in multiples of `paceMs`. */
export const CALM_WORK_PACES = 1;
export const KEEP_PACES = 2;

interface Attempt extends Session {
  readonly lock: string;
  readonly style: "longPoll" | "poll" | "try";
  readonly sinceMs: number;
  hold: Hold | null;
  /** It sends no more requests, but its connection stays open. */
  isHung: boolean;
}

export class LockUser extends LockProgram<Attempt> {
  /** The lock that it is waiting for, and since when in true time; null if it is not waiting. */
  get waiting(): { readonly lock: string; readonly sinceMs: number } | null {
    return this.session?.hold === null ? this.session : null;
  }

  finish(keepMs = 0): void {
    const hold = this.session?.hold ?? null;
    this.end();
    if (hold !== null) this.release(hold, keepMs);
  }

  protected begin(session: Session): void {
    const { agenda, chance, stormy, swarm, tally } = this.around;
    const style = chance.pick(["longPoll", "longPoll", "longPoll", "try", stormy ? "poll" : "longPoll"] as const);
    const lock = `lock-${chance.below(swarm.namedLocks)}`;
    const attempt: Attempt = { ...session, lock, style, sinceMs: agenda.nowMs, hold: null, isHung: false };
    this.session = attempt;
    if (chance.happens(0.5)) {
      this.later(attempt, swarm.paceMs * chance.magnitude(0.01, 3), () => {
        if (attempt.hold !== null) return;
        tally.waiterCancelled += 1;
        this.end();
      });
    }
    this.#acquire(attempt, { tryMs: style === "try" ? chance.magnitude(1, 10_000) : null, poll: null });
  }

  #acquire(attempt: Attempt, query: LockQuery): void {
    if (attempt.isHung) return;
    this.send(attempt, (connection) => {
      connection.acquire(attempt.lock, query, (response) => this.#onResponse(attempt, response));
    });
  }

  #onResponse(attempt: Attempt, response: Response<LockResponse>): void {
    const { chance, checks, swarm, tally } = this.around;
    const next = (action: () => void, delayMs = 0): void => this.later(attempt, delayMs, action);
    if (attempt.isHung) return;
    if (response.kind === "refused") {
      tally.lockRefused += 1;
      return next(() => this.end());
    }
    if (response.kind === "reset") {
      const retry = (): void => this.#acquire(attempt, { tryMs: null, poll: null });
      return next(chance.happens(0.5) ? retry : () => this.end());
    }
    const { answer, deadline } = response;
    const { token, index, remainingMs } = answer;
    if (answer.isLeader && token !== null && deadline !== null) {
      if (attempt.hold === null) this.#work(attempt);
      const { client, lock } = attempt;
      attempt.hold = checks.namedLocks.granted({ machine: this.machine, client, lock, token, deadline, of: null });
    } else if (attempt.hold !== null) {
      // The lock is lost, or the pod is draining.
      return next(chance.happens(0.7) ? () => this.finish() : () => this.end());
    } else if (attempt.style === "try") {
      tally.tryLockFailed += 1;
      return next(() => this.end());
    }
    const waitMs = answer.isLeader ? renewalMs(remainingMs, swarm.paceMs) : LONG_POLL_MS;
    if (attempt.style !== "poll") return next(() => this.#acquire(attempt, { tryMs: null, poll: { index, waitMs } }));
    next(() => this.#acquire(attempt, { tryMs: null, poll: null }), chance.exponential(swarm.paceMs / 2));
  }

  #work(attempt: Attempt): void {
    const { chance, stormy, swarm, tally } = this.around;
    const { paceMs } = swarm;
    tally.lockGranted += 1;
    if (attempt.style === "try") tally.tryLockGranted += 1;
    this.around.risky("lockGrant", this.machine);
    const paces = stormy ? chance.exponential(chance.pick([0.02, 0.1, 1, 5])) : chance.magnitude(0.02, CALM_WORK_PACES);
    this.later(attempt, paceMs * paces, () => {
      if (!stormy || chance.happens(0.9)) {
        return this.finish(chance.happens(0.1) ? chance.between(0, KEEP_PACES * paceMs) : 0);
      }
      attempt.isHung = chance.happens(0.3);
      tally[attempt.isHung ? "holderHung" : "holderCrashed"] += 1;
      this.later(attempt, attempt.isHung ? chance.exponential(3 * paceMs) : 0, () => this.end());
    });
  }
}
