/** Checks the documentation: links and paths resolve, commands can be pasted, and generated pages are up to date. */
import { posix } from "node:path";
import { describe, expect, it } from "vitest";
import { renderAll } from "../../scripts/docs.ts";
import * as limits from "../../src/base/limits.ts";
import type { Finding, Tree } from "./support/tree.ts";
import { at, filesOf, readTree, treeOf } from "./support/tree.ts";

const PAGE = /\.md$/u;
/** `[text](target)`, `![text](target "title")` and `[name]: target`. */
const LINK = /\]\((?<inline>[^)\s]+)(?:\s+"[^"]*")?\)|^\[[^\]]+\]:\s*(?<reference>\S+)/gmu;

/** Blanks code blocks and spans, whose contents are not links. Offsets are preserved. */
function withoutCode(text: string): string {
  return text.replaceAll(/^(?<fence>```+|~~~+)[^]*?^\k<fence>|(?<ticks>`+)[^`\n]+\k<ticks>/gmu, (code) =>
    code.replaceAll(/[^\n]/gu, " "),
  );
}

/** Returns the anchors that GitHub generates for a page's headings. */
function anchorsOf(text: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const { groups } of text.replaceAll(/^```[^]*?^```/gmu, "").matchAll(/^#{1,6}\s+(?<title>.+?)\s*#*$/gmu)) {
    const plain = (groups?.["title"] ?? "").toLowerCase().replaceAll(/[^\p{L}\p{N}\s_-]/gu, "");
    const anchor = plain.replaceAll(/\s/gu, "-");
    let name = anchor;
    for (let count = 1; anchors.has(name); count += 1) name = `${anchor}-${count}`;
    anchors.add(name);
  }
  for (const { groups } of text.matchAll(/<a (?:id|name)="(?<name>[^"]+)"/gu)) anchors.add(groups?.["name"] ?? "");
  return anchors;
}

function problemWithLink(tree: Tree, page: string, link: string): string | null {
  if (/^[a-z][a-z0-9+.-]*:/iu.test(link)) return null;
  const [target = "", anchor = ""] = decodeURIComponent(link).split("#", 2);
  const path = target === "" ? page : posix.join(target.startsWith("/") ? "." : posix.dirname(page), target);
  const directory = path === "." ? "" : `${path.replace(/\/$/u, "")}/`;
  if (!tree.has(path) && ![...tree.keys()].some((name) => name.startsWith(directory))) return "does not exist";
  const text = PAGE.test(path) ? tree.get(path) : undefined;
  return anchor === "" || text === undefined || anchorsOf(text).has(anchor) ? null : "does not match a heading";
}

export function findBrokenLinks(tree: Tree): readonly Finding[] {
  return filesOf(tree, PAGE).flatMap(([page, text]) =>
    [...withoutCode(text).matchAll(LINK)].flatMap(({ index, groups }) => {
      const link = groups?.["inline"] ?? groups?.["reference"] ?? "";
      const problem = problemWithLink(tree, page, link);
      return problem === null ? [] : [`${at(page, text, index)}: ${link} ${problem}`];
    }),
  );
}

/** Finds code spans that name a missing path. The changelog and decision records may name paths that were removed. */
export function findMissingPaths(tree: Tree): readonly Finding[] {
  const paths = [...tree.keys()];
  return filesOf(tree, /^(?!CHANGELOG\.md$|docs\/adr\/).*\.md$/u).flatMap(([page, text]) =>
    [...text.matchAll(/`(?<path>(?:src|test|scripts|docs|bench|demo|charts|manifests)\/[\w./-]*\w)\/?`/gu)]
      .map(({ index, groups }) => ({ index, path: groups?.["path"] ?? "" }))
      .filter(({ path }) => !tree.has(path) && !paths.some((name) => name.startsWith(`${path}/`)))
      .map(({ index, path }) => `${at(page, text, index)}: cannot find ${path}`),
  );
}

/** Finds `<name>` placeholders in shell commands. A shell treats them as redirections, so they cannot be pasted. */
export function findPlaceholders(tree: Tree): readonly Finding[] {
  return filesOf(tree, PAGE).flatMap(([page, text]) =>
    [...text.matchAll(/^```sh\n[^]*?^```/gmu)].flatMap(({ 0: block, index }) =>
      [...block.matchAll(/<[a-z][^>\n]*>/gu)].map((name) => `${at(page, text, index + name.index)}: ${name[0]}`),
    ),
  );
}

/** Finds double braces that GitHub Pages would interpret as a Liquid template. */
export function findUnescapedBraces(tree: Tree): readonly Finding[] {
  return filesOf(tree, PAGE)
    .filter(([, text]) => text.includes("{{") && !/\{% raw %\}[^]*\{\{[^]*\{% endraw %\}/u.test(text))
    .map(([page]) => `${page}:1: has double braces outside {% raw %}`);
}

/** Checks that the README mentions the commands that run the demo and the tests. */
export function findMissingCommands(tree: Tree): readonly Finding[] {
  if (!tree.has("src/main.ts")) return [];
  const readme = tree.get("README.md") ?? "";
  return ["npm run demo", "npm test"]
    .filter((command) => !readme.includes(command))
    .map((command) => `README.md:1: does not mention \`${command}\``);
}

describe("documentation", () => {
  const tree = readTree();

  it("has no dead links", () => {
    expect(findBrokenLinks(tree)).toEqual([]);
  });

  it("reports dead links", () => {
    const example = treeOf({
      "README.md": [
        "[a](docs/a.md) [b](docs/b.md) ![c](c.png) [d](#there) [e](#not-there)",
        "[f](docs/a.md#no-such) [g](docs/) [h](https://example.org/x) `[i](i.md)`",
        "```\n[j](j.md)\n```",
        "## There",
        "[k]: k.md",
      ].join("\n"),
      "docs/a.md": "# One: `two` & three\n[l](../README.md) [m](a.md#one-two--three) [n](n.md)",
    });
    expect(findBrokenLinks(example)).toEqual([
      "README.md:1: docs/b.md does not exist",
      "README.md:1: c.png does not exist",
      "README.md:1: #not-there does not match a heading",
      "README.md:2: docs/a.md#no-such does not match a heading",
      "README.md:7: k.md does not exist",
      "docs/a.md:2: n.md does not exist",
    ]);
  });

  it("mentions only paths that exist", () => {
    expect(findMissingPaths(tree)).toEqual([]);
  });

  it("reports paths that do not exist", () => {
    const text = "`src/a.ts` `src/b.ts` `src/c/` `src/` and `src/d`";
    const example = treeOf({ "docs/a.md": text, "CHANGELOG.md": text, "src/a.ts": "", "src/c/e.ts": "" });
    expect(findMissingPaths(example)).toEqual(["docs/a.md:1: cannot find src/b.ts", "docs/a.md:1: cannot find src/d"]);
  });

  it("has commands that can be pasted", () => {
    expect(findPlaceholders(tree)).toEqual([]);
    const example = treeOf({ "a.md": "`<b>`\n```sh\nc <d-e> < f\n```\n```yaml\n<g>\n```\n" });
    expect(findPlaceholders(example)).toEqual(["a.md:3: <d-e>"]);
  });

  it("escapes double braces for GitHub Pages", () => {
    expect(findUnescapedBraces(tree)).toEqual([]);
    const example = treeOf({ "a.md": "{{ b }}", "c.md": "<!-- {% raw %} -->{{ d }}<!-- {% endraw %} -->" });
    expect(findUnescapedBraces(example)).toEqual(["a.md:1: has double braces outside {% raw %}"]);
  });

  it("mentions the demo and test commands in the README", () => {
    expect(findMissingCommands(tree)).toEqual([]);
  });

  it("reports a README that lacks a command", () => {
    expect(findMissingCommands(treeOf({ "src/main.ts": "", "README.md": "`npm test`" }))).toEqual([
      "README.md:1: does not mention `npm run demo`",
    ]);
  });

  it.each([...renderAll()])("has an up-to-date %s (run `npm run docs`)", (path, text) => {
    expect(tree.get(path)).toBe(text);
  });

  it("marks exactly the generated pages as generated", () => {
    const generated = filesOf(tree, /\.md$/u).filter(([, text]) => /^<!-- Generated by/imu.test(text));
    const pages = [...renderAll().keys()].filter((path) => PAGE.test(path));
    expect(generated.map(([path]) => path).toSorted()).toEqual(pages.toSorted());
  });
});

describe("the page of limits", () => {
  it("lists every constant", () => {
    const page = renderAll().get("docs/reference/limits.md") ?? "";
    expect(Object.keys(limits).filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
  });
});
