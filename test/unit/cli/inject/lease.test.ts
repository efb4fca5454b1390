/** Tests `--lease-duration` and `short-lease`. test/chart/inject-values.test.ts compares the option with the chart. */
import { describe, expect, it } from "vitest";
import { at } from "../../../support/chart/helm.ts";
import { singletonLease } from "../../../support/chart/recipes.ts";
import { runInject } from "../../../support/inject.ts";
import { findingsOf, injected, SINGLETON, workload } from "../../../support/chart/inject-manifests.ts";

describe("the lease of a singleton", () => {
  it("is the recommended one by default", async () => {
    const { pod, report } = await injected([workload()], SINGLETON);
    expect(at(pod, "spec", "initContainers", 1, "env")).toContainEqual({
      name: "TENURE_LEASE_DURATION",
      value: singletonLease(),
    });
    expect(findingsOf(report)).toEqual([]);
  });

  it.each([
    ["4999ms", ["short-lease"]],
    [singletonLease(), []],
  ])("can be set to %s", async (value, findings) => {
    const { pod, report } = await injected([workload()], [...SINGLETON, `--lease-duration=${value}`]);
    expect(at(pod, "spec", "initContainers", 1, "env")).toContainEqual({ name: "TENURE_LEASE_DURATION", value });
    expect(findingsOf(report)).toEqual(findings);
  });

  it.each(["5", "", "299ms", "61m", "5s,inject=false"])('cannot be "%s"', async (value) => {
    const { status, stderr } = await runInject([workload()], [...SINGLETON, `--lease-duration=${value}`]);
    expect([status, stderr]).toEqual([2, expect.stringContaining("expected 300ms to 1h with a unit")]);
  });

  it("is not recommended for another workload", async () => {
    expect((await injected([workload()], ["--group=lock"])).report).not.toContain("short-lease");
  });
});
