/** The commands and files of docs/install/sidecar-injection.md, for tests that follow the page. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "./helm.ts";

const PAGE = readFileSync(join(ROOT, "docs", "install", "sidecar-injection.md"), "utf8");

/** Returns the code block after the comment `<!-- run: NAME -->`. */
export function recipe(name: string): string {
  const block = new RegExp(`<!-- run: ${name} -->\n *\`\`\`\\w+\n([^]*?) *\`\`\``, "u").exec(PAGE)?.[1];
  if (block === undefined) throw new Error(`the page has no block named ${name}`);
  return block;
}

/** Writes a `tenure` command. Without `exec`, its caller is not the program's parent, as with a wrapper script. */
export function installCommand(directory: string): void {
  const cache = `NODE_COMPILE_CACHE="${join(directory, "compiled")}"`;
  const script = `#!/bin/sh\n${cache} "${process.execPath}" "${join(ROOT, "src", "main.ts")}" "$@"\nexit\n`;
  writeFileSync(join(directory, "tenure"), script, { mode: 0o755 });
}
