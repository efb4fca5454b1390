/** A chart with the separate templates renders as with the last release, and can move to `tenure.addSidecar`. */
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { needs, render, Rendering } from "../support/chart/helm.ts";
import { RELEASED_VERSION } from "../support/last-release.ts";
import { createChart, createSeparateChart, edit, useLastRelease, wrap } from "./support/created-chart.ts";

const KINDS = new Set(["Deployment", "Service", "ServiceAccount", "Role", "RoleBinding"]);

function withoutVersion({ text }: Rendering): readonly object[] {
  const { objects } = new Rendering(
    text.replaceAll(/(?<=tenure[-:]|kubernetes\.io\/version: )0\.\d+\.\d[\w.-]*/gu, "X"),
  );
  return objects.filter(({ kind }) => KINDS.has(kind));
}

describe.each(["helm3", "helm"] as const)("under %s, a chart with the separate templates", (tool) => {
  needs("helm", tool);
  const directory = mkdtempSync(join(tmpdir(), "tenure-separate-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  let created: string | undefined;
  const separate = (): string => (created ??= createSeparateChart(join(directory, "separate")));
  let rendered: Rendering | undefined;
  const current = (): Rendering => (rendered ??= render({ tool, chart: separate() }));

  function copyOfSeparate(name: string): string {
    const chart = join(directory, name);
    cpSync(separate(), chart, { recursive: true });
    return chart;
  }

  it("renders its pods and their permissions as with the chart of the last release", () => {
    const chart = copyOfSeparate("released");
    useLastRelease(chart);

    const released = render({ tool, chart });
    expect(released.text).toContain(`registry.example.com/tenure:${RELEASED_VERSION}`);
    expect(withoutVersion(current())).toEqual(withoutVersion(released));
  });

  it("renders the same objects if its file is wrapped as it is", () => {
    const chart = copyOfSeparate("wrapped");
    edit(join(chart, "templates", "deployment.yaml"), wrap);
    expect(render({ tool, chart }).objects).toEqual(current().objects);
  });

  it("keeps its pods if it moves to the installation page with its serviceAccountName line", () => {
    const chart = createChart(join(directory, "present"));
    edit(join(chart, "templates", "deployment.yaml"), (text) =>
      text.replace("shop.serviceAccountName", "tenure.serviceAccountName"),
    );
    expect(render({ tool, chart }).get("Deployment")).toEqual(current().get("Deployment"));
  });
});
