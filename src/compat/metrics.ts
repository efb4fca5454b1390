/** Metrics of earlier versions, so that alerts and dashboards that were made for them go on. */
import type { MoreMetrics } from "../ops/metrics.ts";
import { METRICS } from "./deprecations.ts";

/** @param replicas as TENURE_REPLICAS says, or null */
export function legacyMetrics(replicas: number | null): MoreMetrics {
  return (make) => {
    const size = make.gauge("tenure_replicas", METRICS.tenure_replicas);
    make.gauge("tenure_rescue_needed", METRICS.tenure_rescue_needed).set(0);
    return ({ members }) => size.set(replicas ?? members.voter + members.learner);
  };
}
