/**
 * Records a release for the compatibility tests of later versions. Once a version is final, run
 * `node scripts/release/record.ts --write` to add it to test/compat/released, to write the archives in
 * test/clients/released, and to regenerate docs/playground.html.
 *
 * A recorded release must never change, so each has a checksum in test/compat/released/checksums.json.
 */
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { cp } from "node:fs/promises";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliCompressSync } from "node:zlib";
import { PLAYGROUND, writePlayground } from "../../playground/build.ts";
import { LocalGroup } from "../../test/support/local-group.ts";
import { clientArchivePath } from "../../test/support/released.ts";
import { readTree } from "../../test/tidy/support/tree.ts";
import { buildDist } from "../build.ts";
import { archiveLibraries, archiveTests } from "./client-archives.ts";
import { checksums, record, RELEASED } from "./history.ts";
import { surfaceOf } from "./surface.ts";

const ROOT = dirname(fileURLToPath(new URL("../../package.json", import.meta.url)));
const CHECKSUMS = join(RELEASED, "checksums.json");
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

async function writeRelease(folder: string): Promise<void> {
  await buildDist();
  writeFileSync(join(folder, "main.js.br"), brotliCompressSync(readFileSync(MAIN)));
  await recordDataDirectory(join(folder, "directory"));
  const { status, stderr } = spawnSync("tar", [
    "-czf",
    join(folder, "chart.tar.gz"),
    "-C",
    join(ROOT, "charts"),
    "tenure",
  ]);
  if (status !== 0) throw new Error(`tar: ${String(stderr)}`);
}

/** Runs a group through three tenures, and copies the data directory of one member. */
async function recordDataDirectory(into: string): Promise<void> {
  const group = await LocalGroup.start({ size: 3 });
  try {
    let holder = await group.untilFormed();
    for (let round = 0; round < 2; round += 1) {
      await holder.request("POST", "/resign");
      holder = await group.untilAgreed(holder.name);
    }
    await Promise.all(group.members.map((member) => member.crash()));
    await cp(group.dataDir("app-0"), into, { recursive: true });
  } finally {
    await group.stop();
  }
}

if (import.meta.main) {
  const { version } = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as { readonly version: string };
  const folder = join(RELEASED, version);
  if (!process.argv.includes("--write")) {
    console.log(`run with --write to create ${folder} and regenerate the playground`);
  } else if (existsSync(folder)) {
    console.error(`${folder} already exists, and a recorded release must not change; increase the version`);
    process.exitCode = 1;
  } else {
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
    console.log(`wrote ${folder}, the client archives and ${PLAYGROUND}`);
  }
}
