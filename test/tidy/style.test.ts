/** The style rules that oxlint cannot express: each source file has a header, and each suppression has a reason. */
import { describe, expect, it } from "vitest";
import { type Finding, type Tree, at, CODE, filesOf, readTree, treeOf } from "./support/tree.ts";

/** Declaration files describe third-party packages, so they need no header. */
const SOURCE = /^src\/.*(?<!\.d)\.ts$/u;
const HEADER = /^(?:#!.*\n)?\/\*\*[^]*?\*\//u;
const UNEXPLAINED_SUPPRESSION = /(?:eslint|oxlint)-disable(?![^\n]*-- \S.{9})/gu;

export function findStyleProblems(tree: Tree): readonly Finding[] {
  const suppressions = filesOf(tree, CODE).flatMap(([path, text]) =>
    [...text.matchAll(UNEXPLAINED_SUPPRESSION)].map(
      ({ index }) => `${at(path, text, index)}: suppresses a rule without a reason; add "-- REASON"`,
    ),
  );
  const headers = filesOf(tree, SOURCE)
    .filter(([, text]) => !HEADER.test(text))
    .map(([path]) => `${path}:1: must start with a comment that describes the file`);
  return [...suppressions, ...headers];
}

describe("style", () => {
  it("is followed in the repository", () => {
    expect(findStyleProblems(readTree())).toEqual([]);
  });

  it("requires a reason for each suppression", () => {
    // The directive is split so that this file does not contain it.
    const directive = ["// oxlint", "disable-next-line no-console"].join("-");
    const tree = treeOf({ "test/a.ts": directive, "test/b.ts": `${directive} -- this command prints its result` });
    expect(findStyleProblems(tree)).toEqual([expect.stringContaining("test/a.ts:1: suppresses a rule")]);
  });

  it("requires a header in each source file", () => {
    const tree = treeOf({ "src/a.ts": "import a;\n/** A. */", "src/b.ts": "/** A. */", "src/c.d.ts": "" });
    expect(findStyleProblems(tree)).toEqual(["src/a.ts:1: must start with a comment that describes the file"]);
  });
});
