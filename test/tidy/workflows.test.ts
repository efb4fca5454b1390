/** Validates the GitHub workflows statically: their syntax with actionlint, and the programs that their jobs need. */
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { parse } from "yaml";
import { pathOf, SERVERS, versionOf } from "../../scripts/tools.ts";
import { needs, ROOT } from "../support/chart/helm.ts";
import { PROFILES } from "../simulation/configuration/profiles.ts";
import { CONDITIONS } from "../simulation/sweep/conditions.ts";

const WORKFLOWS = ".github/workflows";
const NAMES = readdirSync(join(ROOT, WORKFLOWS)).filter((name) => /\.ya?ml$/u.test(name));

/** ShellCheck is disabled so that the result does not depend on whether it is installed. */
const lint = (args: readonly string[], input = ""): string =>
  spawnSync(pathOf("actionlint"), ["-shellcheck=", "-oneline", ...args], { cwd: ROOT, input, encoding: "utf8" }).stdout;

describe("workflows", () => {
  needs("actionlint");

  // actionlint knows the inputs of an action only by its major version, which the comment after each commit gives.
  it.each(NAMES)("are valid: %s", (name) => {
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

interface Step {
  readonly uses?: string;
  readonly run?: string;
}

interface Job {
  readonly "runs-on"?: string;
  readonly steps?: readonly Step[];
}

const textOf = (path: string): string => readFileSync(join(ROOT, path), "utf8");
const matchesOf = (text: string, pattern: RegExp): string[] => [...text.matchAll(pattern)].map(([, name = ""]) => name);
const jobsOf = (name: string): Readonly<Record<string, Job>> =>
  (parse(textOf(`${WORKFLOWS}/${name}`)) as { readonly jobs: Record<string, Job> }).jobs;
const { scripts: NPM_SCRIPTS } = JSON.parse(textOf("package.json")) as { readonly scripts: Record<string, string> };

/** What the jobs use of https://github.com/actions/runner-images. Its Node, Go and Helm are not the pinned ones. */
const ON_EVERY_RUNNER = "cd echo exit export read test find git grep mkdir java javac mvn python".split(" ");
const ON_RUNNER: Readonly<Record<string, readonly string[]>> = {
  "ubuntu-24.04": "apt-get chown curl docker gh ln python3 sed sha256sum tail tar tee".split(" "),
  "windows-2025": ["kubectl"],
};
const FROM_ACTION: Readonly<Record<string, readonly string[]>> = {
  "actions/setup-go": ["go"],
  "actions/setup-node": ["node", "npm", "npx"],
  "helm/kind-action": ["kind", "kubectl"],
  "mamba-org/setup-micromamba": ["micromamba"],
  "sigstore/cosign-installer": ["cosign"],
};

function installedBy({ uses = "", run = "" }: Step): readonly string[] {
  const commands = [/go install \S+\/(\w+)@/gu, /npm install --global \.\/(\w+)/gu, /ln -s \S+\/bin\/(\w+)/gu];
  return [...(FROM_ACTION[uses.replace(/@.*/u, "")] ?? []), ...commands.flatMap((each) => matchesOf(run, each))];
}

/** Returns the first word of each command, except for paths. */
function programsIn(script: string): readonly string[] {
  return script
    .replaceAll(/\\\n|'[^']*'|"[^"]*"|#.*/gu, "_")
    .split(/[\n;|(]|&&/u)
    .flatMap((command) => matchesOf(command, /^(?:\s|sudo |env |do |\w+=\S* )*([a-z][\w-]*)(?:\s|$)/gu))
    .filter((word) => !["sudo", "env", "for", "do", "done"].includes(word));
}

/** Returns the programs that a script starts, directly or through the project's own scripts. */
function neededBy(script: string): readonly string[] {
  const tools = matchesOf(script, /npm run tools((?: [\w-]+)*)/gu).flatMap((names) => names.split(" "));
  const scripts = [
    ...matchesOf(script, /npm (?:run )?([\w:-]+)/gu).flatMap((name) => NPM_SCRIPTS[name] ?? []),
    ...matchesOf(script.includes(".ci/run") ? textOf(".ci/run") : "", /tools=\((.*)\)/gu).map(
      (names) => `npm run tools -- ${names}`,
    ),
  ];
  // Only the step `check` uploads nothing.
  const uploads = /publish\.sh (?!check)/u.test(script) ? textOf(".github/scripts/publish.sh") : "";

  return [
    ...programsIn(script),
    ...scripts.flatMap((each) => neededBy(each)),
    // Go can build every tool but the servers.
    ...tools.map((name) => (name in SERVERS || name === "--all" ? "micromamba" : "go")),
    ...matchesOf(uploads, /\b(cosign|crane|helm|npm|twine) /gu),
  ];
}

function missingPrograms({ "runs-on": runner = "", steps = [] }: Job): readonly string[] {
  const missing = steps.flatMap(({ run = "" }, index) => {
    const installed = steps.slice(0, index + 1).flatMap((step) => installedBy(step));
    const available = new Set([...ON_EVERY_RUNNER, ...(ON_RUNNER[runner] ?? []), ...installed]);
    return neededBy(run).filter((program) => !available.has(program));
  });
  return [...new Set(missing)];
}

describe("each job installs the programs that its commands need", () => {
  it.each(NAMES)("%s", (name) => {
    for (const [id, job] of Object.entries(jobsOf(name))) expect(missingPrograms(job), id).toEqual([]);
  });

  it.each([
    ["A=b oras push | tee log", ["oras"]],
    ["npm run tools", ["go"]],
    ["npm run test:cluster", ["go", "micromamba"]],
    ["sudo .ci/run full", ["go", "micromamba"]],
    [".github/scripts/publish.sh image", ["cosign", "crane", "helm", "twine"]],
  ])("reports what %j lacks", (run, missing) => {
    const steps = [{ uses: "actions/setup-node@v5" }, { run }, { uses: "actions/setup-go@v6" }];
    expect(missingPrograms({ "runs-on": "ubuntu-24.04", steps }).toSorted()).toEqual(missing);
  });
});

// CodeQL's extractor ignores a command such as `go -C DIRECTORY build`.
it("CodeQL's build passes `build` as the first argument of Go", () => {
  const steps = jobsOf("security.yml")["codeql"]?.steps ?? [];
  const script = steps.map(({ run = "" }) => run).join("\n");
  expect(matchesOf(script, /\bgo (\S+)/gu)).toEqual(["build"]);
});

it.each(["crane", "helm"] as const)("the release workflow uploads with the %s of the rehearsal", (tool) => {
  const version = versionOf(tool, true);
  expect(textOf(`${WORKFLOWS}/release.yml`)).toContain(`/cmd/${tool}@${version}\n`);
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
