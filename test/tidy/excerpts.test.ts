/**
 * Checks that code excerpts in the documentation match their source. The comment `<!-- excerpt: path mark -->` before a
 * code block refers to the section between `[mark]` and `[/mark]` in that file. The default mark is `readme`.
 * A page may word the end-of-line comments of a Python excerpt for its own context, but the code must be identical.
 */
import { describe, expect, it } from "vitest";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

const EXCERPT = /^<!-- excerpt: (?<path>\S+)(?: (?<mark>\w+))? -->\n(?:```\w+\n(?<shown>[^]*?\n)?```$)?/gmu;

/** Returns the marked lines without their common indentation, or null if the mark does not exist. */
function partOf(text: string, mark: string): string | null {
  const marked = new RegExp(String.raw`^[^\n]*\[${mark}\][^\n]*\n(?<inside>[^]*?)^[^\n]*\[/${mark}\]`, "mu");
  const inside = marked.exec(text)?.groups?.["inside"];
  if (inside === undefined) return null;
  const lines = inside.split("\n");
  const indents = lines.filter((line) => line.trim() !== "").map((line) => line.length - line.trimStart().length);
  return lines.map((line) => line.slice(Math.min(...indents))).join("\n");
}

function withoutCommentText(path: string, code: string): string {
  return path.endsWith(".py") ? code.replaceAll(/(?<=\S {2}# ).*$/gmu, "") : code;
}

export function findStaleExcerpts(tree: Tree): readonly Finding[] {
  return filesOf(tree, /\.md$/u).flatMap(([page, text]) =>
    [...text.matchAll(EXCERPT)].flatMap(({ index, groups }) => {
      const { path = "", mark = "readme", shown = "" } = groups ?? {};
      const part = partOf(tree.get(path) ?? "", mark);
      if (part === null) return [`${at(page, text, index)}: ${path} has no section [${mark}]`];
      const isSame = withoutCommentText(path, shown) === withoutCommentText(path, part);
      return isSame ? [] : [`${at(page, text, index)}: differs from section [${mark}] of ${path}`];
    }),
  );
}

describe("excerpts", () => {
  const tree = readTree();

  it("match the marked sections of their source files", () => {
    expect(findStaleExcerpts(tree)).toEqual([]);
  });

  it("are reported when they differ or the section is missing", () => {
    const page = (note: string, code: string): string => `<!-- excerpt: ${note} -->\n\`\`\`sh\n${code}\n\`\`\`\n`;
    const example = treeOf({
      "a.sh": "#!/bin/sh\n  # [readme]\n  if a; then\n    b\n\n  fi\n  # [/readme]\n# [c]\nd\n# [/c]\n",
      "right.md": page("a.sh", "if a; then\n  b\n\nfi") + page("a.sh c", "d"),
      "wrong.md": page("a.sh", "if a; then\n  c\n\nfi") + page("a.sh x", "d") + page("b.sh", "d"),
      "a.py": "# [readme]\nf(1)  # one\n# [/readme]\n",
      "python.md": page("a.py", "f(1)  # reworded") + page("a.py", "f(2)  # one"),
      "without.md": "<!-- excerpt: a.sh -->\n\nNo code follows.\n",
    });
    expect(findStaleExcerpts(example)).toEqual([
      "python.md:5: differs from section [readme] of a.py",
      "without.md:1: differs from section [readme] of a.sh",
      "wrong.md:1: differs from section [readme] of a.sh",
      "wrong.md:8: a.sh has no section [x]",
      "wrong.md:12: b.sh has no section [readme]",
    ]);
  });
});
