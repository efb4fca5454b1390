/** Checks that every mutant still applies and compiles, and that its recorded killer exists. */
import { describe, expect, it } from "vitest";
import { RULES } from "../simulation/invariants/violation.ts";
import { failsWith, HarnessError, listTests, ROOT, testsOf } from "./evaluate.ts";
import { KILLED_BY } from "./checks.ts";
import { compileErrors } from "./compile.ts";
import { describeKiller, readKillers } from "./killers.ts";
import { allMutants, faultOf, type Mutant, parse } from "./mutant.ts";

const REMEDY = "run `npm run verify -- mutants --only NAME` to record a killer";

/** A mutant that puts a line of code at the top level of a module that every simulation loads. */
function inserting(code: string): Mutant {
  const find = "export function assert(";
  return { name: code, breaks: "", patches: [{ file: "src/base/assert.ts", find, replace: `${code}\n${find}` }] };
}

describe("the mutants", () => {
  const mutants = allMutants();

  it("are numerous and have unique names", () => {
    expect(mutants.length).toBeGreaterThanOrEqual(50);
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length);
  });

  const rules = ["L", "G", "N"].flatMap((letter) =>
    Array.from({ length: letter === "N" ? 9 : 8 }, (_, at) => `${letter}${at + 1}`),
  );

  it.each(rules)("break rule %s in several ways", (rule) => {
    expect(mutants.filter(({ breaks }) => breaks.startsWith(rule)).length).toBeGreaterThanOrEqual(2);
  });

  it.each(mutants.map((mutant) => ({ mutant, name: mutant.name })))("apply to the source: $name", ({ mutant }) => {
    expect(mutant.patches.map((patch) => faultOf(ROOT, patch)).filter((fault) => fault !== null)).toEqual([]);
  });

  it("are valid programs", () => {
    const invalid = [
      "renamedFunction();",
      "Math.renamedMethod();",
      'import { renamed } from "./types.ts"; renamed();',
      'import { moved } from "./no-such-file.ts"; moved();',
    ].map(inserting);
    const errors = compileErrors(ROOT, [...mutants, ...invalid, inserting('const unused: number = "";')]);
    const unexpected = [...errors].filter(([mutant]) => !invalid.includes(mutant));
    expect(unexpected.map(([{ name }, messages]) => `${name}: ${messages.join("; ")}`)).toEqual([]);
    expect(invalid.filter((mutant) => !errors.has(mutant))).toEqual([]);
  });

  it("can be checked one at a time", () => {
    expect(compileErrors(ROOT, [inserting("")]).size).toBe(0);
  });

  it("are invalid with a syntax error", () => {
    expect(compileErrors(ROOT, [inserting("if (")]).size).toBe(1);
  });

  it("are not counted as killed if they do not start", async () => {
    const { patches } = inserting('throw new Error("at load time");');
    await expect(failsWith(patches, { seed: 1 })).rejects.toThrow(HarnessError);
    const test = { file: "test/unit/core/lease", test: "any" };
    await expect(failsWith(patches, test)).rejects.toThrow(HarnessError);
  });

  it("have directed tests for every file that they patch", () => {
    for (const patch of mutants.flatMap(({ patches }) => patches)) expect(testsOf(patch)).not.toEqual([]);
  });

  it("cannot be evaluated in a source directory without directed tests", () => {
    expect(() => testsOf({ file: "src/moved/core.ts" })).toThrow(HarnessError);
  });

  it.each(RULES)("include one that this check detects alone: %s", (rule) => {
    expect(mutants.map(({ name }) => name)).toContain(KILLED_BY[rule]);
  });

  it("are rejected if their list is malformed", () => {
    expect(() => parse("== a\nfile: x\n")).toThrow('must have a "breaks:" line');
    expect(() => parse("== a\nbreaks: L1\n")).toThrow("must have a patch");
    expect(() => parse("== a\nbreaks: L1\nfile: x\n* y\n")).toThrow("unrecognized line");
  });

  it("do not apply unless their old text occurs exactly once", () => {
    const patch = { file: "package.json", find: "no such text", replace: "" };
    expect(faultOf(ROOT, patch)).toContain("0 times");
    expect(faultOf(ROOT, { ...patch, find: '"', replace: "" })).toContain("times");
  });
});

describe("the recorded killers", () => {
  const killers = readKillers();

  it("cover every mutant", () => {
    const names = allMutants().map(({ name }) => name);
    expect([...killers.keys()].toSorted(), REMEDY).toEqual(names.toSorted());
  });

  it("name tests that exist", async () => {
    const existing = new Set((await listTests()).map(describeKiller));
    const stale = [...killers].filter(([, killer]) => "test" in killer && !existing.has(describeKiller(killer)));
    const names = stale.map(([name]) => name);
    expect(names, `${REMEDY} for ${JSON.stringify(names)}`).toEqual([]);
  });
});
