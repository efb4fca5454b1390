/**
 * Checks that the same version appears in the package, its lock file, the chart and the clients, and in every image,
 * archive and dependency that the documentation and examples mention.
 */
import { describe, expect, it } from "vitest";
import { type Finding, type Tree, at, filesOf, readTree, treeOf } from "./support/tree.ts";

/** The files that declare the version. Each must have at least one match, whose capture group is the version. */
const DECLARATIONS: readonly (readonly [path: RegExp, version: RegExp])[] = [
  [/^package\.json$/u, /^ {2}"version": "([^"]+)"/gmu],
  // This matches only the two entries for the project itself.
  [/^package-lock\.json$/u, /"name": "tenure",\n\s+"version": "([^"]+)"/gu],
  [/^openapi\.yaml$/u, /^ +version: (\d\S*)/gmu],
  [/^charts\/[\w-]+\/Chart\.yaml$/u, /^(?:v|appV)ersion: (\S+)/gmu],
  [/^clients\/typescript\/package\.json$/u, /^ {2}"version": "([^"]+)"/gmu],
  [/^clients\/python\/pyproject\.toml$/u, /^version = "([^"]+)"/gmu],
  [/^clients\/python\/src\/tenure\/__init__\.py$/u, /^__version__ = "([^"]+)"/gmu],
  // This excludes the XML declaration and the dependencies of other groups.
  [
    /^(?:clients|examples)\/java\/.*pom\.xml$/u,
    /<groupId>com\.example\.tenure<\/groupId>\s+<artifactId>[\w-]+<\/artifactId>\s+<version>([^<]+)/gu,
  ],
  [/^(?:clients\/go\/(?:controller|gocron)|examples\/go(?:cron)?)\/go\.mod$/u, /example\.com\/tenure\S* v(\S+)/gu],
  [/^manifests\/example\/kustomization\.yaml$/u, /newTag: (\S+)/gu],
];

/** Matches an image tag, a build argument, a client archive, a chart or Maven dependency, or a version table row. */
const MENTIONS = new RegExp(
  [
    /\btenure:(\d[^\s"`]*)/u,
    /build-arg VERSION=(\d\S*)/u,
    /\btenure-client-(\d.*)\.tgz/u,
    /- name: tenure\n\s+version: (\S+)/u,
    /\| version \| (\d+\.\d+\.\d+)/u,
    /<artifactId>tenure-client<\/artifactId>\s+<version>([^<]+)/u,
  ]
    .map(({ source }) => source)
    .join("|"),
  "gu",
);
const MENTIONING_FILES = /^(?:README\.md|Dockerfile|(?:docs|clients|examples|manifests|charts)\/.*\.(?:md|yaml))$/u;

export function findVersionMismatches(tree: Tree): readonly Finding[] {
  const findings: Finding[] = [];
  const expected = /"version": "([^"]+)"/u.exec(tree.get("package.json") ?? "")?.[1] ?? "a version in package.json";
  const check = (path: string, text: string, pattern: RegExp): number => {
    const found = [...text.matchAll(pattern)];
    for (const match of found) {
      const version = match.slice(1).find((group) => group !== undefined);
      if (version !== expected)
        findings.push(`${at(path, text, match.index)}: ${String(version)} should be ${expected}`);
    }
    return found.length;
  };
  for (const [place, pattern] of DECLARATIONS) {
    for (const [path, text] of filesOf(tree, place)) {
      if (check(path, text, pattern) === 0) findings.push(`${path}:1: has no version`);
    }
  }
  for (const [path, text] of filesOf(tree, MENTIONING_FILES)) check(path, text, MENTIONS);
  return findings;
}

describe("version", () => {
  it("is the same everywhere", () => {
    expect(findVersionMismatches(readTree())).toEqual([]);
  });

  it("is reported where it differs or is missing", () => {
    const example = treeOf({
      "package.json": '{\n  "version": "2.0.0"\n}',
      "charts/tenure/Chart.yaml": "version: 2.0.0\nappVersion: 1.9.0\n",
      "clients/python/pyproject.toml": "[project]\n",
      "docs/a.md": "tenure:2.0.0\ntenure:1.0.0\n--build-arg VERSION=1.1.0\n",
      "docs/b.md": "- name: tenure\n  version: 1.2.0\ntenure-client-1.3.0.tgz\n",
    });
    expect(findVersionMismatches(example)).toEqual([
      "charts/tenure/Chart.yaml:2: 1.9.0 should be 2.0.0",
      "clients/python/pyproject.toml:1: has no version",
      "docs/a.md:2: 1.0.0 should be 2.0.0",
      "docs/a.md:3: 1.1.0 should be 2.0.0",
      "docs/b.md:1: 1.2.0 should be 2.0.0",
      "docs/b.md:3: 1.3.0 should be 2.0.0",
    ]);
  });
});
