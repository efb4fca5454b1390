/**
 * The recent changes of leader that this pod has observed, from which takeovers back off. They are recorded by pod name
 * and outlive the group, because every failover of a pair starts a new one.
 */
import { MAX_HISTORY } from "../../base/limits.ts";

/** The largest factor by which the delay of a priority takeover grows while leadership keeps moving. */
const MAX_BACKOFF = 32;
/** How long a change of leader counts, in delays. Long enough for the changes that sustain the largest backoff. */
const WINDOW_DELAYS = 16 * MAX_BACKOFF;

export class Backoff {
  #holder: string | null = null;
  /** Newest first. `lostBy` is the previous holder, unless it handed over. */
  #changes: readonly { readonly atMs: number; readonly lostBy: string | null }[] = [];

  onTenure(holder: string, isHandover: boolean, nowMs: number): void {
    const previous = this.#holder;
    this.#holder = holder;
    if (previous === null || previous === holder) return;
    this.#changes = [{ atMs: nowMs, lostBy: isHandover ? null : previous }, ...this.#changes].slice(0, MAX_HISTORY);
  }

  /**
   * Doubles the delay with every two recent changes of leader, such as a takeover and the crash that follows it.
   *
   * @param isNew The challenger joined during this leadership. It gets the regular delay unless it has just failed.
   */
  delayMs(delayMs: number, challenger: string, isNew: boolean, nowMs: number): number {
    const recent = this.#changes.filter(({ atMs }) => nowMs - atMs < WINDOW_DELAYS * delayMs);
    if (isNew && recent.every(({ lostBy }) => lostBy !== challenger)) return delayMs;
    return delayMs * Math.min(2 ** Math.floor(recent.length / 2), MAX_BACKOFF);
  }
}
