/** Checks that the chart accepts the same spellings as the sidecar, including the types that `--set` produces. */
import { describe, expect, it } from "vitest";
import { parseDuration } from "../../src/base/duration.ts";
import { VARIABLES } from "../../src/config/variables.ts";
import { at, environmentOf, needs, podSpecOf, render, renderError } from "../support/chart/helm.ts";

describe("a duration in the chart", () => {
  needs("helm");

  it.each(["1m30s", " 90s ", "1m 30 s", "1.5m", ".5h", "0h1m0.5s500ms", "1h0m0s"])("%j is parsed", (duration) => {
    const set = render({ values: { lease: { duration }, stopping: { applicationSeconds: 0 } } }).get("StatefulSet");
    const leaseMs = VARIABLES.leaseDurationMs.type.parse(environmentOf(set, "app-0")["TENURE_LEASE_DURATION"] ?? "");
    expect(at(podSpecOf(set), "terminationGracePeriodSeconds")).toBe((2 * leaseMs) / 1_000 + 5);
  });

  it.each(["1m30", "1 5s", "1,5s", "-2s", "2M", "1d", "s"])("%j is rejected by both parsers", (duration) => {
    expect(renderError({ values: { lease: { duration } } })).toContain("expected a duration");
    expect(() => parseDuration(duration)).toThrow(/not a duration|missing unit/u);
  });
});

describe("--set", () => {
  needs("helm");

  it.each([
    ["lease.clockDrift=0.2", { TENURE_CLOCK_DRIFT: "0.2" }],
    ["lease.applicationTimeout=0", { TENURE_APPLICATION_TIMEOUT: "0" }],
    ["lease.groupDuration=30m", { TENURE_GROUP_LEASE_DURATION: "30m" }],
    ["lease.fastRecovery=false", { TENURE_FAST_RECOVERY: "false" }],
    ["sidecar.native=False,stopping.drainTimeout=0", { TENURE_DRAIN_TIMEOUT: "0" }],
  ])("passes %s to the sidecar", (values, expected) => {
    expect(environmentOf(render({ args: ["--set", values] }).get("StatefulSet"), "app-0")).toMatchObject(expected);
  });

  it("accepts a fractional alert threshold", () => {
    const values = "monitoring.prometheusRule.enabled=true,monitoring.prometheusRule.thresholds.syncLeaseRatio=0.625";
    expect(render({ args: ["--set", values] }).text).toContain("> 0.625");
  });

  it.each([
    ["lease.clockDrift=0.5", "expected a number above 0 and below 0.5"],
    ["lease.clockDrift=0.0", "expected a number above 0 and below 0.5"],
    ["lease.clockDrift=20%", "expected a number above 0 and below 0.5"],
    ["lease.applicationTimeout=30", "with a unit"],
    ["monitoring.prometheusRule.thresholds.syncLeaseRatio=1.5", "syncLeaseRatio"],
    ["monitoring.prometheusRule.thresholds.suspendedSeconds=0.0", "suspendedSeconds"],
  ])("rejects %s", (values, message) => {
    expect(renderError({ args: ["--set", values] })).toContain(message);
  });
});
