/** The metrics of named locks. */
import type { ExtraMetrics } from "../../adapters/ops/metrics.ts";
import { LOCK_STATES, type LockSample } from "./api.ts";

/** From an uncontended lock to an hour in the wait queue. */
const LOCK_WAIT_BUCKETS = [0.001, 0.0025, 0.005, 0.01, 0.05, 0.25, 1, 5, 30, 300, 3_600];
/** From a mutex around one query to a named election. */
const LOCK_HOLD_BUCKETS = [0.001, 0.01, 0.05, 0.25, 1, 5, 30, 300, 3_600];

export function lockMetrics(sample: () => LockSample): ExtraMetrics {
  return (factory) => {
    const held = factory.gauge("tenure_locks_held", "Number of named locks held by processes in this pod.");
    const oldestHold = factory.gauge(
      "tenure_lock_oldest_hold_seconds",
      "Age of the oldest hold of a named lock in this pod, or 0.",
    );
    const longestWait = factory.gauge(
      "tenure_lock_longest_wait_seconds",
      "Longest current wait for a named lock in this pod, or 0.",
    );
    const states = factory.gauge(
      "tenure_locks",
      "Number of named locks by state: held, kept, or wanted (waiters but no holder). Reported by the Raft leader " +
        "only.",
      ["state"],
    );

    const lapses = factory.counter(
      "tenure_lock_lapses_total",
      "Number of named locks that expired in this pod because no Raft leader renewed them.",
    );
    const waits = factory.histogram(
      "tenure_lock_wait_seconds",
      "Time that a process in this pod waited before acquiring a named lock.",
      LOCK_WAIT_BUCKETS,
    );
    const holds = factory.histogram(
      "tenure_lock_hold_seconds",
      "Time that a process in this pod held a named lock, recorded when the lock is released.",
      LOCK_HOLD_BUCKETS,
    );

    return {
      observe(event) {
        if (event.kind === "lockHeld") waits.observe(event.waitedMs / 1_000);
        else if (event.kind === "lockGivenBack") holds.observe(event.heldMs / 1_000);
        else if (event.kind === "locksLapsed") lapses.inc(event.count);
      },
      update() {
        const { locksHeld, oldestHoldMs, longestWaitMs, locks } = sample();
        held.set(locksHeld);
        oldestHold.set(oldestHoldMs / 1_000);
        longestWait.set(longestWaitMs / 1_000);
        states.reset();
        for (const state of LOCK_STATES) if (locks !== null) states.set({ state }, locks[state]);
      },
    };
  };
}
