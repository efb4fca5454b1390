/** Sets the lease without Helm, and reports one that differs from `--lease-duration` or is too short. */
import { durationMsOf } from "../../base/duration.ts";
import { type Group, handoverSeconds } from "./group.ts";
import type { Options } from "./options.ts";
import type { Report } from "./report.ts";

/** The default for a singleton, as in the chart. A lost lease restarts the program. */
const SINGLETON_LEASE = "5s";

const msOf = (text: unknown): number => durationMsOf(String(text)) ?? Number.NaN;

function variableOf({ sidecar }: Group): { value?: unknown } {
  return sidecar.env?.findLast(({ name }) => name === "TENURE_LEASE_DURATION") ?? {};
}

/** The lease that replaces the chart's default, unless `--lease-duration` or `--values` sets one. */
export function defaultLeaseOf({ isSingleton }: Options): string | undefined {
  return isSingleton ? SINGLETON_LEASE : undefined;
}

/** Changes the fields that the chart derives from `lease.duration`. test/chart/inject-values.test.ts compares them. */
export function setLease(group: Group, duration: string): void {
  const { template, sidecar } = group;
  template.spec.terminationGracePeriodSeconds = group.applicationSeconds + handoverSeconds(duration);
  const failureThreshold = Math.max(3, Math.ceil(msOf(duration) / 10_000) + 1);
  Object.assign(sidecar.livenessProbe ?? {}, { failureThreshold });
  variableOf(group).value = duration;
}

export function checkLease(group: Group, { leaseDuration, isSingleton }: Options, report: Report): void {
  const { value } = variableOf(group);
  if (leaseDuration !== undefined && msOf(value) !== msOf(leaseDuration))
    report.found("unused-values", "--lease-duration", "TENURE_LEASE_DURATION in sidecar.env takes precedence.");
  if (!isSingleton || !(msOf(value) < msOf(SINGLETON_LEASE))) return;
  const problem = `With a lease of ${String(value)}, a short stall of a busy node restarts the program.`;
  report.found("short-lease", `group ${group.name}`, `${problem} Pass --lease-duration=${SINGLETON_LEASE}.`);
}
