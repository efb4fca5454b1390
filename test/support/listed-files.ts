/** Vitest ignores a pattern that matches nothing, so a renamed test would silently move to another part. */
import { globSync } from "node:fs";

function expandBraces(pattern: string): string[] {
  const [group, alternatives = ""] = /\{([^{}]*)\}/u.exec(pattern) ?? [];
  if (group === undefined) return [pattern];
  return alternatives.split(",").flatMap((each) => expandBraces(pattern.replace(group, each)));
}

/** Throws unless every pattern, and every alternative within braces, matches a file. */
export function requireListed(root: string, patterns: readonly string[]): void {
  const matches = (pattern: string): boolean =>
    globSync(pattern, { cwd: root, exclude: ["**/node_modules"] }).length > 0;
  const missing = [...new Set(patterns.flatMap(expandBraces))].filter((pattern) => !matches(pattern));
  if (missing.length > 0) {
    throw new Error(`these listed tests do not exist: ${missing.join(", ")}`);
  }
}
