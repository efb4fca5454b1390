/**
 * Rations the time that TLS handshakes take from the event loop, on which the lease is renewed too: anyone who reaches
 * the peer port can make this node check signatures.
 *
 * One step at a time; all of them together take PEER_HANDSHAKE_SHARE of the time. Addresses that have wasted the least
 * go first, so that strangers do not keep peers out.
 */
import {
  MAX_RATIONED_ADDRESSES,
  PEER_HANDSHAKE_BURST_MS,
  PEER_HANDSHAKE_SHARE,
  PEER_HANDSHAKE_STEP_MS,
} from "../base/limits.ts";
import { clockMs } from "../net/clock-ms.ts";

export interface Step {
  /** Whose time it is. */
  readonly address: string;
  /** May check signatures. */
  readonly work: () => void;
}

export class HandshakeRateLimiter {
  /** Those that wait for their turn, oldest first. */
  readonly #steps = new Set<Step>();
  /** The time that handshakes took by address, in ms, until a peer is found there; the latest last. */
  readonly #wastedMs = new Map<string, number>();
  /** When the time that was taken so far has been made up for. */
  #evenAtMs = 0;
  /** Runs between two steps. */
  #rest: NodeJS.Timeout | null = null;

  /** Runs the step when it is its turn: now, if nobody else is in the way. */
  run(step: Step): void {
    this.#steps.add(step);
    if (this.#rest === null) this.#runNext();
  }

  cancel(step: Step): void {
    this.#steps.delete(step);
  }

  /** The handshakes with this address were no waste. */
  foundPeer(address: string): void {
    this.#evenAtMs -= this.#wastedBy(address) / PEER_HANDSHAKE_SHARE;
    this.#wastedMs.delete(address);
    if (this.#rest !== null) this.#takeRest();
  }

  #runNext(): void {
    const [first, ...others] = this.#steps;
    if (first === undefined) return;
    const next = others.reduce(
      (best, step) => (this.#wastedBy(step.address) < this.#wastedBy(best.address) ? step : best),
      first,
    );
    this.#steps.delete(next);
    this.#takeRest();
    const startMs = clockMs();
    next.work();
    // By the clock and not by the CPU: a process that gets little of it can spare less. A pause is one long step.
    this.#charge(next.address, Math.min(clockMs() - startMs, PEER_HANDSHAKE_STEP_MS));
    this.#takeRest();
  }

  #takeRest(): void {
    if (this.#rest !== null) clearTimeout(this.#rest);
    const debtMs = this.#evenAtMs - clockMs() - PEER_HANDSHAKE_BURST_MS / PEER_HANDSHAKE_SHARE;
    this.#rest = setTimeout(
      () => {
        this.#rest = null;
        this.#runNext();
      },
      Math.max(0, debtMs),
    );
  }

  #charge(address: string, tookMs: number): void {
    const wastedMs = this.#wastedBy(address) + tookMs;
    this.#wastedMs.delete(address);
    this.#wastedMs.set(address, wastedMs);
    const [oldest] = this.#wastedMs.keys();
    if (this.#wastedMs.size > MAX_RATIONED_ADDRESSES && oldest !== undefined) this.#wastedMs.delete(oldest);
    this.#evenAtMs = Math.max(this.#evenAtMs, clockMs()) + tookMs / PEER_HANDSHAKE_SHARE;
  }

  #wastedBy(address: string): number {
    return this.#wastedMs.get(address) ?? 0;
  }
}
