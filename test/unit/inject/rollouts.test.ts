/** Tests how `tenure inject` turns on verified rollouts, and what it reports about them. */
import { describe, expect, it } from "vitest";
import { at, environmentOf } from "../../chart/support/helm.ts";
import { runInject } from "../../support/inject.ts";
import { findingsOf, GROUP, injected, type Shape, SINGLETON, workload } from "./support.ts";

const LABEL = "tenure/verify-rollouts";
const ON = { [LABEL]: "true" };

describe("verified rollouts", () => {
  it.each<readonly [string, Shape, string[], string | undefined]>([
    ["on for a singleton", {}, SINGLETON, "true"],
    ["off with the flag", {}, [...SINGLETON, "--no-verify-rollouts"], undefined],
    ["off with the pod's label", { labels: { [LABEL]: "false" } }, SINGLETON, "false"],
    ["off for another workload", {}, GROUP, undefined],
    ["on for another workload with the label", { labels: ON }, GROUP, "true"],
  ])("are %s", async (_, shape, args, value) => {
    const { output, report } = await injected([workload(shape)], args);
    expect(environmentOf(output.get("Deployment"), "pod-0")["TENURE_VERIFY_ROLLOUTS"]).toBe(value);
    const policy = at(output.get("PodDisruptionBudget"), "spec", "unhealthyPodEvictionPolicy");
    expect(policy).toBe(value === "true" ? "AlwaysAllow" : undefined);
    expect(report.includes("--no-verify-rollouts turns this off")).toBe(value === "true" && args === SINGLETON);
  });

  const RECREATE = { spec: { strategy: { type: "Recreate" } } };
  const unavailable = (maxUnavailable: unknown): Shape => ({
    spec: { strategy: { rollingUpdate: { maxUnavailable } } },
  });

  it.each<readonly [Shape, string[], string[]]>([
    [RECREATE, SINGLETON, ["no-fallback"]],
    [RECREATE, [...SINGLETON, "--no-verify-rollouts"], []],
    [unavailable("100%"), SINGLETON, ["no-fallback"]],
    [unavailable(1), [...SINGLETON, "--replicas=1"], ["no-fallback"]],
    [unavailable(1), SINGLETON, []],
    [{}, [...SINGLETON, "--run-option=--lock=a"], ["no-trial"]],
    [{}, [...SINGLETON, "--run-option=--lock=a", "--no-verify-rollouts"], []],
    [{}, [...SINGLETON, "--replicas=1"], []],
    [{ kind: "StatefulSet" }, [...SINGLETON, "--replicas=1"], ["no-fallback"]],
    [{ kind: "StatefulSet" }, SINGLETON, []],
    [{ kind: "StatefulSet", labels: ON, spec: { replicas: 3 } }, GROUP, ["ordered-ready"]],
    [{ kind: "StatefulSet", labels: { ...ON, "tenure/inject": "a" } }, ["--check"], ["no-fallback", "ordered-ready"]],
  ])("warn about %j with %j: %j", async (shape, args, findings) => {
    const { status, stderr } = await runInject([workload(shape)], args);
    expect([status, findingsOf(stderr)], stderr).toEqual([0, findings]);
  });
});
