/** Installs Python packages into virtual environments that are cached in .cache/tools. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { TOOLS } from "./tools.ts";

/** A limit that only a hang reaches, even on an overloaded machine. */
const INSTALL_TIMEOUT_MS = 600_000;

const run = promisify(execFile);

/** Links the interpreter's own pip into the environment, because installing another copy takes several seconds. */
const CREATE_ENVIRONMENT = `import os, pip, sys, sysconfig, venv
venv.create(sys.argv[1], symlinks=True)
os.symlink(pip.__path__[0], os.path.join(sysconfig.get_path("purelib", "venv", {"base": sys.argv[1]}), "pip"))`;

/** The name includes the project's Python version, so that a cached environment of another version is not used. */
const environmentOf = (packages: readonly string[]): string =>
  join(TOOLS, ["python3.15", ...packages].join("-").replaceAll("==", "-"));

/** Returns the interpreter of the environment that has these packages. */
export function pythonWith(packages: readonly string[]): string {
  return join(environmentOf(packages), "bin", "python");
}

const installations = new Map<string, Promise<string | null>>();

/** Creates the environment if it does not exist. Returns why that failed, or null on success. */
export function installPython(packages: readonly string[]): Promise<string | null> {
  const key = environmentOf(packages);
  const installation = installations.get(key) ?? install(packages).finally(() => installations.delete(key));
  installations.set(key, installation);
  return installation;
}

async function install(packages: readonly string[]): Promise<string | null> {
  if (existsSync(pythonWith(packages))) return null;
  const made = `${environmentOf(packages)}-${process.pid}`;
  const pip = ["-m", "pip", "install", "--quiet", "--disable-pip-version-check"];
  try {
    await run("python3", ["-c", CREATE_ENVIRONMENT, made]);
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
