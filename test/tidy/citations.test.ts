/** Checks that the files, identifiers, constants, rules and decision records cited in comments exist. */
import { describe, expect, it } from "vitest";
import { mask } from "./support/mask.ts";
import { type Finding, type Tree, at, CODE, filesOf, readTree, treeOf } from "./support/tree.ts";

const CITATIONS = {
  /** A file name or a path suffix. */
  path: /(?<![\w./<*-])(?:\.{1,2}\/)*([\w-][\w./-]*\.(?:ts|mjs|md|pml|py|go|sql))\b/gu,
  /** An identifier in camel case. */
  name: /(?<![\w./-])([a-z][a-z\d]+[A-Z]\w*)/gu,
  /** A constant or an environment variable. */
  constant: /(?<![\w*-])([A-Z][A-Z\d]*(?:_[A-Z\d]+)+)\b/gu,
  rule: /\b([CGJLNPR]\d{1,2})\b/gu,
  decision: /\bADR (\d+)/gu,
};

/** Constants that Linux or Node.js defines. */
const FOREIGN_CONSTANTS: ReadonlySet<string> = new Set(["EXT4_GOING_FLAGS_NOLOGFLUSH", "NODE_DEBUG", "PATH_MAX"]);

/** Keeps either the comments or the code of a file. The rest is replaced with spaces, which preserves offsets. */
function partOf(text: string, part: "comments" | "rest"): string {
  const code = mask(text);
  return text.replaceAll(/\w+|\S/gu, (token, offset: number) =>
    (code[offset] === " ") === (part === "comments") ? token : " ".repeat(token.length),
  );
}

export function findBrokenCitations(tree: Tree): readonly Finding[] {
  const paths = [...tree.keys()].map((path) => `/${path}`);
  const pages = filesOf(tree, /^docs\/(?:internals|reference)\/.*\.md$/u);
  const rules = new Set(pages.flatMap(([, text]) => text.match(/(?<=^### |^- \*\*)\w+/gmu) ?? []));
  const used = filesOf(tree, /(?<!\.md)$/u).map(([path, text]) => (CODE.test(path) ? partOf(text, "rest") : text));
  const names = new Set(used.flatMap((text) => text.match(/\w+/gu) ?? []));
  const exists: Readonly<Record<keyof typeof CITATIONS, (cited: string) => boolean>> = {
    path: (cited) => paths.some((path) => path.endsWith(`/${cited}`)),
    name: (cited) => names.has(cited),
    constant: (cited) => names.has(cited) || FOREIGN_CONSTANTS.has(cited),
    rule: (cited) => rules.has(cited),
    decision: (cited) => paths.some((path) => path.startsWith(`/docs/adr/${cited.padStart(4, "0")}-`)),
  };
  return filesOf(tree, CODE).flatMap(([file, text]) => {
    const comments = partOf(text, "comments");
    return (["path", "name", "constant", "rule", "decision"] as const).flatMap((kind) =>
      [...comments.matchAll(CITATIONS[kind])]
        .filter(([, cited = ""]) => !exists[kind](cited))
        .map((match) => `${at(file, text, match.index)}: cannot find ${match[0]}`),
    );
  });
}

describe("citations in comments", () => {
  it("refer to things that exist", () => {
    expect(findBrokenCitations(readTree())).toEqual([]);
  });

  it("are reported when their target is missing", () => {
    const tree = treeOf({
      "src/a.ts":
        "/** See a.ts, src/a.ts, b.ts, L1, L2, ADR 3 and ADR 4. */\nconst oneName = 'c.ts'; // oneName, otherName",
      "src/c.ts": "const MAX_ONE = 1; // MAX_ONE, MAX_TWO, N1, N2",
      "docs/internals/named-locks.md": "### N1",
      "docs/adr/0003-x.md": "",
      "docs/internals/lease.md": "- **L1, holder.** otherName",
    });
    expect(findBrokenCitations(tree)).toEqual([
      "src/a.ts:1: cannot find b.ts",
      "src/a.ts:2: cannot find otherName",
      "src/a.ts:1: cannot find L2",
      "src/a.ts:1: cannot find ADR 4",
      "src/c.ts:1: cannot find MAX_TWO",
      "src/c.ts:1: cannot find N2",
    ]);
  });
});
