/** Extracts a file's imports, including type imports, and computes the files reachable through them. */
import { posix } from "node:path";
import { mask } from "./mask.ts";
import type { Tree } from "./tree.ts";

export interface Import {
  /** The specifier as written, or null if it is computed at run time. */
  readonly specifier: string | null;
  readonly offset: number;
}

/** Matches static imports, re-exports, side-effect imports, dynamic imports, import types and `require`. */
const IMPORT = new RegExp(
  [
    String.raw`\b(?:import|export)\b[^;"'\x60()]*?\bfrom\s*(?=["'])`,
    String.raw`\bimport\s*(?=["'])`,
    String.raw`(?<![.\w$])(?:import|require)\s*\(\s*`,
  ].join("|"),
  "gu",
);

export function importsOf(text: string): readonly Import[] {
  const code = mask(text);
  return [...code.matchAll(IMPORT)].map((match) => {
    const start = match.index + match[0].length;
    const quote = code.charAt(start);
    if (quote !== '"' && quote !== "'") return { specifier: null, offset: match.index };
    return { specifier: text.slice(start + 1, code.indexOf(quote, start + 1)), offset: match.index };
  });
}

/** Resolves a relative specifier to a path in the tree. */
export function resolveFrom(path: string, specifier: string): string {
  return posix.join(posix.dirname(path), specifier);
}

/** Returns `entry` and all files that it imports, directly or transitively. */
export function reachableFrom(tree: Tree, entry: string): ReadonlySet<string> {
  const reached = new Set<string>();
  const open = [entry];
  for (let path = open.pop(); path !== undefined; path = open.pop()) {
    const text = tree.get(path);
    if (text === undefined || reached.has(path)) continue;
    reached.add(path);
    for (const { specifier } of importsOf(text)) {
      if (specifier?.startsWith(".") === true) open.push(resolveFrom(path, specifier));
    }
  }
  return reached;
}
