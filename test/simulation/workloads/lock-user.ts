/**
 * A client that repeatedly acquires a named lock, works, and releases it. It waits in a session or a long poll, polls,
 * or uses a try-lock, and may time out. It works until the last deadline that it received, whatever happens to its
 * sidecar.
 *
 * During the fault phase it may also crash or hang while it holds the lock. Afterwards it is well behaved: its work is
 * short, and it disconnects when it gives up waiting.
 */
import type { LockQuery } from "../../../src/features/locks/parameters.ts";
import { assert } from "../../../src/base/assert.ts";
import type { LockResponse } from "../../../src/features/locks/api.ts";
import type { Response } from "./api-connection.ts";
import type { Environment } from "../engine/environment.ts";
import type { Machine } from "../engine/machine.ts";
import { LockProgram, LONG_POLL_MS, renewalMs, type Session } from "./lock-program.ts";
import type { Hold } from "../invariants/named-lock-checks.ts";

/** The longest work after the fault phase, and the longest keep time, in multiples of `paceMs`. */
const LIVENESS_WORK_PACES = 1;
export const KEEP_PACES = 2;

/** An attempt whose parameters are given instead of drawn. The callbacks may be called from within the sidecar. */
export interface LockCall {
  readonly lock: string;
  /** Makes `lock` a semaphore, which requires a session. */
  readonly permits?: number;
  readonly usesSession: boolean;
  /** Whether the client requests order of arrival, as a mutex does, or may be balanced, as a worker is. */
  readonly isFifo: boolean;
  /** Null: the client waits for as long as it takes. */
  readonly timeoutMs: number | null;
  /** Null: the client works until it loses the lock or is finished. */
  readonly workMs: number | null;
  readonly onGranted?: () => void;
  readonly onEnd?: () => void;
}

export interface Wait {
  readonly machine: Machine;
  readonly lock: string;
  /** The locks that would end the wait: `lock`, or the slots of a semaphore. */
  readonly slots: readonly string[];
  readonly isFifo: boolean;
  /** In true time. */
  readonly sinceMs: number;
}

interface Attempt extends Session, Wait {
  readonly style: "longPoll" | "poll" | "try";
  hold: Hold | null;
  /** It sends no more requests, but its connection stays open. */
  isHung: boolean;
}

export class LockUser extends LockProgram<Attempt> {
  readonly #call: LockCall | null;

  constructor(machine: Machine, env: Environment, name: string, call: LockCall | null = null) {
    super(machine, env, name);
    this.#call = call;
  }

  /** The same object for as long as one attempt waits; null if the client is not waiting. */
  get waiting(): Wait | null {
    return this.session?.hold === null ? this.session : null;
  }

  finish(keepMs = 0): void {
    if (this.finishMultiplexed()) return;
    const hold = this.session?.hold ?? null;
    this.end();
    if (hold !== null) this.release(hold, keepMs);
  }

  protected begin(session: Session): void {
    const { scheduler, prng, counters } = this.env;
    const { lock, style, timeoutMs, usesSession, isFifo } =
      this.#call === null ? this.#draw() : { ...this.#call, style: "longPoll" as const };
    const { machine } = this;
    const permits = this.#call?.permits;
    const attempt: Attempt = {
      ...session,
      machine,
      lock,
      slots: permits === undefined ? [lock] : Array.from({ length: permits }, (_, slot) => `${lock}/${slot}`),
      isFifo,
      style,
      sinceMs: scheduler.nowMs,
      hold: null,
      isHung: false,
    };
    this.session = attempt;
    if (timeoutMs !== null) {
      this.later(attempt, timeoutMs, () => {
        if (attempt.hold !== null) return;
        counters.waiterCancelled += 1;
        this.end();
      });
    }
    if (usesSession) return this.#acquireInSession(attempt);
    this.#acquire(attempt, { tryMs: style === "try" ? prng.logUniform(1, 10_000) : null, poll: null });
  }

  protected override end(): void {
    if (this.session !== null) this.#call?.onEnd?.();
    super.end();
  }

