/** Checks that `npm run set-owner` reaches every placeholder. The repository is rewritten in memory only. */
import { describe, expect, it } from "vitest";
import { namesIn, readNames } from "../../scripts/release/names.ts";
import { EXEMPT } from "../../scripts/release/rewrite.ts";
import { parseRepository, withOwner } from "../../scripts/release/set-owner.ts";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

/** What must not remain once there is an owner. */
const PLACEHOLDERS: readonly (readonly [files: RegExp, pattern: RegExp])[] = [
  [/./u, /(?<![\w.])example\\?\.com\\?\/tenure\\?\/|com\\?[./]example\\?[./]tenure/gu],
  [/\.md$/u, /example\.com\/(?:team\/)?tenure|[./]OWNER\b|once published: (?!COMMAND)/gu],
  [/\.(?:md|yaml)$/u, /no\s+public\s+image|not\s+published\s+yet|\.\.\/tenure\/(?:charts|clients)/giu],
  [/^(?!manifests\/|docs\/internals\/).*\.(?:md|yaml|json|diff)$/u, /(?<![\w/-])tenure:\d+\.\d+\.\d/gu],
];
const HISTORY = /CHANGELOG\.md$|^docs\/adr\//u;

export function findPlaceholders(tree: Tree): readonly Finding[] {
  return PLACEHOLDERS.flatMap(([files, pattern]) =>
    filesOf(tree, files)
      .filter(([path]) => !EXEMPT.test(path) && !HISTORY.test(path))
      .flatMap(([path, text]) =>
        [...text.matchAll(pattern)].map(({ 0: match, index }) => `${at(path, text, index)}: ${match}`),
      ),
  );
}

describe("set-owner", () => {
  const tree = readTree();
  const repository = { owner: "Some-Org", name: "elector" };
  const owned = withOwner(tree, repository);
  const differences = (a: Tree, b: Tree): readonly string[] => [...a.keys()].filter((p) => a.get(p) !== b.get(p));

  it("leaves no placeholder (add a rule to scripts/release/set-owner.ts for a new one)", () => {
    expect(findPlaceholders(owned)).toEqual([]);
    if (readNames().repository !== null) expect(findPlaceholders(tree)).toEqual([]);
  });

  it("reports a placeholder", () => {
    const example = treeOf({ "a.go": '"example.com/tenure/b"', "c.md": "There is no\npublic image.\ntenure:1.0.0" });
    expect(findPlaceholders(example).map((finding) => finding.split(" ")[0])).toEqual([
      "a.go:1:",
      "c.md:1:",
      "c.md:3:",
    ]);
  });

  it("names the published artifacts", () => {
    expect(namesIn(owned.get("package.json") ?? "").repository).toEqual(repository);
    expect(owned.get("clients/go/go.mod")).toContain("module github.com/Some-Org/elector/clients/go\n");
    expect(owned.get("clients/java/client/pom.xml")).toContain("<groupId>io.github.some-org</groupId>");
    expect(owned.get("charts/tenure/values.yaml")).toContain("repository: ghcr.io/some-org/tenure\n");
    expect(owned.get("src/cli/inject/default-group.json")).toContain('"image": "ghcr.io/some-org/tenure:');
    expect(owned.get("README.md")).toContain("helm install app oci://ghcr.io/some-org/charts/tenure --version ");
  });

  it("gives every package the address of its source", () => {
    const packages = /^(?:Dockerfile|charts\/.*\/Chart\.yaml|clients\/\w+\/(?:package\.json|.*\.toml|.+\/pom\.xml))$/u;
    const lacking = filesOf(owned, packages).filter(
      ([, text]) => !text.includes("https://github.com/Some-Org/elector"),
    );
    expect(lacking.map(([path]) => path)).toEqual([]);
  });

  it("can correct the owner", () => {
    const other = { owner: "another-org", name: "tenure" };
    expect(differences(withOwner(owned, other), withOwner(tree, other))).toEqual([]);
  });

  it.each(["a-b", "a-b/tenure", "https://github.com/a-b/tenure/", "git@github.com:a-b/tenure.git"])(
    "accepts %s",
    (text) => expect(parseRepository(text)).toEqual({ owner: "a-b", name: "tenure" }),
  );

  it.each(["", "--help", "a b", "a/b/c", "https://git.example.org/a/b"])("rejects %j", (text) => {
    expect(() => parseRepository(text)).toThrow("expected a user or organization");
  });
});
