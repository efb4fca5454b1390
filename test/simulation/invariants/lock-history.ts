/**
 * Checks the history of the default lock after the run: the intervals in which applications may have acted do not
 * overlap, and their tokens rise.
 *
 * This check uses only the API responses and shares no state with lease-checks.ts.
 */
import type { FencingToken } from "../../../src/base/types.ts";
import type { Application } from "../workloads/application.ts";
import type { CheckContext } from "./checks.ts";
import type { Machine } from "../engine/machine.ts";
import { check } from "./violation.ts";

interface Interval {
  readonly token: FencingToken;
  readonly machine: Machine;
  readonly application: Application;
  readonly fromMs: number;
  /** The last true time at which the application was observed to act. */
  untilMs: number;
}

export class LockHistory {
  readonly #context: CheckContext;
  readonly #intervals: Interval[] = [];
  /** The intervals that may still be extended. */
  #open: Interval[] = [];

  constructor(context: CheckContext) {
    this.#context = context;
  }

  /** Records a grant before the application acts on it. */
  onGrant(machine: Machine, application: Application, token: FencingToken): void {
    const { nowMs } = this.#context.scheduler;
    this.observe();
    const known = this.#open.find((interval) => interval.application === application && interval.token === token);
    if (known !== undefined) {
      known.untilMs = nowMs;
      return;
    }
    const interval = { token, machine, application, fromMs: nowMs, untilMs: nowMs };
    this.#intervals.push(interval);
    this.#open.push(interval);
  }

  /** Extends the intervals of the applications that are acting now, and closes those of superseded tokens. */
  observe(): void {
    const { nowMs } = this.#context.scheduler;
    let closes = false;
    for (const interval of this.#open) {
      const { application } = interval;
      const acts = application.token === interval.token && application.actsAt(interval.machine.holderNow());
      if (acts) interval.untilMs = nowMs;
      else closes = true;
    }
    if (closes) {
      this.#open = this.#open.filter(({ token, application }) => application.token === token);
      if (this.#open.length > 8) this.#open = this.#open.slice(-8);
    }
  }

  /** Verifies that ordering the tenures by time also orders them by token. */
  verify(): void {
    const sorted = this.#intervals.toSorted((a, b) => a.fromMs - b.fromMs || a.token - b.token);
    let last: Interval | null = null;
    for (const interval of sorted) {
      const before = last;
      last = interval;
      if (before === null) continue;
      // A restarted anonymous process inherits the token of its predecessor.
      const isSame = before.token === interval.token && before.machine === interval.machine;
      const follows = before.token < interval.token || (isSame && interval.application.name === null);
      check(
        follows && before.untilMs <= interval.fromMs,
        "linearizable",
        () =>
          `${interval.token} of n${interval.machine.position} from ${interval.fromMs} on, ` +
          `${before.token} of n${before.machine.position} until ${before.untilMs}`,
      );
    }
  }
}
