/** Checks that `npm run set-owner` reaches every placeholder. The repository is rewritten in memory only. */
import { describe, expect, it } from "vitest";
import { namesIn, readNames } from "../../scripts/release/names.ts";
import { EXEMPT } from "../../scripts/release/rewrite.ts";
import { parseRepository, withOwner } from "../../scripts/release/set-owner.ts";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

/** What must not remain once there is an owner. */
const PLACEHOLDERS: readonly (readonly [files: RegExp, pattern: RegExp])[] = [
  [/./u, /(?<![\w.])example\\?\.com\\?\/tenure\\?\/|com\\?[./]example\\?[./]tenure/gu],
  [/\.md$/u, /example\.com\/(?:team\/)?tenure|[./]OWNER\b|(?<!`)<!-- (?:once|end -->)/gu],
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

/** Instructions that only make sense while nothing is published. A space also matches a line break. */
const UNPUBLISHED_WAYS = [
  /no (?:public|published) (?:image|chart|package|registry|release)|\bunpublished|not (?:yet )?published(?: yet|\.)/u,
  /<registry>|\.\.\/tenure\/(?:charts|clients)|-replace\b|`replace` directive/u,
  /mvn install|pip install \S*(?:clients\/python|git\+)|npm pack|docker (?:build|push) .*\btenure:/u,
  /(?:helm (?:install|upgrade) [^`\n]*?|') (?:\.\/)?charts\/tenure/u,
  /\b(?:build|push)(?: and push)? (?:both images|(?:the |a )?\[?(?:sidecar|tenure)(?:'s)? image)|build and push/u,
  /(?:sidecar|tenure)(?:'s)? image(?:\]\(\S+\))? (?:in|to) (?:a|your)(?: own)? registry/u,
].map(({ source }) => source.replaceAll(" ", "\\s+"));
/** What users read. The other pages are for contributors, who work in a clone. */
const MANUAL = /^(?!docs\/internals\/|CONTRIBUTING|test\/|bench\/|\.github\/).*\.md$|^(?:charts|manifests)\//u;
/** Such a section offers an alternative after the published way. */
const FROM_SOURCE = /^#+ From (?:source|a Git URL)\n[^]*?(?=^#{2,} |$(?![^]))/gmu;

export function findUnpublishedWays(tree: Tree): readonly Finding[] {
  const pattern = new RegExp(UNPUBLISHED_WAYS.join("|"), "giu");
  return filesOf(tree, MANUAL)
    .filter(([path]) => !HISTORY.test(path))
    .map(([path, text]) => [path, text.replaceAll(FROM_SOURCE, (part) => part.replaceAll(/./gu, " "))] as const)
    .flatMap(([path, text]) =>
      [...text.matchAll(pattern)].map(({ 0: match, index }) => `${at(path, text, index)}: ${match}`),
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
    const example = treeOf({ "a.go": '"example.com/tenure/b"', "c.md": "<!-- end -->\ntenure:1.0.0" });
    expect(findPlaceholders(example).map((finding) => finding.split(" ")[0])).toEqual([
      "a.go:1:",
      "c.md:1:",
      "c.md:2:",
    ]);
  });

  it("leaves only the published way (see docs/internals/release.md#pages-before-and-after-publication)", () => {
    expect(findUnpublishedWays(owned)).toEqual([]);
  });

  it.each([
    "There is no\npublic image.",
    "Push the [sidecar's image](a.md) first.",
    "You need the sidecar image in your own registry.",
    "It needs a `replace` directive.",
    "npm pack",
    "helm upgrade --install --wait app ./charts/tenure",
    "name + ' charts/tenure -n '",
  ])("reports %j, except in a section on building from source", (text) => {
    const example = treeOf({ "a.md": `## From source\n${text}\n## Next\n${text}`, "b.md": `## From source\n${text}` });
    expect(findUnpublishedWays(example)).toEqual([expect.stringMatching(/^a\.md:[45]: /u)]);
  });

  it.each([
    ["a <!-- once published: b -->c\nd<!-- end -->.\n\ne", "a b.\n\ne"],
    ["a<!-- once published: --> b<!-- end -->\n\nc", "a\n\nc"],
    ["a\n\n<!-- once published: -->\nb\n<!-- end -->\n\nc", "a\n\nc"],
    ["<!-- once published:\na\n\n$ b --c\n$ d $1\n-->\ne\n<!-- end -->\n", "a\n\n```sh\nb --c\nd $1\n```\n"],
  ])("replaces the block in %j", (before, after) => {
    const example = treeOf({ "package.json": '{ "version": "1.0.0" }', "a.md": before });
    expect(withOwner(example, repository).get("a.md")).toBe(after);
  });

  it("names the published artifacts", () => {
    expect(namesIn(owned.get("package.json") ?? "").repository).toEqual(repository);
    expect(owned.get("clients/go/go.mod")).toContain("module github.com/Some-Org/elector/clients/go\n");
    expect(owned.get("clients/java/client/pom.xml")).toContain("<groupId>io.github.some-org</groupId>");
    expect(owned.get("charts/tenure/values.yaml")).toContain("repository: ghcr.io/some-org/tenure\n");
    expect(owned.get("src/cli/inject/default-group.json")).toContain('"image": "ghcr.io/some-org/tenure:');
    const quickStart = owned.get("docs/getting-started/quick-start.md");
    expect(quickStart).toContain("helm install demo oci://ghcr.io/some-org/charts/tenure --version ");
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
