/** Detects dead code: source files that no entry point imports, and unused limits and error codes. */
import { describe, expect, it } from "vitest";
import { reachableFrom } from "./support/imports.ts";
import { mask } from "./support/mask.ts";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

const SOURCE = /^src\/.*(?<!\.d)\.ts$/u;
const PROGRAMS = ["src/main.ts", "src/make-certificates.ts", "src/cli/page/status.ts"];
const LIMITS = "src/base/limits.ts";
const ERRORS = "src/base/errors.ts";

export function unreachableFiles(tree: Tree): readonly Finding[] {
  const reached = new Set(PROGRAMS.flatMap((program) => [...reachableFrom(tree, program)]));
  return filesOf(tree, SOURCE)
    .filter(([path]) => !reached.has(path))
    .map(([path]) => `${path}:1: not reachable from any entry point`);
}

/** Reports the names that `declaration` matches in `path` and that no other source file uses. */
function unused(
  tree: Tree,
  path: string,
  declaration: RegExp,
  isUsedIn: (text: string, name: string) => boolean,
): readonly Finding[] {
  const text = tree.get(path) ?? "";
  const others = filesOf(tree, SOURCE).filter(([other]) => other !== path);
  return [...text.matchAll(declaration)]
    .map(({ index, groups }) => ({ index, name: groups?.["name"] ?? "" }))
    .filter(({ name }) => !others.some(([, other]) => isUsedIn(other, name)))
    .map(({ index, name }) => `${at(path, text, index)}: unused: ${name}`);
}

export function unusedLimits(tree: Tree): readonly Finding[] {
  // An import alone does not count as a use.
  const code = new Map<string, string>();
  for (const [path, text] of filesOf(tree, SOURCE)) code.set(path, mask(text).replaceAll(/^import\b[^;]*;/gmu, ""));
  return unused(code, LIMITS, /^export const (?<name>\w+)/gmu, (text, name) =>
    new RegExp(String.raw`\b${name}\b`, "u").test(text),
  );
}

export function unusedErrors(tree: Tree): readonly Finding[] {
  return unused(tree, ERRORS, /^ {2}(?<name>[a-z][a-z0-9_]+): \{ status/gmu, (text, name) =>
    new RegExp(`["']${name}["']`, "u").test(text),
  );
}

describe("dead code check", () => {
  const tree = readTree();

  it("finds every source file reachable from an entry point", () => {
    expect(unreachableFiles(tree)).toEqual([]);
  });

  it("finds every limit in use", () => {
    expect(unusedLimits(tree)).toEqual([]);
  });

  it("finds every error code in use", () => {
    expect(unusedErrors(tree)).toEqual([]);
  });

  it("reports a file that only tests and dead files import", () => {
    const example = treeOf({
      "src/main.ts": 'import "./a/b.ts";',
      "src/a/b.ts": 'import type { C } from "../c.ts";',
      "src/c.ts": "",
      "src/d.ts": 'import "./c.ts";',
      "test/d.test.ts": 'import "../src/d.ts";',
    });
    expect(unreachableFiles(example)).toEqual(["src/d.ts:1: not reachable from any entry point"]);
  });

  it("reports a limit that is only imported or mentioned", () => {
    const example = treeOf({
      [LIMITS]: "export const MAX_A = 1;\nexport const MAX_B = 2;\nexport const MAX_C = 3;\n",
      "src/a.ts": 'import {\n  MAX_A, MAX_B, MAX_C,\n} from "./base/limits.ts";\nf({ to: MAX_A, from: 1 }); // MAX_B\n',
      "test/c.test.ts": "f(MAX_C);",
    });
    expect(unusedLimits(example)).toEqual([`${LIMITS}:2: unused: MAX_B`, `${LIMITS}:3: unused: MAX_C`]);
  });

  it("reports an error code that is never thrown", () => {
    const example = treeOf({
      [ERRORS]: 'const ERRORS = {\n  a_b: { status: 0, meaning: "" },\n  c_d: { status: 0, meaning: "c_d" },\n};\n',
      "src/a.ts": 'throw new TenureError("a_b", "c_d is not it");',
    });
    expect(unusedErrors(example)).toEqual([`${ERRORS}:3: unused: c_d`]);
  });

  it("recognizes the declarations in the real limit and error tables", () => {
    expect(unusedErrors(treeOf({ [ERRORS]: tree.get(ERRORS) ?? "" })).length).toBeGreaterThan(30);
    expect(unusedLimits(treeOf({ [LIMITS]: tree.get(LIMITS) ?? "" })).length).toBeGreaterThan(30);
  });
});
