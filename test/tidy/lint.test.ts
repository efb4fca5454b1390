/** Tests that the lint configuration rejects what it should. test/static.test.ts lints the repository. */
import { beforeAll, describe, expect, it } from "vitest";
import { type LintErrors, lintExamples } from "./support/lint.ts";

const LONG_FUNCTION = `export function long(): void {\n${"  void 0;\n".repeat(70)}}\n`;

/** An example that violates each rule. */
const VIOLATIONS: Readonly<Record<string, string>> = {
  "typescript(no-floating-promises)": "async function f(): Promise<void> {}\nexport const g = (): void => { f(); };",
  "typescript(no-misused-promises)":
    "declare const g: () => Promise<void>;\nexport const f = (a: number[]): void => { a.forEach(async () => g()); };",
  "typescript(await-thenable)": "export const f = async (): Promise<void> => { await 1; };",
  "typescript(no-explicit-any)": "export const f = (a: any): void => { String(a); };",
  "typescript(no-non-null-assertion)": "export const f = (a: string | null): string => a!;",
  "typescript(no-unsafe-member-access)": 'export const f = (): boolean => JSON.parse("1").a === 1;',
  "typescript(no-unsafe-type-assertion)": "export const f = (a: string): 1 => (a as unknown) as 1;",
  "typescript(switch-exhaustiveness-check)":
    'export function f(a: "b" | "c"): number {\n  switch (a) { case "b": return 1; }\n  return 2;\n}',
  "typescript(consistent-type-imports)": 'import { Stats } from "node:fs";\nexport type A = Stats;',
  "import(no-default-export)": "export default 1;",
  "eslint(eqeqeq)": "export const f = (a: number): boolean => a == 1;",
  "eslint(no-var)": "export var a = 1;",
  "eslint(prefer-const)": "let a = 1;\nexport const b = a;",
  "eslint(no-console)": "export const f = (): void => { console.log(1); };",
  "eslint(max-lines-per-function)": LONG_FUNCTION,
  "eslint(max-lines)": "void 0;\n".repeat(501),
  "eslint(no-warning-comments)": "export const a = 1; // one more TODO",
  "typescript(ban-ts-comment)": "// @ts\u002Dexpect-error\nexport const a: string = 1;",
  "typescript(no-namespace)": "export namespace A { export const b = 1; }",
  "typescript(no-require-imports)": 'export const a: unknown = require("pino");',
  "import(no-dynamic-require)": "export const f = (name: string): Promise<unknown> => import(name);",
  "unicorn(prefer-node-protocol)": 'import "fs";',
};

const FORBIDDEN_IMPORTS = [
  ["src/base/node.ts", 'import "node:fs";'],
  ["src/ports/type.ts", 'import type { Logger } from "pino";\nexport type A = Logger;'],
  ["src/node/express.ts", 'import "express";'],
  ["src/main.ts", 'import "pino/file";'],
  ["src/config/lazy.ts", 'export const a = import("@kubernetes/client-node");'],
  ["src/adapters/api/unknown.ts", 'import "lodash";'],
  ["src/adapters/ops/express.ts", 'export * from "express";'],
  ["src/adapters/kubernetes/pino.ts", 'import "pino";'],
  ["src/features/jobs/croner.ts", 'import "croner";'],
] as const;

const ALLOWED = [
  ["src/cli/print.ts", "export const f = (): void => { console.log(1); };"],
  [
    "src/adapters/api/packages.ts",
    'import "express";\nimport "valibot";\nimport "node:fs/promises";\nimport "../cli/print.ts";',
  ],
  ["src/node/documented.ts", `${"// A comment.\n".repeat(501)}export const a = 1;`],
] as const;

const TYPE_CYCLE = {
  "src/node/a.ts": 'import type { B } from "./b.ts";\nexport type A = B[];',
  "src/node/b.ts": 'import type { A } from "./a.ts";\nexport type B = A[];',
};

describe("lint configuration", () => {
  let errors: LintErrors;
  const fileOf = (rule: string): string => `src/node/${rule.replaceAll(/\W/gu, "-")}.ts`;

  beforeAll(() => {
    const violations = Object.entries(VIOLATIONS).map(([rule, text]) => [fileOf(rule), text] as const);
    errors = lintExamples({ ...Object.fromEntries([...violations, ...FORBIDDEN_IMPORTS, ...ALLOWED]), ...TYPE_CYCLE });
  });

  it.each(Object.keys(VIOLATIONS))("enforces %s", (rule) => {
    expect(errors.get(fileOf(rule))).toContain(rule);
  });

  it.each(FORBIDDEN_IMPORTS)("rejects the import in %s", (path) => {
    expect(errors.get(path)).toContain("eslint(no-restricted-imports)");
  });

  it("rejects a cycle of type imports", () => {
    expect(errors.get("src/node/a.ts")).toContain("import(no-cycle)");
  });

  it.each(ALLOWED)("accepts %s", (path) => {
    expect(errors.get(path)).toEqual([]);
  });
});
