/**
 * Access to the artifacts of released versions in test/compat/released: the program and a member's data directory.
 * The released client libraries are in test/clients/released.
 */
import { cp, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";
import { VERSIONS } from "../compat/released/support/versions.ts";

/** The name of a directory in test/compat/released. */
export type Released = string;

/** The recorded releases from `first` on, oldest first. */
export function releasesSince(first: Released): readonly Released[] {
  if (!VERSIONS.includes(first)) throw new Error(`${first} is not a recorded release`);
  return VERSIONS.slice(VERSIONS.indexOf(first));
}

export const releasedPath = (version: Released, part: string): string =>
  join(import.meta.dirname, "../compat/released", version, part);

/** Unpacks the release's bundle into `directory` and returns the path of the program. */
export async function unpackProgram(version: Released, directory: string): Promise<string> {
  const path = join(directory, `tenure-${version}.cjs`);
  await writeFile(path, brotliDecompressSync(await readFile(releasedPath(version, "main.js.br"))));
  return path;
}

/** Copies the release's data directory, which belongs to app-0. */
export async function copyDirectory(version: Released, to: string): Promise<void> {
  await cp(releasedPath(version, "directory"), to, { recursive: true });
}
