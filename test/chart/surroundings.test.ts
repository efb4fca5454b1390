/** Tests what Flux and cert-manager need from the manifests of each installation route. */
import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";
import { pathOf } from "../../scripts/tools.ts";
import { at, type KubeObject, needs, render, Rendering, ROOT } from "../support/chart/helm.ts";
import { recipe } from "../support/chart/recipes.ts";
import { runInject } from "../support/inject.ts";
import { account, documents, KEPT, workload, writeChart } from "./support/wrapped-chart.ts";

const MONITORING = { monitoring: { dashboard: { enabled: true }, prometheusRule: { enabled: true } } };
const CERT_MANAGER = { tls: { mode: "cert-manager" } };

const directory = mkdtempSync(join(tmpdir(), "tenure-surroundings-"));
afterAll(() => rmSync(directory, { recursive: true }));

async function inject(values?: object): Promise<Rendering> {
  const file = join(directory, "values.json");
  writeFileSync(file, JSON.stringify(values ?? {}));
  const args = ["--group=wiki-lock", "--namespace=default", ...(values ? [`--values=${file}`] : [])];
  const input = documents(account(KEPT), workload("wiki"));
  const { status, stdout, stderr } = await runInject(input, args, { HELM_BIN: pathOf("helm"), HOME: directory });
  if (status !== 0) throw new Error(stderr);
  return new Rendering(stdout);
}

function buildExample(): Rendering {
  const options = { encoding: "utf8" } as const;
  return new Rendering(execFileSync(pathOf("kustomize"), ["build", join(ROOT, "manifests", "example")], options));
}

describe("Flux", () => {
  needs("helm", "kustomize");
  const flux = ({ metadata }: KubeObject, key: string): string | undefined =>
    metadata.annotations?.[`kustomize.toolkit.fluxcd.io/${key}`];

  async function generate(): Promise<readonly KubeObject[]> {
    const tenure = { workloads: { migration: { hook: true } } };
    const renderings = [
      render({ values: MONITORING }),
      render({ chart: writeChart(directory, {}), values: { tenure } }),
      await inject(),
      await inject(MONITORING),
      buildExample(),
    ];
    return renderings.flatMap(({ objects }) => objects);
  }

  it("may replace every certificate Job, whose pod template is immutable", async () => {
    const jobs = (await generate()).filter(({ kind }) => kind === "Job");
    expect(jobs.map((each) => flux(each, "force"))).toEqual(Array.from({ length: 5 }, () => "enabled"));
  });

  it("substitutes no variables in a generated object or an example that seems to have one", async () => {
    const examples = globSync(join(ROOT, "examples", "{kubernetes,poller}", "*.yaml"));
    const objects = examples.flatMap((path) => new Rendering(readFileSync(path, "utf8")).objects);
    const affected = [...objects, ...(await generate())].filter((each) => JSON.stringify(each).includes("${"));
    expect(affected.map(({ metadata }) => metadata.name)).toEqual(expect.arrayContaining(["wiki-lock-dashboard"]));
    expect(
      affected.filter((each) => flux(each, "substitute") !== "disabled").map(({ metadata }) => metadata.name),
    ).toEqual([]);
  });
});

describe("under cert-manager, the removal command", () => {
  needs("helm", "kustomize");

  it.each([
    ["charts/tenure/README.md", "clean", (): Rendering => render({ values: CERT_MANAGER })],
    ["manifests/README.md", "clean", buildExample],
    ["docs/install/sidecar-injection.md", "secrets", (): Promise<Rendering> => inject(CERT_MANAGER)],
    [
      "docs/install/running-service.md",
      "clean",
      (): Rendering => render({ chart: writeChart(directory, {}), values: { tenure: CERT_MANAGER } }),
    ],
  ])("of %s deletes the keys of the CA and of the peers", async (page, name, deploy) => {
    const certificates = (await deploy()).all("Certificate");
    const secrets = certificates.map((each) => `secret/${String(at(each, "spec", "secretName"))}`);
    const group = certificates[0]?.metadata.name.replace(/-peers.*/u, "") ?? "";
    expect(secrets).toHaveLength(2);
    expect(recipe(name, page).replaceAll("$group", group).split(/\s+/u)).toEqual(expect.arrayContaining(secrets));
  });
});
