/** Checks package.json and its lock file: only approved runtime dependencies, and a reproducible, portable install. */
import { describe, expect, it } from "vitest";
import { type Finding, type Tree, filesOf, readTree, treeOf } from "./support/tree.ts";

/** The approved runtime dependencies. Adding one requires a decision record in docs/adr. */
const RUNTIME = [
  "@exodus/bytes",
  "@kubernetes/client-node",
  "@peculiar/x509",
  "croner",
  "express",
  "pino",
  "prom-client",
  "reflect-metadata",
  "valibot",
  "yaml",
];

type Json = Readonly<Record<string, unknown>>;

function objectAt(value: unknown, ...keys: readonly string[]): Json {
  let inner = value;
  for (const key of keys) inner = typeof inner === "object" && inner !== null ? Reflect.get(inner, key) : null;
  // The cast only allows access by key. Each value is checked where it is used.
  return typeof inner === "object" && inner !== null ? (inner as Json) : {};
}

const parse = (tree: Tree, path: string): Json => objectAt(JSON.parse(tree.get(path) ?? "{}"));

export function findManifestProblems(tree: Tree): readonly Finding[] {
  const findings: Finding[] = [];
  const manifest = parse(tree, "package.json");
  const lock = parse(tree, "package-lock.json");
  const runtime = Object.keys(objectAt(manifest, "dependencies"));
  for (const name of runtime)
    if (!RUNTIME.includes(name)) findings.push(`package.json:1: ${name} is not an approved runtime dependency`);
  for (const name of RUNTIME) if (!runtime.includes(name)) findings.push(`package.json:1: ${name} is missing`);
  for (const kind of ["optionalDependencies", "peerDependencies", "bundleDependencies", "overrides"]) {
    if (kind in manifest) findings.push(`package.json:1: ${kind} are not allowed`);
  }
  const root = objectAt(lock, "packages", "");
  for (const kind of ["dependencies", "devDependencies"]) {
    if (JSON.stringify(objectAt(root, kind)) !== JSON.stringify(objectAt(manifest, kind))) {
      findings.push(`package-lock.json:1: its ${kind} differ from package.json`);
    }
  }
  const locked = objectAt(lock, "packages");
  for (const [path, entry] of Object.entries(locked)) {
    const { resolved, integrity, inBundle, optional, os } = objectAt(entry);
    if (resolved !== undefined)
      findings.push(`package-lock.json:1: ${path} is pinned to the URL ${JSON.stringify(resolved)}`);
    // A binary package for another platform may have been unavailable when the lock file was generated.
    const otherPlatform = optional === true && os !== undefined;
    if (path !== "" && integrity === undefined && inBundle !== true && !otherPlatform) {
      findings.push(`package-lock.json:1: ${path} has no integrity`);
    }
    // npm omits optional packages that its registry lacks, and `npm ci` then rejects the whole lock file.
    for (const name of Object.keys(objectAt(entry, "optionalDependencies"))) {
      if (locked[`${path}/node_modules/${name}`] === undefined && locked[`node_modules/${name}`] === undefined) {
        findings.push(`package-lock.json:1: ${name} of ${path} is not locked, so \`npm ci\` fails`);
      }
    }
  }
  return findings;
}

describe("package.json and its lock file", () => {
  it("are consistent", () => {
    expect(findManifestProblems(readTree())).toEqual([]);
  });

  it("pin the Kubernetes client, because the sidecar imports one of its internal files", () => {
    const dependencies = objectAt(parse(readTree(), "package.json"), "dependencies");
    expect(dependencies["@kubernetes/client-node"]).toMatch(/^\d+\.\d+\.\d+$/u);
  });

  it("are reported when they are inconsistent", () => {
    const dependencies = Object.fromEntries(RUNTIME.slice(1).map((name) => [name, "^1.0.0"]));
    const example = treeOf({
      "package.json": JSON.stringify({ dependencies: { ...dependencies, lodash: "^4.0.0" }, overrides: {} }),
      "package-lock.json": JSON.stringify({
        packages: {
          "": { dependencies },
          "node_modules/a": { resolved: "https://example.org/a.tgz", integrity: "sha512-a" },
          "node_modules/b": {},
          "node_modules/c": { integrity: "sha512-c", optionalDependencies: { d: "1.0.0", e: "1.0.0" } },
          "node_modules/d": { optional: true, os: ["darwin"] },
        },
      }),
    });
    expect(findManifestProblems(example)).toEqual([
      "package.json:1: lodash is not an approved runtime dependency",
      "package.json:1: @exodus/bytes is missing",
      "package.json:1: overrides are not allowed",
      "package-lock.json:1: its dependencies differ from package.json",
      'package-lock.json:1: node_modules/a is pinned to the URL "https://example.org/a.tgz"',
      "package-lock.json:1: node_modules/b has no integrity",
      "package-lock.json:1: e of node_modules/c is not locked, so `npm ci` fails",
    ]);
  });
});

describe("every client package", () => {
  it("contains the project's license", () => {
    const tree = readTree();
    const copies = filesOf(tree, /^clients\/(?:\w+\/(?:package\.json|pyproject\.toml)|java\/.+\/pom\.xml)$/u).map(
      ([path]) => path.replace(/[^/]+$/u, path.endsWith(".xml") ? "src/main/resources/META-INF/LICENSE" : "LICENSE"),
    );
    expect(copies).toContain("clients/java/client/src/main/resources/META-INF/LICENSE");
    expect(copies.filter((path) => tree.get(path) !== tree.get("LICENSE"))).toEqual([]);
  });
});
