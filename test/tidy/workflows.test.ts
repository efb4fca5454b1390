/** Validates the GitHub workflows statically with actionlint. */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { pathOf } from "../../scripts/tools.ts";
import { needs, ROOT } from "../support/chart/helm.ts";
import { PROFILES } from "../simulation/configuration/profiles.ts";
import { CONDITIONS } from "../simulation/sweep/conditions.ts";

const WORKFLOWS = ".github/workflows";

/** ShellCheck is disabled so that the result does not depend on whether it is installed. */
const lint = (args: readonly string[], input = ""): string =>
  spawnSync(pathOf("actionlint"), ["-shellcheck=", "-oneline", ...args], { cwd: ROOT, input, encoding: "utf8" }).stdout;

describe("workflows", () => {
  needs("actionlint");

  // actionlint knows the inputs of an action only by its major version, which the comment after each commit gives.
  it.each(readdirSync(join(ROOT, WORKFLOWS)))("are valid: %s", (name) => {
    const path = `${WORKFLOWS}/${name}`;
    const tagged = readFileSync(join(ROOT, path), "utf8").replaceAll(/@[\da-f]{40} # (v\d+).*/gu, "@$1");
    expect(lint([path]) + lint([`-stdin-filename=${path}`, "-"], tagged)).toBe("");
  });

  it("are rejected if they pass an unknown input to an action", () => {
    const step = "{ uses: actions/checkout@v5, with: { depth: 1 } }";
    const workflow = `on: push\njobs: { a: { runs-on: ubuntu-24.04, steps: [${step}] } }\n`;
    expect(lint(["-"], workflow)).toContain('input "depth" is not defined');
  });
});

it.each(["crane", "helm"] as const)("the release workflow uploads with the %s of the rehearsal", (tool) => {
  const [, version] = /-(v[\d.]+)\/\w+$/u.exec(pathOf(tool)) ?? [];
  expect(readFileSync(join(ROOT, WORKFLOWS, "release.yml"), "utf8")).toContain(`/cmd/${tool}@${version}\n`);
});

it("every change runs the gate, and a release waits for the full run", () => {
  const read = (name: string): unknown => parse(readFileSync(join(ROOT, WORKFLOWS, name), "utf8"));
  const uses = `./${WORKFLOWS}/run.yml`;
  expect(read("test.yml")).toHaveProperty("jobs.gate", { uses });
  expect(read("full.yml")).toHaveProperty("jobs.full", { uses, with: { arguments: "full" } });
  expect(read("release.yml")).toHaveProperty("jobs.test.uses", `./${WORKFLOWS}/full.yml`);
  expect(read("release.yml")).toHaveProperty("jobs.publish.needs", ["test", "build"]);
});

it("the nightly workflow runs every simulation profile", () => {
  const workflow: unknown = parse(readFileSync(join(ROOT, ".github", "workflows", "search.yml"), "utf8"));
  expect(workflow).toHaveProperty("jobs.simulation.strategy.matrix.profile", [
    ...Object.keys(PROFILES),
    "upgrade",
    "compare",
  ]);
});

it("the nightly workflow runs the sweep under all conditions", () => {
  const workflow: unknown = parse(readFileSync(join(ROOT, WORKFLOWS, "search.yml"), "utf8"));
  expect(workflow).toHaveProperty("jobs.sweep.strategy.matrix", CONDITIONS);
});
