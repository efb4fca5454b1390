/** The commands and files of the installation pages, for tests that follow them. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./helm.ts";

/** Substitutes the charts and values files of this checkout for the published ones. */
export function withLocalCharts(text: string): string {
  return text
    .replaceAll(/oci:\/\/\S+\/(charts\/[\w-]+) --version [\w.-]+/gu, "$1")
    .replaceAll(/(?<= -f )https:\S+\/raw\/v[^/]+\//gu, "");
}

const INJECTION = ["docs/install/sidecar-injection.md", "docs/install/admission-policy.md", "docs/reference/inject.md"];

/** Returns the code block after the comment `<!-- run: NAME -->`, by default from the pages on injection. */
export function recipe(name: string, page?: string): string {
  const pages = page === undefined ? INJECTION : [page];
  const text = pages.map((each) => readFileSync(join(ROOT, each), "utf8")).join("");
  const block = new RegExp(`<!-- run: ${name} -->\n *\`\`\`\\w+\n([^]*?) *\`\`\``, "u").exec(text)?.[1];
  if (block === undefined) throw new Error(`there is no block named ${name} in ${pages.join(", ")}`);
  return withLocalCharts(block);
}

/** Returns the lease that the guide recommends for a singleton. */
export function singletonLease(): string {
  const text = readFileSync(join(ROOT, "docs", "guides", "high-availability.md"), "utf8");
  const lease = /to `(\w+)` for a singleton/u.exec(text)?.[1];
  if (lease === undefined) throw new Error("docs/guides/high-availability.md recommends no lease for a singleton");
  return lease;
}

/**
 * Writes a `tenure` command that runs the bundle, which `npm test` builds. Without `exec`, its caller is not the
 * program's parent, as with a wrapper script.
 */
export function installCommand(directory: string): void {
  const cache = `NODE_COMPILE_CACHE="${join(directory, "compiled")}"`;
  const script = `#!/bin/sh\n${cache} "${process.execPath}" "${join(ROOT, "dist", "main.js")}" "$@"\nexit\n`;
  writeFileSync(join(directory, "tenure"), script, { mode: 0o755 });
}
