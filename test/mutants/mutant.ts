/**
 * Parses and applies mutants: small, named defects that are patched into a copy of the source.
 *
 * Each mutant in a list starts with `== name` and `breaks: …` (the rule that it violates, or the published bug that it
 * reproduces). Each of its patches has a `file: …` line, the old lines prefixed with `- ` and the new lines prefixed
 * with `+ `. A lone `-` or `+` is a blank line. The old text must occur exactly once in the file.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../src/base/assert.ts";

export interface Patch {
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export interface Mutant {
  readonly name: string;
  readonly breaks: string;
  readonly patches: readonly Patch[];
}

/** The mutants of every .txt file in this directory. */
export function allMutants(): readonly Mutant[] {
  const lists = readdirSync(import.meta.dirname).filter((name) => name.endsWith(".txt"));
  return lists.toSorted().flatMap((list) => parse(readFileSync(join(import.meta.dirname, list), "utf8")));
}

export function parse(text: string): readonly Mutant[] {
  const [, ...blocks] = text.split(/^== /mu);
  return blocks.map((block) => {
    const [name = "", ...lines] = block.trimEnd().split("\n");
    const breaks = /^breaks: (?<what>.+)$/u.exec(lines[0] ?? "")?.groups?.["what"];
    assert(breaks !== undefined, `mutant "${name}" must have a "breaks:" line`);
    return { name, breaks, patches: parsePatches(name, lines.slice(1)) };
  });
}

function parsePatches(name: string, lines: readonly string[]): readonly Patch[] {
  const patches: { readonly file: string; readonly old: string[]; readonly fresh: string[] }[] = [];
  for (const line of lines) {
    const mark = line.slice(0, 2).trimEnd();
    const rest = line.slice(2);
    const last = patches.at(-1);
    if (line.startsWith("file: ")) patches.push({ file: line.slice("file: ".length), old: [], fresh: [] });
    else if (mark === "-" && last !== undefined) last.old.push(rest);
    else if (mark === "+" && last !== undefined) last.fresh.push(rest);
    else assert(false, `mutant "${name}" has an unrecognized line: ${line}`);
  }
  assert(patches.length > 0, `mutant "${name}" must have a patch`);
  return patches.map(({ file, old, fresh }) => ({ file, find: old.join("\n"), replace: fresh.join("\n") }));
}

/** Returns the reason why the patch cannot be applied under `root`, or null if it can. */
export function faultOf(root: string, { file, find, replace }: Patch): string | null {
  const count = readFileSync(join(root, file), "utf8").split(find).length - 1;
  if (find === "" || find === replace) return `${file}: the patch changes nothing`;
  return count === 1 ? null : `${file} contains this text ${count} times instead of once: ${find}`;
}

export function patched(source: string, { find, replace }: Patch): string {
  return source.replace(find, () => replace);
}

export function apply(root: string, { patches }: Pick<Mutant, "patches">): void {
  for (const patch of patches) {
    const path = join(root, patch.file);
    writeFileSync(path, patched(readFileSync(path, "utf8"), patch));
  }
}
