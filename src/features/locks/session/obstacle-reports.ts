/**
 * Chooses the waiters of a session whose obstacles a renewal reports.
 *
 * Examining thousands of waiters in each renewal would take more than the sidecar's CPU request, so they take turns. A
 * job is examined each time, because its patience ends with a renewal.
 */
import type { Now } from "../../../base/types.ts";
import { SLICE_SIZE, SlicedPass } from "../../../node/timers/sliced-pass.ts";
import type { SessionHost } from "./context.ts";
import type { Target } from "./target.ts";

/** A renewal reports no obstacles if another has done so within this time. */
export const MIN_OBSTACLE_INTERVAL_MS = 40;
/** Keeps the reporting of obstacles to about a tenth of the sidecar's time, however many jobs are waiting. */
const OBSTACLE_INTERVAL_PER_WAITER_MS = 0.1;

export class ObstacleReports {
  /** Includes every target that has a waiting request, in the order of their turns. */
  readonly #waiting = new Set<Target>();
  /** Includes those of them that have a waiting job. */
  readonly #jobs = new Set<Target>();
  /** The targets that the current pass has yet to examine. */
  readonly #due = new Set<Target>();
  readonly #pass: SlicedPass<Target>;
  #nextAtMs = -Infinity;

  constructor({ clock, locks }: SessionHost) {
    this.#pass = new SlicedPass(clock, (targets) => {
      const now = clock.now();
      locks.requests.batchEach(targets, (target) => this.#examine(target, now));
    });
  }

  add(target: Target, isJob: boolean): void {
    this.#waiting.add(target);
    if (isJob) this.#jobs.add(target);
  }

  delete(target: Target): void {
    this.#waiting.delete(target);
    this.#jobs.delete(target);
    this.#due.delete(target);
  }

  onRenewal({ monotonicMs }: Now): void {
    if (monotonicMs < this.#nextAtMs || this.#pass.isRunning) return;
    for (const target of this.#waiting) {
      if (this.#due.size === SLICE_SIZE) break;
      this.#due.add(target);
    }
    for (const target of this.#jobs) this.#due.add(target);

    this.#nextAtMs = monotonicMs + Math.max(MIN_OBSTACLE_INTERVAL_MS, this.#due.size * OBSTACLE_INTERVAL_PER_WAITER_MS);
    this.#pass.start(this.#due);
  }

  #examine(target: Target, now: Now): void {
    if (!this.#due.delete(target)) return;
    if (!target.hasWaitingJob) this.#jobs.delete(target);
    this.#waiting.delete(target);
    if (!target.isWaiting) return;

    this.#waiting.add(target);
    // A paused target must not request its lock again.
    if (target.isActive) target.reportObstacles(now);
  }
}
