/** Installs Python packages for test programs into virtual environments that are cached in .cache/tools. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { TOOLS } from "../../../scripts/tools.ts";

/** A driver for PostgreSQL. */
export const PSYCOPG = ["psycopg[binary]==3.3.10"];
export const INSTALL_TIMEOUT_MS = 240_000;
const run = promisify(execFile);

const environmentOf = (packages: readonly string[]): string =>
  join(TOOLS, ["python", ...packages].join("-").replaceAll("==", "-"));

/** Returns the interpreter of the environment that has these packages. */
export function pythonWith(packages: readonly string[]): string {
  return join(environmentOf(packages), "bin", "python");
}

/** Creates the environment if it does not exist. Returns why that failed, or null on success. */
export async function installPython(packages: readonly string[]): Promise<string | null> {
  if (existsSync(pythonWith(packages))) return null;
  const made = `${environmentOf(packages)}-${process.pid}`;
  const pip = ["-m", "pip", "install", "--quiet", "--disable-pip-version-check"];
  try {
    await run("python3", ["-m", "venv", made]);
    await run(join(made, "bin", "python"), [...pip, ...packages], { timeout: INSTALL_TIMEOUT_MS });
    await rename(made, environmentOf(packages));
    return null;
  } catch (error) {
    await rm(made, { recursive: true, force: true });
    // Another test file may have created the same environment meanwhile.
    if (existsSync(pythonWith(packages))) return null;
    return `needs ${packages.join(", ")} (${String(error).split("\n")[0]})`;
  }
}
