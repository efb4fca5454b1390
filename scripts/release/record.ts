/**
 * `npm run record`: dates the version in the changelogs. Unless it is a pre-release, also records it for the
 * compatibility tests of later versions, in test/compat/released and test/clients/released, and regenerates
 * docs/playground.html. The tests find the recorded releases by themselves.
 *
 * A recorded release must never change, so each has a checksum in test/compat/released/checksums.json.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { brotliCompressSync } from "node:zlib";
import { build } from "esbuild";
import { PLAYGROUND, writePlayground } from "../../playground/build.ts";
import { messageOf } from "../../src/base/errors.ts";
import { buildDist } from "../build.ts";
import { archiveLibraries, archiveTests, clientArchivePath } from "./client-archives.ts";
import { checksums, record, RELEASED } from "./history.ts";
import { readNames, ROOT } from "./names.ts";
import { surfaceOf } from "./surface.ts";
import { readTree } from "./tree.ts";

const CHANGELOGS = ["CHANGELOG.md", "charts/tenure/CHANGELOG.md"].map((path) => join(ROOT, path));
const CHECKSUMS = join(RELEASED, "checksums.json");
const RECORD_DIRECTORY = join(ROOT, "test/compat/record-directory.ts");
const MAIN = join(ROOT, "dist/main.js");

/**
 * Hashes the paths and contents of all files under a release's directory, and its share of the data that history.ts
 * stores. A file may link to an earlier release's.
 */
export function checksumOf(folder: string, surface: readonly unknown[], frames: readonly unknown[]): string {
  const hash = createHash("sha256").update(JSON.stringify([surface, frames]));
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => !entry.isDirectory());
  const paths = files.map(({ parentPath, name }) => join(parentPath, name).slice(folder.length + 1));
  for (const path of paths.toSorted()) {
    const bytes = readFileSync(join(folder, path));
    hash.update(`${path}\0${bytes.length}\0`).update(bytes);
  }
  return hash.digest("hex");
}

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

async function writeRelease(folder: string): Promise<void> {
  await buildDist();
  writeFileSync(join(folder, "main.js.br"), brotliCompressSync(readFileSync(MAIN)));
  writeFileSync(join(folder, "simulation.js.br"), brotliCompressSync(await bundleSimulation()));
  execFileSync(process.execPath, [RECORD_DIRECTORY, join(folder, "directory")]);
  const { status, stderr } = spawnSync("tar", [
    "-czf",
    join(folder, "chart.tar.gz"),
    "-C",
    join(ROOT, "charts"),
    "tenure",
  ]);
  if (status !== 0) throw new Error(`tar: ${String(stderr)}`);
}

async function recordFixtures(version: string): Promise<void> {
  const folder = join(RELEASED, version);
  if (existsSync(folder)) throw new Error(`${folder} already exists, and a recorded release must not change`);
  // Write to a temporary directory and rename it, so that a failure leaves no partial release.
  const unfinished = mkdtempSync(join(RELEASED, "unfinished-"));
  process.once("exit", () => rmSync(unfinished, { recursive: true, force: true }));
  await writePlayground(PLAYGROUND);
  await writeRelease(unfinished);
  archiveLibraries(ROOT, clientArchivePath(version, "libraries"));
  archiveTests(ROOT, clientArchivePath(version, "tests"));
  const surface = [...surfaceOf(readTree())].toSorted(([a], [b]) => (a < b ? -1 : 1));
  const frames = JSON.parse(readFileSync(join(ROOT, "test/compat/golden/wire.json"), "utf8")) as unknown[];
  renameSync(unfinished, folder);
  record("surface", version, surface);
  record("frames", version, frames);
  const all = { ...checksums(), [version]: checksumOf(folder, surface, frames) };
  writeFileSync(CHECKSUMS, `${JSON.stringify(all, null, 2)}\n`);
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
