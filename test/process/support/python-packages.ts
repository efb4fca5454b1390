/** Installs Python packages for test programs into virtual environments that are cached in .cache/tools. */
import { execFile } from "node:child_process";
import { existsSync } from "node:fs";
import { rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { promisify } from "node:util";
import { TOOLS } from "../../../scripts/tools.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";

// Installing a package costs more than most tests that use it, so the tests share these two environments.
export const DATABASE_PACKAGES = [
  "psycopg[binary]==3.3.10",
  "psycopg2-binary==2.9.13",
  "pymysql==1.2.4",
  "aiomysql==0.3.2",
  "sqlalchemy[asyncio]==2.1.10",
  "django==5.2.20",
  "alembic==1.20.1",
  "fastapi==0.168.4",
  "uvicorn==0.58.0",
];
export const WORKER_PACKAGES = [
  "celery==5.7.0",
  "apscheduler==3.11.4",
  "gunicorn==27.0.1",
  "uvicorn==0.58.0",
  "freezegun==1.5.5",
  "time-machine==3.6.0",
  "setuptools==84.2.1",
];
const run = promisify(execFile);

/** Links the interpreter's own pip into the environment, because installing another copy takes several seconds. */
const CREATE_ENVIRONMENT = `import os, pip, sys, sysconfig, venv
venv.create(sys.argv[1], symlinks=True)
os.symlink(pip.__path__[0], os.path.join(sysconfig.get_path("purelib", "venv", {"base": sys.argv[1]}), "pip"))`;

const environmentOf = (packages: readonly string[]): string =>
  join(TOOLS, ["python", ...packages].join("-").replaceAll("==", "-"));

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
    await run(join(made, "bin", "python"), [...pip, ...packages], { timeout: HANG_TIMEOUT_MS });
    await rename(made, environmentOf(packages));
    return null;
  } catch (error) {
    await rm(made, { recursive: true, force: true });
    // Another test file may have created the same environment meanwhile.
    if (existsSync(pythonWith(packages))) return null;
    return `needs ${packages.join(", ")} (${String(error).split("\n")[0]})`;
  }
}
