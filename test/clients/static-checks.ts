/** Lists the files that are not in go-static-exempt.txt, and runs checkers on them. */
import { execFileSync, spawnSync } from "node:child_process";
import { readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

export const ROOT = join(import.meta.dirname, "..", "..");

export const exempt = readFileSync(join(import.meta.dirname, "go-static-exempt.txt"), "utf8")
  .split("\n")
  .filter((line) => line !== "" && !line.startsWith("#"));

export function checkedFiles(): readonly string[] {
  const args = ["ls-files", "-z", "--cached", "--others", "--exclude-standard"];
  return execFileSync("git", args, { cwd: ROOT, encoding: "utf8" })
    .split("\0")
    .filter((file) => !exempt.includes(file) && statSync(join(ROOT, file), { throwIfNoEntry: false })?.isFile());
}

export const goFiles = (): readonly string[] => checkedFiles().filter((file) => file.endsWith(".go"));

/** Returns everything that a checker prints, and its exit status unless that is 0. */
export function findingsOf(program: string, args: readonly string[], directory = ".", input = ""): string {
  const env = { ...process.env, CGO_ENABLED: "0" };
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: join(ROOT, directory), env, input });
  const output = `${String(stdout)}${String(stderr)}`.replaceAll(/^go: downloading .*\n/gmu, "");
  return status === 0 ? output : `${output}exit status ${status}`;
}

/** Whether the package imports client-go or etcd, which take minutes to compile. */
export function hasLargeDependencies(directory: string): boolean {
  return ["clients/go/controller", "bench/client-go", "bench/load/go"].some((path) => directory.startsWith(path));
}

/** This program is in no module until scripts/tools.ts builds it, which also vets it. */
const VETTED_WHEN_BUILT = "test/ecosystem/programs/cert-manager";

/** The directories of the checked files, because go vet analyzes whole packages. */
export function goPackages(): readonly string[] {
  return [...new Set(goFiles().map((file) => dirname(file)))].filter((directory) => directory !== VETTED_WHEN_BUILT);
}

/** With -trimpath, go vet shares the build cache with tenure-run and the controller's tests. */
export function vet(directory: string): string {
  return findingsOf("go", ["vet", "-trimpath", "."], directory);
}
