/** The chart and `tenure inject` warn of the same misspelled pod labels, and pass on those that the sidecar follows. */
import { readFileSync } from "node:fs";
import { describe, expect, it } from "vitest";
import { findingsOf, GROUP, injected, workload } from "../support/chart/inject-manifests.ts";
import { CHART, needs, runHelm } from "../support/chart/helm.ts";

describe("the pod labels", () => {
  needs("helm");

  it.each<readonly [Readonly<Record<string, string>>, boolean]>([
    [{ "tenure/eligible": "when-promoted", "tenure/promoted": "true", "tenure/priority": "2" }, false],
    [{ "tenure/eligible": "False", "example.com/tenure": "long" }, false],
    [{ "tenure/elligible": "false" }, true],
    [{ "tenure.io/promoted": "true" }, true],
    [{ "tenure/eligible": "when_promoted" }, true],
  ])("%j cause a warning: %s", async (labels, isMisspelled) => {
    const values = JSON.stringify({ workload: { podLabels: labels } });
    const { stdout } = runHelm(["install", "app", CHART, "--dry-run=client", "-f", "-"], values);
    expect(stdout).toContain("NOTES");
    expect(stdout.includes("Warning: the pod label")).toBe(isMisspelled);

    const { report } = await injected([workload({ labels })], GROUP);
    expect(findingsOf(report).includes("unknown-label")).toBe(isMisspelled);
  });

  it("reach the sidecar on every installation route", async () => {
    const routes = [
      runHelm(["template", "app", CHART]).stdout,
      runHelm([
        "template",
        "app",
        CHART,
        "--set=inject=true,serviceAccount.name=default",
        "--show-only=templates/inject.yaml",
      ]).stdout,
      JSON.stringify(await injected([workload()], GROUP)),
      readFileSync(new URL("../../manifests/group/patch.yaml", import.meta.url), "utf8"),
    ];
    for (const text of routes) expect(text).toContain("metadata.labels['tenure/promoted']");
  });
});
