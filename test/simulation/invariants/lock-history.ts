/**
 * Checks afterwards what the applications saw, as the history of one lock: the spans in which they might have acted do
 * not overlap, and tokens rise with them.
 *
 * It uses the answers alone, and shares no state with lease-checks.ts.
 */
import type { FencingToken } from "../../../src/base/types.ts";
import type { Application } from "../application.ts";
import type { Scene } from "./checks.ts";
import type { Machine } from "../machine.ts";
import { check } from "../violation.ts";

interface Span {
  readonly token: FencingToken;
  readonly machine: Machine;
  readonly application: Application;
  readonly fromMs: number;
  /** The last moment at which it was seen to act, in true time. */
  untilMs: number;
}

export class LockHistory {
  readonly #scene: Scene;
  readonly #spans: Span[] = [];
  /** The spans that may still grow. */
  #open: Span[] = [];

  constructor(scene: Scene) {
    this.#scene = scene;
  }

  /** Before the application acts on it. */
  told(machine: Machine, application: Application, token: FencingToken): void {
    const { nowMs } = this.#scene.agenda;
    this.observe();
    const known = this.#open.find((span) => span.application === application && span.token === token);
    if (known !== undefined) {
      known.untilMs = nowMs;
      return;
    }
    const span = { token, machine, application, fromMs: nowMs, untilMs: nowMs };
    this.#spans.push(span);
    this.#open.push(span);
  }

  /** Looks who acts now. A span whose application acts no longer is closed. */
  observe(): void {
    const { nowMs } = this.#scene.agenda;
    let closes = false;
    for (const span of this.#open) {
      const { application } = span;
      const acts = application.token === span.token && application.actsAt(span.machine.holderNow());
      if (acts) span.untilMs = nowMs;
      else closes = true;
    }
    if (closes) {
      this.#open = this.#open.filter(({ token, application }) => application.token === token);
      if (this.#open.length > 8) this.#open = this.#open.slice(-8);
    }
  }

  /** At the end: one order of all tenures that agrees with time and with tokens. */
  verify(): void {
    const inOrder = this.#spans.toSorted((a, b) => a.fromMs - b.fromMs || a.token - b.token);
    let last: Span | null = null;
    for (const span of inOrder) {
      const before = last;
      last = span;
      if (before === null) continue;
      // A process without a name that is started again has the token of the one before it.
      const isSame = before.token === span.token && before.machine === span.machine;
      const follows = before.token < span.token || (isSame && span.application.name === null);
      check(
        follows && before.untilMs <= span.fromMs,
        "linearizable",
        () =>
          `${span.token} of n${span.machine.position} from ${span.fromMs} on, ` +
          `${before.token} of n${before.machine.position} until ${before.untilMs}`,
      );
    }
  }
}
