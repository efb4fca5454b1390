/** The metrics of the election and of all features, from one sample. */
import type { JobSample } from "../../src/features/jobs/api.ts";
import { jobMetrics } from "../../src/features/jobs/metrics.ts";
import type { LockSample } from "../../src/features/locks/api.ts";
import { lockMetrics } from "../../src/features/locks/metrics.ts";
import type { ProgramSample } from "../../src/features/programs/api.ts";
import { programMetrics } from "../../src/features/programs/metrics.ts";
import type { Verdict } from "../../src/features/rollouts/api.ts";
import { rolloutMetrics } from "../../src/features/rollouts/metrics.ts";
import { createMetrics, type Metrics, type MetricsOptions } from "../../src/adapters/ops/metrics.ts";
import type { NodeSample } from "../../src/ports/observer.ts";

export interface FullSample extends NodeSample, JobSample, LockSample, ProgramSample {
  readonly verdict: Verdict | null;
}

export function createAllMetrics(
  options: Omit<MetricsOptions, "sample"> & { readonly sample: () => FullSample },
): Metrics {
  let current: FullSample;
  const last = (): FullSample => current;
  const features = [jobMetrics(last), lockMetrics(last), programMetrics(last), rolloutMetrics(() => current.verdict)];
  const sample = (): FullSample => {
    current = options.sample();
    return current;
  };
  return createMetrics({ ...options, sample, extra: [...features, ...(options.extra ?? [])] });
}
