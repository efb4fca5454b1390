/**
 * `npm run playground`: builds docs/playground.html, a single file that needs no server.
 *
 * The script is bundled in two passes. The first transpiles `async` functions to plain functions that use `Promise`.
 * The second replaces the global `Promise` with the deterministic implementation in promises.ts.
 */
import { build, type Plugin } from "esbuild";
import { readFile, writeFile } from "node:fs/promises";
import { dirname, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { assemble, BROWSERS } from "../scripts/page.ts";
import type { Rule } from "./rules.ts";

const ROOT = dirname(import.meta.dirname);
const PROMISES = join(import.meta.dirname, "promises.ts");

const deterministicPromises: Plugin = {
  name: "deterministic promises",
  setup({ onResolve }) {
    onResolve({ filter: /\/microtasks\.ts$/ }, () => ({ path: PROMISES, external: true }));
  },
};

const read = (path: string): Promise<string> => readFile(join(ROOT, path), "utf8");

/** Converts Markdown to plain text. */
function toPlainText(markdown: string): string {
  return markdown
    .replaceAll(/\[([^\]]*)\]\([^)]*\)/gu, "$1")
    .replaceAll(/(?<=^|[^\w*])[*_]{1,2}(\S[^*_]*)[*_]{1,2}/gmu, "$1")
    .replaceAll("`", "")
    .replaceAll(/\n {2}(?=\S)/gu, " ")
    .replaceAll(/(?<=\S)\n(?=[^\n-])/gu, " ")
    .trim();
}

async function readRules(): Promise<Record<string, Rule>> {
  const lease = await read("docs/internals/lease.md");
  const groupLease = await read("docs/internals/group-lease.md");
  const rules: Record<string, Rule> = {};
  for (const [, name = "", title = "", text = ""] of lease.matchAll(
    /^- \*\*(L\d), ([^.]+)\.\*\* ([^]*?)(?=\n- |\n\n)/gmu,
  ))
    rules[name] = { title: `Rule ${name}, ${title}`, text: toPlainText(text), page: "internals/lease.md#rules" };
  for (const [, name = "", text = ""] of groupLease.matchAll(/^### ([GR]\d)\n\n([^]*?)(?=\n##)/gmu))
    rules[name] = {
      title: `Rule ${name}`,
      text: toPlainText(text),
      page: `internals/group-lease.md#${name.toLowerCase()}`,
    };
  for (const [name, title, page] of [
    ["fence", "Fencing tokens", "guides/fencing-tokens.md"],
    ["clocks", "Clocks", "internals/lease.md#clocks"],
    ["members", "Membership", "internals/membership.md"],
  ] as const) {
    const [file = "", section = ""] = page.split("#");
    const parts = (await read(`docs/${file}`)).split("\n\n");
    const text = parts[parts.findIndex((part) => part.toLowerCase() === `## ${section}`) + 1 || 1] ?? "";
    rules[name] = { title, text: toPlainText(text), page };
  }
  return rules;
}

async function buildScript(docs: string): Promise<string> {
  const common = { bundle: true, write: false, target: BROWSERS, logLevel: "warning" } as const;
  const transpiled = await build({
    ...common,
    entryPoints: [join(import.meta.dirname, "main.ts")],
    format: "esm",
    supported: { "async-await": false },
    define: { RULES: JSON.stringify(await readRules()), DOCS: JSON.stringify(docs) },
    plugins: [deterministicPromises],
  });
  const bundled = await build({
    ...common,
    stdin: { contents: transpiled.outputFiles[0]?.text ?? "", resolveDir: ROOT },
    format: "iife",
    inject: [PROMISES],
    minify: true,
  });
  return bundled.outputFiles[0]?.text ?? "";
}

/** The path that the documentation links to. */
export const PLAYGROUND = join(ROOT, "docs", "playground.html");

/**
 * @param run A simulation run packed by replay.ts. If it is empty, the page is interactive and offers the scenarios.
 */
export async function writePlayground(path: string, run = ""): Promise<void> {
  const script = await buildScript(relative(dirname(resolve(path)), join(ROOT, "docs")) || ".");
  const page = await assemble("playground/index.html", "playground/style.css", script);
  await writeFile(path, page.replace("run here", run));
}

if (import.meta.main) {
  await writePlayground(PLAYGROUND);
  console.log(`Open this URL in a browser: ${pathToFileURL(PLAYGROUND).href}`);
}
