/**
 * Tells a member that trails a busy log from one that is stuck. The former may never have the newest entry, so its
 * progress is measured in rounds of replication (dissertation, 4.2.1). Irrelevant to safety.
 */
import type { Now } from "../base/types.ts";
import type { CoreState, Progress } from "./state.ts";

/** Called after each reply that accepts an append. */
export function trackLag({ log }: CoreState, progress: Progress, now: Now): void {
  const { match, lag } = progress;
  if (match === log.lastIndex) progress.lag = null;
  else if (lag === null || match >= lag.index)
    progress.lag = { index: log.lastIndex, at: now.monotonicMs, reachedAsOf: lag?.at ?? null };
}

/** Whether the member is behind only because the log keeps growing, and by less than a lease duration. */
export function isKeepingUp({ timing }: CoreState, { lag }: Progress, now: Now): boolean {
  return now.monotonicMs - (lag?.reachedAsOf ?? -Infinity) < timing.leaseDurationMs;
}
