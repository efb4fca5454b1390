/**
 * Builds a self-contained HTML page with inline CSS and JavaScript, and a Content Security Policy that allows no
 * others.
 */
import { createHash } from "node:crypto";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { build } from "esbuild";

export const BROWSERS = "es2022";

const ROOT = dirname(import.meta.dirname);

/** Inlines the stylesheet at `css` and the script `code` into the placeholders of the template at `html`. */
export async function assemble(html: string, css: string, code: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [join(ROOT, css)],
    bundle: true,
    minify: true,
    write: false,
    logLevel: "silent",
  });
  const style = outputFiles[0]?.text ?? "";
  const hash = (text: string): string => `'sha256-${createHash("sha256").update(text).digest("base64")}'`;
  const policy = [
    "default-src 'none'",
    `script-src ${hash(code)}`,
    `style-src ${hash(style)}`,
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "require-trusted-types-for 'script'",
  ];
  const page = await readFile(join(ROOT, html), "utf8");
  return page
    .replace("policy here", () => policy.join("; "))
    .replace(/(?<=<style>)[^]*?(?=<\/style>)/u, () => style)
    .replace(/(?<=<script>)[^]*?(?=<\/script>)/u, () => code);
}

/** Bundles the entry point at the path `code`, and assembles the page around it. */
export async function buildPage(html: string, css: string, code: string): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: [join(ROOT, code)],
    bundle: true,
    minify: true,
    write: false,
    target: BROWSERS,
    format: "iife",
    logLevel: "silent",
  });
  return assemble(html, css, outputFiles[0]?.text ?? "");
}

/** The status page of the sidecar. */
export function buildStatusPage(): Promise<string> {
  return buildPage("src/cli/page/status.html", "src/cli/page/status.css", "src/cli/page/status.ts");
}
