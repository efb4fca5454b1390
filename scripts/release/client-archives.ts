/** Archives the client libraries of a release, and their tests. */
import { execFileSync } from "node:child_process";
import { globSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";

const DRIVERS = "test/clients/drivers/*.{java,py,ts}";
const LIBRARIES = [
  "clients/go/**/{*.go,go.mod,go.sum}",
  "clients/java/client/src/**",
  "clients/python/src/**/*.py",
  "clients/typescript/src/**",
];
const TESTS = [
  "clients/go/**/*_test.go",
  "clients/python/tests/**/*.py",
  "test/clients/{typescript,typescript-*,node-cron,python,java}.test.ts",
  // scripts/tools.ts, one of the helpers, reads this file when it is imported.
  "test/cluster/support/node-red/package-lock.json",
];
/** These test programs, internal packages or the packaging, which are not the API of a library. */
const OTHER_TESTS = ["clients/go/**/{cmd,internal}/**", "test/clients/typescript-{git,runtimes}.test.ts"];

/** Writes the libraries of the source tree `root`, with their scenario drivers, to `archive`. */
export function archiveLibraries(root: string, archive: string): void {
  pack(root, globSync([...LIBRARIES, DRIVERS], { cwd: root }), archive);
}

/** Writes the libraries' tests and the helpers that they import to `archive`, without the libraries themselves. */
export function archiveTests(root: string, archive: string): void {
  const paths = new Set(globSync([...TESTS, DRIVERS], { cwd: root, exclude: OTHER_TESTS }));
  // The iteration also visits the paths that it adds.
  for (const path of paths) {
    const source = path.endsWith(".ts") ? readFileSync(join(root, path), "utf8") : "";
    for (const [, specifier = ""] of source.matchAll(/^(?:import|export|\})[^"\n]*"(\.[^"]*\.ts)";$/gmu)) {
      const imported = join(dirname(path), specifier);
      if (!imported.startsWith("clients/")) paths.add(imported);
    }
  }
  pack(root, [...paths], archive);
}

function pack(root: string, paths: readonly string[], archive: string): void {
  const files = paths.filter((path) => statSync(join(root, path)).isFile()).toSorted();
  execFileSync("tar", ["--owner=0", "--group=0", "--mtime=2020-01-01", "-czf", archive, "-C", root, ...files]);
}
