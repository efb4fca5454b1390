/** Lints example files with the project's real configuration, in a temporary project. */
import { spawnSync } from "node:child_process";
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { ROOT } from "./tree.ts";

/** The rules that report an error in each example, keyed by path. */
export type LintErrors = ReadonlyMap<string, readonly string[]>;

/** @param files The contents of each example, keyed by a path under src. */
export function lintExamples(files: Readonly<Record<string, string>>): LintErrors {
  const project = mkdtempSync(join(tmpdir(), "tenure-lint-"));
  try {
    for (const name of [".oxlintrc.json", "tsconfig.json"]) copyFileSync(join(ROOT, name), join(project, name));
    symlinkSync(join(ROOT, "node_modules"), join(project, "node_modules"));
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(project, path)), { recursive: true });
      writeFileSync(join(project, path), `${text}\n`);
    }
    const oxlint = join(project, "node_modules", "oxlint", "bin", "oxlint");
    const args = [oxlint, "--type-aware", "--format=unix", "src"];
    const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: project, encoding: "utf8" });
    const errors = [...stdout.matchAll(/^(src\/[^:]+):.*\[Error(?:\/(.+))?\]$/gmu)];
    if (errors.length === 0) throw new Error(`expected oxlint to report errors, but it printed:\n${stdout}${stderr}`);
    const rulesOf = (path: string): readonly string[] =>
      errors.filter(([, file]) => file === path).map(([, , rule = "syntax"]) => rule);
    return new Map(Object.keys(files).map((path) => [path, rulesOf(path)]));
  } finally {
    rmSync(project, { recursive: true });
  }
}
