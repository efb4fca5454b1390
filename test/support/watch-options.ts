/** Default options for the metrics: fixed settings, stopped clocks and no certificate. */
import { holderMs, monotonicMs } from "../../src/base/types.ts";
import type { WatchOptions } from "../../src/ops/watch-metrics.ts";

export function watchOptions(change: Partial<WatchOptions> = {}): WatchOptions {
  return {
    leaseDurationMs: 2_000,
    clockDrift: 0.1,
    now: () => ({ monotonicMs: monotonicMs(5_000), holderMs: holderMs(5_000) }),
    lateMs: () => 0,
    members: () => [],
    certificateNotAfterMs: () => null,
    ...change,
  };
}
