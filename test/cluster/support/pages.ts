/** The snippets that a new user copies. They are read from the pages, so that a test cannot use better settings. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../support/chart/helm.ts";

/** Returns the page's only code block that matches the pattern. */
export function blockOf(page: string, pattern: RegExp): string {
  const blocks = [...readFileSync(join(ROOT, page), "utf8").matchAll(/^```\w+\n(?<code>[^]*?)^```/gmu)]
    .map(({ groups }) => groups?.["code"] ?? "")
    .filter((code) => pattern.test(code));
  const [block] = blocks;
  if (block !== undefined && blocks.length === 1) return block;
  throw new Error(`expected one code block that matches ${pattern} in ${page}, but found ${blocks.length}`);
}

/** The URL that the README polls, in which `$ID` stands for the client ID. */
export function pollUrl(): string {
  const address = /127\.0\.0\.1:4040\/leader[^"\s]*/u;
  return `http://${address.exec(blockOf("README.md", address))?.[0]}`;
}
