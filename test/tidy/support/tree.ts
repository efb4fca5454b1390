/** What the checks need to search the repository, or a small example of one, and to report a problem in it. */
import type { Tree } from "../../../scripts/release/tree.ts";

export { ROOT } from "../../../scripts/release/names.ts";
export { readTree, type Tree } from "../../../scripts/release/tree.ts";

/** A problem, formatted as `path:line: message`. */
export type Finding = string;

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
