/**
 * Represents the repository as a map from path to text, so that each check can also run on a small example. It reads
 * .gitignore instead of calling Git, so that the checks work in an unpacked archive.
 */
import { readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** File contents, keyed by path. */
export type Tree = ReadonlyMap<string, string>;

/** A problem, formatted as `path:line: message`. */
export type Finding = string;

export const ROOT = dirname(dirname(dirname(import.meta.dirname)));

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

/** Builds an example tree. */
export function treeOf(files: Readonly<Record<string, string>>): Tree {
  return new Map(Object.entries(files));
}

/** The files whose path matches. */
export function filesOf(tree: Tree, pattern: RegExp): readonly (readonly [path: string, text: string])[] {
  return [...tree].filter(([path]) => pattern.test(path)).toSorted(([a], [b]) => (a < b ? -1 : 1));
}

/** Formats an offset as `path:line`. */
export function at(path: string, text: string, offset: number): string {
  return `${path}:${text.slice(0, offset).split("\n").length}`;
}

/** Matches the project's TypeScript and JavaScript source files, except for the examples. */
export const CODE = /^(?:[^/]+|(?:src|test|scripts|bench|demo|playground|clients)\/.*)\.(?:ts|mjs)$/u;
