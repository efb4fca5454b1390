/** Extracts a file's imports, including type imports, and computes the files reachable through them. */
import { posix } from "node:path";
import { type ESTree, Visitor } from "rolldown/utils";
import { parse } from "./parse.ts";
import type { Tree } from "./tree.ts";

export interface Import {
  /** The specifier as written, or null if it is computed at run time. */
  readonly specifier: string | null;
  readonly offset: number;
}

/** Several checks follow the imports of the same files. */
const cache = new Map<string, readonly Import[]>();

/** Finds static imports, re-exports, dynamic imports and import types. */
export function importsOf(text: string): readonly Import[] {
  const imports = cache.get(text) ?? parseImports(text);
  cache.set(text, imports);
  return imports;
}

function parseImports(text: string): readonly Import[] {
  const imports: Import[] = [];
  const add = ({ source, start }: { readonly source: ESTree.Expression | null; readonly start: number }): void => {
    if (source !== null)
      imports.push({ specifier: source.type === "Literal" ? String(source.value) : null, offset: start });
  };
  new Visitor({
    ImportDeclaration: add,
    ImportExpression: add,
    ExportAllDeclaration: add,
    ExportNamedDeclaration: add,
    TSImportType: add,
  }).visit(parse(text).program);
  return imports;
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
