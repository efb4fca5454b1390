/** Access to the artifacts of the last release, which `npm run record` stores in test/compat/last-release. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { brotliDecompressSync } from "node:zlib";

export const LAST_RELEASE = join(import.meta.dirname, "../compat/last-release");

export const RELEASED_VERSION = readFileSync(join(LAST_RELEASE, "version"), "utf8").trim();

type Artifact =
  | "main.js.br"
  | "simulation.js.br"
  | "chart.tar.gz"
  | "inject-chart.tar.gz"
  | "clients.tar.gz"
  | "client-tests.tar.gz"
  | "frames.json"
  | "surface.json"
  | "breaks.yaml";

export const releasedPath = (artifact: Artifact): string => join(LAST_RELEASE, artifact);

/** Unpacks the sidecar's bundle into `directory`, and returns the path of the program. */
export async function unpackProgram(directory: string): Promise<string> {
  const path = join(directory, `tenure-${RELEASED_VERSION}.cjs`);
  await writeFile(path, brotliDecompressSync(await readFile(releasedPath("main.js.br"))));
  return path;
}

/** Unpacks the client libraries, tenure-run and the scenario drivers into `directory`, in the repository's layout. */
export function unpackClients(directory: string): void {
  execFileSync("tar", ["-xzf", releasedPath("clients.tar.gz"), "-C", directory]);
}
