/** Checks that the reference lists exactly the labels and annotations that the product reads or writes. */
import { describe, expect, it } from "vitest";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

const PAGE = "docs/reference/labels.md";
const PRODUCT = /^(?:src|charts|manifests|clients\/kubectl)\/(?!.*\.md$)/u;
/** A JSON Patch writes the slash as `~1`. File paths and the API version `tenure/v1` are not keys. */
const KEY = /(?:(?<![\w/.@-])tenure\/|(?<![\w-])tenure~1)(?!v1\b)(?<name>[a-z]+(?:-[a-z]+)*)/gu;

const keysIn = (text: string): readonly { readonly key: string; readonly index: number }[] =>
  [...text.matchAll(KEY)].map(({ groups, index }) => ({ key: `tenure/${groups?.["name"]}`, index }));

export function findUnmatchedKeys(tree: Tree): readonly Finding[] {
  const page = tree.get(PAGE) ?? "";
  const firstColumn = page.replaceAll(/(?<=^\|[^|\n]*\|).*|^(?!\|).*/gmu, "");
  const listed = keysIn(firstColumn).map(({ key, index }) => ({ key, place: at(PAGE, firstColumn, index) }));
  const used = filesOf(tree, PRODUCT).flatMap(([path, text]) =>
    keysIn(text).map(({ key, index }) => ({ key, place: at(path, text, index) })),
  );

  const unlisted = used.filter(({ key }) => !listed.some((row) => row.key === key));
  const unused = listed.filter(({ key }) => !used.some((use) => use.key === key));
  return [
    ...unlisted.map(({ key, place }) => `${place}: ${key} has no row in ${PAGE}`),
    ...unused.map(({ key, place }) => `${place}: the product does not use ${key}`),
  ];
}

describe("the table of labels and annotations", () => {
  it("has every key of the product, and no other", () => {
    expect(findUnmatchedKeys(readTree())).toEqual([]);
  });

  it("is reported if it lacks a key, or has one that is not used", () => {
    const example = treeOf({
      [PAGE]: "`tenure/patched`\n| `tenure/group`, `tenure/gone` | See `tenure/new-key`. |",
      "src/a.ts": '"tenure/group"\n"tenure/new-key"',
      "charts/b.yaml": "apiVersion: tenure/v1\npath: /labels/tenure~1patched\nmountPath: /etc/tenure/tls",
      "charts/CHANGELOG.md": "tenure/gone",
    });
    expect(findUnmatchedKeys(example)).toEqual([
      `charts/b.yaml:2: tenure/patched has no row in ${PAGE}`,
      `src/a.ts:2: tenure/new-key has no row in ${PAGE}`,
      `${PAGE}:2: the product does not use tenure/gone`,
    ]);
  });
});