  #draw(): Pick<LockCall, "lock" | "timeoutMs" | "usesSession" | "isFifo"> & Pick<Attempt, "style"> {
    const { prng, isFaultPhase, swarm } = this.env;
    const style = prng.pick(["longPoll", "longPoll", "longPoll", "try", isFaultPhase ? "poll" : "longPoll"] as const);
    return {
      style,
      lock: `lock-${prng.below(swarm.namedLocks)}`,
      timeoutMs: prng.happens(0.5) ? swarm.paceMs * prng.logUniform(0.01, 3) : null,
      usesSession: style !== "poll" && prng.happens(0.5),
      isFifo: prng.happens(0.5),
    };
  }

  #acquireInSession(attempt: Attempt): void {
    const { counters } = this.env;
    this.multiplex(attempt, {
      name: attempt.lock,
      of: null,
      permits: this.#call?.permits,
      isTry: attempt.style === "try",
      isFifo: attempt.isFifo,
      onGranted: (hold) => {
        assert(
          attempt.hold === null && attempt.slots.includes(hold.lock),
          "a request must receive one of its locks, once",
        );
        if (attempt.slots.length > 1) counters.permitGranted += 1;
        attempt.hold = hold;
        this.#work(attempt);
      },
      onWanted: () => undefined,
      onLost: (hold) => this.#onLost(attempt, hold),
      onEnded: (why) => {
        if (why !== "deleted") counters[why === "denied" ? "tryLockFailed" : "lockRefused"] += 1;
        this.later(attempt, 0, () => this.end());
      },
    });
  }

  #acquire(attempt: Attempt, query: LockQuery): void {
    if (attempt.isHung) return;
    this.send(attempt, (connection) => {
      connection.acquire(attempt.lock, query, (response) => this.#onResponse(attempt, response), attempt.isFifo);
    });
  }

  #onResponse(attempt: Attempt, response: Response<LockResponse>): void {
    const { prng, checks, swarm, counters } = this.env;
    const next = (action: () => void, delayMs = 0): void => this.later(attempt, delayMs, action);
    if (attempt.isHung) return;
    if (response.kind === "refused") {
      counters.lockRefused += 1;
      return next(() => this.end());
    }
    if (response.kind === "reset") {
      const retry = (): void => this.#acquire(attempt, { tryMs: null, poll: null });
      return next(prng.happens(0.5) ? retry : () => this.end());
    }
    const { body, deadline } = response;
    const { token, index, remainingMs } = body;
    if (body.isLeader && token !== null && deadline !== null) {
      if (attempt.hold === null) this.#work(attempt);
      const { client, lock } = attempt;
      attempt.hold = checks.namedLocks.onGrant({ machine: this.machine, client, lock, token, deadline, of: null });
    } else if (attempt.hold !== null) {
      return this.#onLost(attempt, attempt.hold);
    } else if (attempt.style === "try") {
      counters.tryLockFailed += 1;
      return next(() => this.end());
    }
    const waitMs = body.isLeader ? renewalMs(remainingMs, swarm.paceMs) : LONG_POLL_MS;
    if (attempt.style !== "poll") return next(() => this.#acquire(attempt, { tryMs: null, poll: { index, waitMs } }));
    next(() => this.#acquire(attempt, { tryMs: null, poll: null }), prng.exponential(swarm.paceMs / 2));
  }

  /** The lock has expired, or is being drained. The client may exit without releasing it. */
  #onLost(attempt: Attempt, hold: Hold): void {
    const stop = this.env.prng.happens(0.7) ? () => this.finish() : () => this.end();
    this.later(attempt, 0, () => this.finishWork(attempt, hold, stop));
  }

  #work(attempt: Attempt): void {
    const { prng, isFaultPhase, swarm, counters } = this.env;
    const { paceMs } = swarm;
    counters.lockGranted += 1;
    if (attempt.style === "try") counters.tryLockGranted += 1;
    this.env.onRiskyMoment("lockGrant", this.machine);
    if (this.#call !== null) {
      const { onGranted, workMs } = this.#call;
      if (workMs !== null) this.later(attempt, workMs, () => this.finish());
      return onGranted?.();
    }
    const paces = isFaultPhase
      ? prng.exponential(prng.pick([0.02, 0.1, 1, 5]))
      : prng.logUniform(0.02, LIVENESS_WORK_PACES);
    this.later(attempt, paceMs * paces, () => {
      if (!isFaultPhase || prng.happens(0.9)) {
        return this.finish(prng.happens(0.1) ? prng.between(0, KEEP_PACES * paceMs) : 0);
      }
      attempt.isHung = prng.happens(0.3);
      counters[attempt.isHung ? "holderHung" : "holderCrashed"] += 1;
      this.later(attempt, attempt.isHung ? prng.exponential(3 * paceMs) : 0, () => this.end());
    });
  }
}
