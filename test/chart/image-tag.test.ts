/** Users build and number their own images, so on every route the tag must change nothing but the image. */
import { spawnSync } from "node:child_process";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { pathOf } from "../../scripts/tools.ts";
import { needs, render, ROOT } from "../support/chart/helm.ts";
import { DEFAULT_ACCOUNT, service, workload } from "../support/chart/inject-manifests.ts";
import { runInject } from "../support/inject.ts";
import { createChart, edit } from "./support/created-chart.ts";
import { parentChart } from "./support/parent-chart.ts";

const REPOSITORY = "registry.example.com/tenure";
const PROGRAM = { ports: [{ containerPort: 8080 }], livenessProbe: { tcpSocket: { port: 8080 } } };
const GROUP = { witness: { enabled: true } };
const SINGLETON = {
  ...GROUP,
  verifyRollouts: true,
  workload: { ...PROGRAM, singleton: true, image: "wiki", command: ["wiki"], stopSignal: "SIGQUIT", relay: true },
};

describe("a tag that looks like a version of tenure", () => {
  needs("helm", "kustomize");
  const directory = mkdtempSync(join(tmpdir(), "tenure-image-tag-"));
  afterAll(() => rmSync(directory, { recursive: true }));
  const shop = parentChart("examples/shared-locks");

  const imageOf = (tag: string): object => ({ repository: REPOSITORY, tag });
  const standalone = (tag: string, values: object): string =>
    render({ values: { ...values, image: imageOf(tag) } }).text;
  const dependency = (tag: string, chart: string): string =>
    render({ chart, values: { tenure: { ...GROUP, image: imageOf(tag) } } }).text;

  function kustomize(tag: string): string {
    const example = join(directory, tag, "manifests", "example");
    cpSync(join(ROOT, "manifests"), join(example, ".."), { recursive: true });
    edit(join(example, "kustomization.yaml"), (text) =>
      text.replace(/newTag: .*/u, `newTag: ${tag}\n    newName: ${REPOSITORY}`),
    );
    return spawnSync(pathOf("kustomize"), ["build", example], { encoding: "utf8" }).stdout;
  }

  async function inject(tag: string, ...args: readonly string[]): Promise<string> {
    const input = [workload({ container: PROGRAM }), service({ targetPort: 8080 })];
    const all = ["--group=lock", `--image=${REPOSITORY}:${tag}`, DEFAULT_ACCOUNT, ...args];
    const { status, stdout, stderr } = await runInject(input, all, { HELM_BIN: pathOf("helm"), HOME: directory });
    expect(status, stderr).toBe(0);
    return stdout + stderr;
  }

  function injectWithValues(tag: string): Promise<string> {
    const path = join(directory, "values.json");
    writeFileSync(path, JSON.stringify(GROUP));
    return inject(tag, `--values=${path}`);
  }

  it.each<readonly [string, (tag: string) => string | Promise<string>]>([
    ["the standalone chart", (tag) => standalone(tag, { ...GROUP, maxMembers: 16 })],
    ["the chart's singleton", (tag) => standalone(tag, SINGLETON)],
    [
      "a group for the admission policy",
      (tag) => standalone(tag, { ...GROUP, inject: true, serviceAccount: { name: "web" }, verifyRollouts: true }),
    ],
    ["a dependency", (tag) => dependency(tag, createChart(join(directory, tag)))],
    ["the separate templates, with Jobs", (tag) => dependency(tag, shop())],
    ["the Kustomize components", kustomize],
    ["tenure inject --singleton", (tag) => inject(tag, "--singleton", "--stop-signal=SIGQUIT")],
    ["tenure inject --values", injectWithValues],
  ])("changes only the image in %s", async (_, outputOf) => {
    const withoutTag = async (tag: string): Promise<string> => {
      const output = await outputOf(tag);
      expect(output).toContain(`${REPOSITORY}:${tag}`);
      // The name of a certificate Job has a hash of its pod, and therefore of the image.
      return output.replaceAll(`${REPOSITORY}:${tag}`, "IMAGE").replaceAll(/(?<=-certs-)[\da-f]{8}\b/gu, "HASH");
    };
    expect(await withoutTag("0.1.7")).toBe(await withoutTag("stable"));
  });
});
