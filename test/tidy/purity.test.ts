/**
 * The core's behavior must depend only on its inputs, so that a simulation seed always reproduces the same trace.
 * .oxlintrc.json enforces this by directory. These tests fail if a core directory moves or the rules stop covering it.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { type LintErrors, lintExamples } from "./support/lint.ts";
import { mask } from "./support/mask.ts";
import { filesOf, readTree } from "./support/tree.ts";

const CORE = ["src/core", "src/features/locks/protocol", "src/features/rollouts/rules"];

const GLOBALS = "eslint(no-restricted-globals)";
const PROPERTIES = "eslint(no-restricted-properties)";
const IMPORTS = "eslint(no-restricted-imports)";

/** Impure code, and the rule that must reject it. */
const IMPURE = [
  ["export const a = Date.now();", GLOBALS],
  ["export const a = performance.now();", GLOBALS],
  ["setTimeout(() => 1, 1);", GLOBALS],
  ["queueMicrotask(() => 1);", GLOBALS],
  ["export const a = process.env;", GLOBALS],
  ["export const a = crypto.randomUUID();", GLOBALS],
  ["export const a = globalThis;", GLOBALS],
  ["export const a = Promise.resolve();", GLOBALS],
  ["console.log(1);", GLOBALS],
  ["export const a = Math.random();", PROPERTIES],
  ['export const a = "a".localeCompare("b");', PROPERTIES],
  ["export const f = (a: PromiseLike<1>): unknown => a.then(() => 1);", PROPERTIES],
  ["export type A = Promise<void>;", "typescript(no-restricted-types)"],
  ["export const a = async () => 1;", "oxc(no-async-await)"],
  ["export const a = await 1;", "node(no-top-level-await)"],
  ['import "node:fs";', IMPORTS],
  ['import "valibot";', IMPORTS],
] as const;

const PURE = '/** A Promise. */\nexport const voterPromise = { process: "Date" }.process;';

describe.each(CORE)("%s", (directory) => {
  let errors: LintErrors;
  // The examples are in a subdirectory to check that the rules apply recursively.
  const pathOf = (index: number): string => `${directory}/nested/${index}.ts`;
  const examples = IMPURE.map(([code, rule], index) => ({ path: pathOf(index), code, rule }));
  const sources = filesOf(readTree(), new RegExp(String.raw`^${directory}/.*\.ts$`, "u"));

  beforeAll(() => {
    errors = lintExamples({
      ...Object.fromEntries(examples.map(({ path, code }) => [path, code])),
      [`${directory}/impure.ts`]: "export const a = Date.now();",
      [`${directory}/pure.ts`]: PURE,
    });
  });

  it("exists", () => {
    expect(sources).not.toEqual([]);
  });

  it("uses no clock, timer, randomness, promise, output or package without failing the linter", () => {
    expect(errors.get(`${directory}/impure.ts`)).toContain(GLOBALS);
    for (const { path, code, rule } of examples) expect.soft(errors.get(path), code).toContain(rule);
  });

  it("may use the restricted names in comments, strings and properties", () => {
    expect(errors.get(`${directory}/pure.ts`)).toEqual([]);
  });

  it("does not suppress lint rules", () => {
    expect(sources.filter(([, text]) => /lint-disable/u.test(text)).map(([path]) => path)).toEqual([]);
  });

  // oxlint has no rule for this.
  it("does not use import.meta", () => {
    const offenders = sources.filter(([, text]) => /\bimport\s*\.\s*meta\b/u.test(mask(text)));
    expect(offenders.map(([path]) => path)).toEqual([]);
  });
});
