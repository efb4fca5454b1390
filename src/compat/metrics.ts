/** Legacy metrics, kept so that existing alerts and dashboards continue to work. */
import type { ExtraMetrics } from "../adapters/ops/metrics.ts";
import { METRICS } from "./deprecations.ts";

/** @param replicas the value of TENURE_REPLICAS, or null if it is unset */
export function legacyMetrics(replicas: number | null): ExtraMetrics {
  return (factory) => {
    const size = factory.gauge("tenure_replicas", METRICS.tenure_replicas);
    factory.gauge("tenure_rescue_needed", METRICS.tenure_rescue_needed).set(0);
    return { update: ({ members }) => size.set(replicas ?? members.voter + members.learner) };
  };
}
