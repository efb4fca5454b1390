/**
 * Checks that every documented `helm install` and `helm upgrade` command renders, and that the example manifests match
 * the Kubernetes schemas.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { KUBERNETES_VERSIONS } from "../../scripts/schemas.ts";
import { filesOf, readTree } from "../tidy/support/tree.ts";
import { conform } from "./support/conform.ts";
import { needs, ROOT, runHelm } from "../support/chart/helm.ts";
import { singletonLease, withLocalCharts } from "../support/chart/recipes.ts";

const COMMAND =
  /\bhelm (?:install|upgrade(?: --install)?) (?<release>[\w-]+) charts\/(?<chart>tenure[\w-]*)(?<options>[^\n`]*)/gu;
/** Flags that `helm template` does not support. */
const UPGRADE_FLAGS = new Set(["--reuse-values", "--reset-then-reuse-values"]);

/** Splits options as a shell would, and substitutes a value for each `<…>` placeholder. */
function splitArguments(options: string): readonly string[] {
  const filled = options.replaceAll(/<[^>]*>/gu, "images.example.org");
  const words = [...filled.matchAll(/(?:'[^']*'|[^'\s])+/gu)].map(([word]) => word.replaceAll("'", ""));
  return words.filter((word) => !UPGRADE_FLAGS.has(word));
}

const commands = filesOf(readTree(), /\.md$|(?:^|\/)values-\w+\.yaml$/u).flatMap(([page, text]) =>
  [
    ...withLocalCharts(text)
      .replaceAll(/\\\n\s*/gu, " ")
      .matchAll(COMMAND),
  ].map(({ 0: command, groups }) => ({
    page,
    command: command.trim(),
    release: groups?.["release"] ?? "",
    chart: groups?.["chart"] ?? "",
    options: splitArguments(groups?.["options"] ?? ""),
  })),
);

describe("a documented command", () => {
  needs("helm");

  it("is extracted from the pages and presets", () => {
    expect(commands.map(({ page }) => page)).toEqual(
      expect.arrayContaining([
        "charts/tenure/README.md",
        "docs/getting-started/quick-start.md",
        "charts/tenure/values-ha.yaml",
      ]),
    );
  });

  it.each(commands)("renders: $command ($page)", ({ release, chart, options }) => {
    const { status, stderr } = runHelm(["template", release, `charts/${chart}`, "--kube-version=1.36", ...options]);
    expect({ status, stderr }).toMatchObject({ status: 0 });
  });
});

describe("the lease that is recommended for a singleton", () => {
  needs("helm");
  const advice = `lease.duration=${singletonLease()}`;
  const install = (...options: readonly string[]): string =>
    runHelm(["install", "app", "charts/tenure", "--dry-run=client", ...options]).stdout;
  const leaseOf = (output: string): unknown => /TENURE_LEASE_DURATION,?\s+value: "?(\w+)/u.exec(output)?.[1];

  it("is in every command of the singletons' pages", () => {
    const pages = /high-availability|admission-policy|examples\/kubernetes/u;
    const installations = commands.filter(({ page, chart }) => pages.test(page) && chart === "tenure");
    expect(installations.length).toBeGreaterThanOrEqual(4);
    for (const { command, options } of installations) {
      const output = install(...options);
      expect(leaseOf(output), command).toBe(singletonLease());
      expect(output, command).not.toContain(advice);
    }
  });

  // Those workloads did not choose the slower failover.
  it("is not imposed on a group with other workloads", () => {
    const singleton = "--set=workload.singleton=true,workload.image=a,workload.command={a}";
    const output = install(singleton, "--set=workloads.report.serviceAccount=report");
    expect(leaseOf(output)).toBe("2s");
  });

  it("is in the chart's notes if a group that may run a singleton lacks it", () => {
    const output = install("--set=workload.singleton=true,workload.image=a,workload.command={a},lease.duration=2s");
    expect(leaseOf(output)).toBe("2s");
    expect(output).toContain(`restarts the singleton. Set ${advice}.`);
    expect(install("--set=inject=true,serviceAccount.name=default,lease.duration=4999ms")).toContain(advice);
    expect(install()).not.toContain(advice);
  });
});

describe("the Prometheus of the poller's example", () => {
  needs("kubeconform", "schemas");

  it("matches the Kubernetes schemas", () => {
    const text = readFileSync(join(ROOT, "examples", "poller", "prometheus.yaml"), "utf8");
    for (const version of KUBERNETES_VERSIONS) {
      const { status, stdout } = conform(version, text);
      expect({ status, stdout }, version).toMatchObject({ status: 0 });
    }
  });
});
