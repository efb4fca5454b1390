/**
 * `npm run record`: dates the version in the changelogs. Unless it is a pre-release, also records it for the
 * compatibility tests of the next version, and regenerates docs/playground.html. The record replaces
 * test/compat/last-release, and adds the data that the version stores to test/compat/formats.
 */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { brotliCompressSync } from "node:zlib";
import { build } from "esbuild";
import { PLAYGROUND, writePlayground } from "../../playground/build.ts";
import { messageOf } from "../../src/base/errors.ts";
import { buildDist } from "../build.ts";
import { archiveLibraries, archiveTests } from "./client-archives.ts";
import { readNames, ROOT } from "./names.ts";
import { surfaceOf } from "./surface.ts";
import { readTree } from "./tree.ts";

const CHANGELOGS = ["CHANGELOG.md", "charts/tenure/CHANGELOG.md"].map((path) => join(ROOT, path));
const COMPAT = join(ROOT, "test/compat");
const MAIN = join(ROOT, "dist/main.js");
const NO_BREAKS = `# The facts of surface.json that no longer hold. Each break has its upgrade step in a changelog.
# An entry has the keys facts, which is a regular expression, and reason.
`;

/** Returns a script that defines `simulation` as the exports of the adapter for simulated rolling updates. */
async function bundleSimulation(): Promise<string> {
  const { outputFiles } = await build({
    entryPoints: ["test/simulation/black-box/current.ts"],
    absWorkingDir: ROOT,
    bundle: true,
    platform: "node",
    format: "iife",
    globalName: "simulation",
    banner: { js: '"use strict";' },
    write: false,
  });
  return outputFiles.map(({ text }) => text).join("");
}

async function writeRelease(folder: string, version: string): Promise<void> {
  const write = (name: string, content: string | Buffer): void => writeFileSync(join(folder, name), content);
  const archiveChart = (name: string, chart: string): unknown =>
    execFileSync("tar", ["-czf", join(folder, name), "-C", join(ROOT, "charts"), chart]);

  mkdirSync(folder);
  write("version", `${version}\n`);
  write("main.js.br", brotliCompressSync(readFileSync(MAIN)));
  write("simulation.js.br", brotliCompressSync(await bundleSimulation()));
  archiveChart("chart.tar.gz", "tenure");
  archiveChart("inject-chart.tar.gz", "tenure-inject");
  archiveLibraries(ROOT, join(folder, "clients.tar.gz"));
  archiveTests(ROOT, join(folder, "client-tests.tar.gz"));

  const surface = [...surfaceOf(readTree())].toSorted(([a], [b]) => (a < b ? -1 : 1));
  write("surface.json", `[\n${surface.map((fact) => JSON.stringify(fact)).join(",\n")}\n]\n`);
  write("frames.json", readFileSync(join(ROOT, "test/golden/wire.json")));
  write("breaks.yaml", NO_BREAKS);
}

async function recordFixtures(version: string): Promise<void> {
  // Everything is written elsewhere first, so that a failure leaves the previous release in place.
  const staging = mkdtempSync(join(tmpdir(), "tenure-record-"));
  process.once("exit", () => rmSync(staging, { recursive: true, force: true }));
  await buildDist();
  await writeRelease(join(staging, "last-release"), version);
  execFileSync(process.execPath, [join(COMPAT, "support/record-formats.ts"), MAIN, join(staging, "formats", version)]);
  await writePlayground(PLAYGROUND);

  rmSync(join(COMPAT, "last-release"), { recursive: true });
  cpSync(staging, COMPAT, { recursive: true, force: false });
}

/** Returns the changelog with today's date in the heading of the version, whose section must have entries. */
function dated(path: string, version: string): string {
  const heading = `\n## ${version} - unreleased\n`;
  const [before, after] = readFileSync(path, "utf8").split(heading);
  if (after === undefined) {
    throw new Error(`${path} has no heading "${heading.trim()}": run \`npm run set-version\` with the next version`);
  }
  if (/^\s*(?:## |$)/u.test(after)) throw new Error(`${path} has no entries for ${version}: describe the changes`);
  return `${before}${heading.replace("unreleased", new Date().toISOString().slice(0, 10))}${after}`;
}

async function recordRelease(args: readonly string[]): Promise<void> {
  if (args.length > 0) throw new Error("expected no arguments\nusage: npm run record");
  const { version, isPrerelease } = readNames();
  const changelogs = CHANGELOGS.map((path) => [path, readFileSync(path), dated(path, version)] as const);
  try {
    // The dates come first, because the recorded chart contains its changelog.
    for (const [path, , text] of changelogs) writeFileSync(path, text);
    if (!isPrerelease) await recordFixtures(version);
  } catch (error) {
    for (const [path, original] of changelogs) writeFileSync(path, original);
    throw error;
  }
  console.log(`${isPrerelease ? "Dated" : "Dated and recorded"} ${version}. Commit the changes.`);
}

if (import.meta.main) {
  try {
    await recordRelease(process.argv.slice(2));
  } catch (error) {
    console.error(messageOf(error));
    process.exitCode = 1;
  }
}
