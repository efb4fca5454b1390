/** Default options for the metrics: fixed settings, stopped clocks and no certificate. */
import { holderMs, monotonicMs } from "../../src/base/types.ts";
import type { AlertMetricsOptions } from "../../src/adapters/ops/alert-metrics.ts";

export function watchOptions(change: Partial<AlertMetricsOptions> = {}): AlertMetricsOptions {
  return {
    group: "app",
    leaseDurationMs: 2_000,
    clockDrift: 0.1,
    now: () => ({ monotonicMs: monotonicMs(5_000), holderMs: holderMs(5_000) }),
    timerLagMs: () => 0,
    members: () => [],
    certificateNotAfterMs: () => null,
    ...change,
  };
}
