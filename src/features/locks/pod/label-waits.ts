/**
 * Logs the requests that wait because of a pod label. A busy pod may have many, so the lines are limited.
 */
import type { MonotonicMs } from "../../../base/types.ts";
import type { NodeEvent } from "../../../ports/observer.ts";
import { type Interest, purposeOf } from "../protocol/interest.ts";

const INTERVAL_MS = 60_000;
const MAX_NAMES_PER_INTERVAL = 20;

export class LabelWaits {
  readonly #observe: (event: NodeEvent) => void;
  readonly #logged = new Set<string>();
  #intervalEndMs = -Infinity;

  constructor(observe: (event: NodeEvent) => void) {
    this.#observe = observe;
  }

  report(interest: Interest, label: string, at: MonotonicMs): void {
    if (at >= this.#intervalEndMs) {
      this.#logged.clear();
      this.#intervalEndMs = at + INTERVAL_MS;
    }

    const name = "set" in interest ? interest.set.slice(0, -1) : interest.name;
    if (this.#logged.has(name) || this.#logged.size >= MAX_NAMES_PER_INTERVAL) return;
    this.#logged.add(name);
    this.#observe({ kind: "lockAwaitsLabel", name, purpose: purposeOf(interest), label });
  }
}
