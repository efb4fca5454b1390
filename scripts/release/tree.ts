/**
 * Represents the repository as a map from path to text, so that a script or a check can also run on a small example. It
 * reads .gitignore instead of calling Git, so that it works in an unpacked archive.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./names.ts";

/** File contents, keyed by path. */
export type Tree = ReadonlyMap<string, string>;

/** Supports the two pattern forms that the project's .gitignore uses: `name/` and `*.extension`. */
function ignoredBy(patterns: readonly string[]): (name: string) => boolean {
  return (name) =>
    patterns.some((pattern) => (pattern.startsWith("*") ? name.endsWith(pattern.slice(1)) : pattern === `${name}/`));
}

function walk(directory: string, prefix: string, ignored: (name: string) => boolean, into: Map<string, string>): void {
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    if (entry.name === ".git" || ignored(entry.name)) continue;
    const path = join(directory, entry.name);
    if (entry.isDirectory()) walk(path, `${prefix}${entry.name}/`, ignored, into);
    else if (entry.isFile()) into.set(prefix + entry.name, readFileSync(path, "utf8"));
  }
}

/** Reads the whole project. Bytes that are not UTF-8 are read as replacement characters. */
export function readTree(root: string = ROOT): Tree {
  const patterns = readFileSync(join(root, ".gitignore"), "utf8")
    .split("\n")
    .filter((line) => /^[^#\s]/u.test(line));
  const tree = new Map<string, string>();
  walk(root, "", ignoredBy(patterns), tree);
  return tree;
}
