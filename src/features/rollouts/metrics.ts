/** The metric of this pod's revision. */
import type { ExtraMetrics } from "../../adapters/ops/metrics.ts";
import { type Verdict, VERDICTS } from "./api.ts";

/** @param sample returns null unless the pod verifies its rollouts */
export function rolloutMetrics(sample: () => Verdict | null): ExtraMetrics {
  return (factory) => {
    const verdicts = factory.gauge(
      "tenure_revision_state",
      "1 for the verdict on this pod's revision, 0 for the other verdicts: untried, proven or failed. Three " +
        "interrupted trials count as failed. Absent without TENURE_VERIFY_ROLLOUTS.",
      ["state"],
    );
    return {
      update() {
        const verdict = sample();
        for (const state of VERDICTS) if (verdict !== null) verdicts.set({ state }, Number(state === verdict));
      },
    };
  };
}
