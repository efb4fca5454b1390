/** Lines have at most 120 columns, including the comments that the formatter does not wrap. */
import { describe, expect, it } from "vitest";
import { FILL, mask } from "./support/mask.ts";
import { type Finding, type Tree, CODE, filesOf, readTree, treeOf } from "./support/tree.ts";

const MAX_COLUMNS = 120;
/** A one-line row of a data table, such as an error code with its description. Its strings may exceed the limit. */
const TABLE_ROW = /^\s*(?:\w+: \{|\[|\{).*[}\]],?$/u;

export function findLongLines(tree: Tree): readonly Finding[] {
  return filesOf(tree, CODE).flatMap(([path, text]) => {
    const findings: Finding[] = [];
    const lines = text.replace(/\n$/u, "").split("\n");
    const codeLines = mask(text).split("\n");
    for (const [index, line] of lines.entries()) {
      const columns = line.length;
      const withoutStrings = (codeLines[index] ?? "").replaceAll(FILL, "").length;
      const allowed = columns <= MAX_COLUMNS || /https?:\/\/\S{40}/u.test(line);
      if (allowed || (TABLE_ROW.test(line) && withoutStrings <= MAX_COLUMNS)) continue;
      findings.push(`${path}:${index + 1}: ${columns} columns`);
    }
    return findings;
  });
}

describe("line length", () => {
  it("is within the limit everywhere", () => {
    expect(findLongLines(readTree())).toEqual([]);
  });

  it("is reported beyond 120 columns, except in a table of strings", () => {
    const long = "x".repeat(130);
    const tree = treeOf({
      "src/a.ts": `const ${long} = 1;`,
      "src/b.ts": `// ${long}`,
      "src/c.ts": `  f("${long}");`,
      "src/d.ts": `f({\n  code: { status: 0, meaning: "${long}" },\n});`,
      "test/e.ts": `f(\n  ["${long}", 1],\n);`,
      "test/f.ts": `f(\n    [${long}, 1],\n);`,
      "test/g.ts": `// see https://example.org/${long}`,
    });
    expect(findLongLines(tree)).toEqual([
      "src/a.ts:1: 141 columns",
      "src/b.ts:1: 133 columns",
      "src/c.ts:1: 138 columns",
      "test/f.ts:2: 140 columns",
    ]);
  });
});
