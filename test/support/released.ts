/**
 * What released versions of tenure left behind: a program, the data directory of a member of a group, and frames
 * between peers (test/compat/released).
 */
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";

/** Disk format 1 and peer protocol 2, then disk format 3 and peer protocol 4. */
export type Released = "0.1.0-cf04f66" | "0.1.0-dfe0d0e" | "0.2.0" | "0.3.0" | "0.4.0" | "0.5.0";

export const releasedPath = (version: Released, part: string): string =>
  join(import.meta.dirname, "../compat/released", version, part);

/** Unpacks its bundle into `directory`. Returns the path of the program. */
export async function unpackProgram(version: Released, directory: string): Promise<string> {
  const path = join(directory, `tenure-${version}.cjs`);
  await writeFile(path, brotliDecompressSync(await readFile(releasedPath(version, "main.js.br"))));
  return path;
}

/** A copy of its data directory, for app-0. */
export async function copyDirectory(version: Released, to: string): Promise<void> {
  await cp(releasedPath(version, "directory"), to, { recursive: true });
}
