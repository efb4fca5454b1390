/** The node's side of the features in src/features/index.ts, in the same order. */
import { type JobLimits, NodeJobs } from "../../../src/features/jobs/service.ts";
import type { PodLockLimits } from "../../../src/features/locks/pod/limits.ts";
import { NodeLocks } from "../../../src/features/locks/service.ts";
import { NodeOperator } from "../../../src/features/operator/service.ts";
import { NodePrograms } from "../../../src/features/programs/service.ts";
import type { RolloutSettings } from "../../../src/features/rollouts/api.ts";
import { NodeRollouts } from "../../../src/features/rollouts/service.ts";
import type { TenureNode } from "../../../src/node/node.ts";
import type { CapacityLimits, NodeOptions } from "../../../src/node/options.ts";

export type AllLimits = CapacityLimits & JobLimits & PodLockLimits;

export interface SidecarOptions extends NodeOptions, RolloutSettings {
  readonly limits?: Partial<AllLimits>;
}

export interface Features {
  readonly jobs: NodeJobs;
  readonly locks: NodeLocks;
  readonly programs: NodePrograms;
  readonly rollouts: NodeRollouts;
  readonly operator: NodeOperator | null;
}

const attached = new WeakMap<TenureNode, Features>();

export function attachFeatures(node: TenureNode, options: SidecarOptions, hasOperator: boolean): Features {
  const { limits = {} } = options;
  const jobs = new NodeJobs(node, limits);
  const locks = new NodeLocks(node, jobs.operations, limits);
  const programs = new NodePrograms(node);
  const rollouts = new NodeRollouts(node, programs.runs, options);
  const operator = hasOperator ? new NodeOperator(node, locks.local, jobs) : null;
  node.features.push(jobs, locks.hooks, programs, rollouts, ...(operator === null ? [] : [operator]));
  const features = { jobs, locks, programs, rollouts, operator };
  attached.set(node, features);
  return features;
}

export function featuresOf(node: TenureNode): Features {
  const features = attached.get(node);
  if (features === undefined) throw new Error("this pod runs only the election; use a FeatureWorld");
  return features;
}

/** Adds the operator commands to a pod that has the other features. */
export function operatorOf(node: TenureNode): NodeOperator {
  const features = featuresOf(node);
  if (features.operator !== null) return features.operator;
  const operator = new NodeOperator(node, features.locks.local, features.jobs);
  node.features.push(operator);
  attached.set(node, { ...features, operator });
  return operator;
}
