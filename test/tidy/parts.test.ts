/** Tests that CI runs every test file exactly once, whether it runs as a whole or in parts. */
import { execFileSync, spawnSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { parse } from "yaml";
import { PARTS, stagesOf, timeLines } from "../../scripts/test/main.ts";
import { ROOT } from "./support/tree.ts";

interface ListedFile {
  readonly file: string;
  readonly projectName: string;
}

describe("the test files", () => {
  let listed: readonly ListedFile[] = [];

  beforeAll(() => {
    const list = [join(ROOT, "node_modules", "vitest", "vitest.mjs"), "list", "--filesOnly", "--json"];
    listed = JSON.parse(execFileSync(process.execPath, list, { cwd: ROOT, encoding: "utf8" })) as ListedFile[];
  });

  function filesOf(option: string): readonly string[] {
    const selections = stagesOf([option])
      .flat(2)
      .flatMap(({ args }) => args);
    return selections
      .flatMap((selection) => listed.filter(({ projectName }) => selection === `--project=${projectName}`))
      .map(({ file }) => relative(ROOT, file));
  }

  it.for([
    ["the parts", PARTS.map((part) => `--part=${part}`)],
    ["the full run", ["--all"]],
  ] as const)("each run exactly once in %s", ([, options]) => {
    const tests = globSync("test/**/*.test.ts", { cwd: ROOT, exclude: ["**/node_modules"] });
    const contracts = globSync("test/contract/**/*.contract.ts", { cwd: ROOT }).filter(
      (file) => !tests.includes(file.replace(".contract.ts", ".test.ts")),
    );
    expect(options.flatMap(filesOf).toSorted()).toEqual([...tests, ...contracts].toSorted());
  });
});

it("the test workflow runs every part", () => {
  const workflow: unknown = parse(readFileSync(join(ROOT, ".github", "workflows", "test.yml"), "utf8"));
  expect(workflow).toHaveProperty("jobs.part.strategy.matrix.part", PARTS);
});

it.for([["unit"], ["fast process"], ["fast", "process"]])(".ci/run lists the parts for bad arguments %#", (args) => {
  // Without any programs on PATH, a script that accepts the arguments cannot start a second CI run.
  const env = { PATH: "/nonexistent" };
  const { status, stderr } = spawnSync("/bin/bash", [join(ROOT, ".ci", "run"), ...args], { env, encoding: "utf8" });
  expect(stderr).toBe(`unknown part: ${args.join(" ")}; expected no argument, or one of: ${PARTS.join(" ")}\n`);
  expect(status).toBe(2);
});

it("a run reports the elapsed time and the ten slowest files of each part", () => {
  const overlapping = Array.from({ length: 12 }, (_, index) => ({
    project: "cluster",
    file: `${index}.test.ts`,
    startMs: 5_000,
    endMs: 5_000 + index * 1_000,
  }));
  const later = { project: "nodes", file: "later.test.ts", startMs: 16_000, endMs: 17_000 };
  expect(timeLines([...overlapping, later]).map((line) => line.trim())).toEqual([
    "cluster took 11 s; its slowest files:",
    ...[11, 10, 9, 8, 7, 6, 5, 4, 3, 2].map((index) => `${index} s  ${index}.test.ts`),
    "nodes took 1 s; its slowest files:",
    "1 s  later.test.ts",
  ]);
});
