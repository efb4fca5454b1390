/**
 * A declaration or an assignment in `src` names one thing. With `const [a, b] = [x, y]`, the reader has to match names
 * to values by position. Values that belong together, such as the result of a call, may still be destructured.
 */
import { type ESTree, Visitor } from "rolldown/utils";
import { describe, expect, it } from "vitest";
import { parse } from "./support/parse.ts";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

function isTupleLiteral(value: ESTree.Expression | null): boolean {
  if (value?.type === "TSAsExpression" || value?.type === "TSSatisfiesExpression")
    return isTupleLiteral(value.expression);
  return value?.type === "ArrayExpression" && value.elements.every((element) => element?.type !== "SpreadElement");
}

function findPackedTuples(tree: Tree): readonly Finding[] {
  return filesOf(tree, /^src\/.*(?<!\.d)\.ts$/u).flatMap(([path, text]) => {
    const findings: Finding[] = [];
    const check = (target: ESTree.Node, value: ESTree.Expression | null): void => {
      if (target.type !== "ArrayPattern" || !isTupleLiteral(value)) return;
      findings.push(`${at(path, text, target.start)}: packs values into a tuple; write one statement for each`);
    };

    new Visitor({
      VariableDeclarator: ({ id, init }) => check(id, init),
      AssignmentExpression: ({ left, right }) => check(left, right),
    }).visit(parse(text).program);
    return findings;
  });
}

describe("a tuple that is built only to be destructured", () => {
  it("does not occur in src", () => {
    expect(findPackedTuples(readTree())).toEqual([]);
  });

  it.each([
    "const [a, b] = [x, y];",
    "let [{ a }, b] =\n  [this, f()];",
    "const [a, b] = [x, y] as const;",
    "if (c) [this.a, this.b] = [null, 0];",
  ])("is reported in %j", (code) => {
    expect(findPackedTuples(treeOf({ "src/a.ts": `\n${code}` }))).toEqual([
      expect.stringContaining("src/a.ts:2: packs"),
    ]);
  });

  it.each([
    "const pair = [x, y];",
    "const [a, b] = await Promise.all([x, y]);",
    "const [low, high] = [x, y].toSorted();",
    "const [low, high] = x < y ? [x, y] : [y, x];",
    "const [first, second] = [...set];",
  ])("is not reported in %j", (code) => {
    expect(findPackedTuples(treeOf({ "src/a.ts": code }))).toEqual([]);
  });
});
