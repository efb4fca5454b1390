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
import { needs, ROOT, runHelm } from "./support/helm.ts";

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

/** Substitutes the charts of this checkout for the published ones. */
function withLocalCharts(page: string): string {
  return page.replaceAll(/oci:\/\/\S+\/(charts\/[\w-]+) --version [\w.-]+/gu, "$1");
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

describe("the Prometheus of the quick start", () => {
  needs("kubeconform", "schemas");

  it("matches the Kubernetes schemas", () => {
    const text = readFileSync(join(ROOT, "examples", "poller", "prometheus.yaml"), "utf8");
    for (const version of KUBERNETES_VERSIONS) {
      const { status, stdout } = conform(version, text);
      expect({ status, stdout }, version).toMatchObject({ status: 0 });
    }
  });
});
