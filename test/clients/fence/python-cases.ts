/** Runs the Python programs in this directory. */
import { execFile } from "node:child_process";
import { devNull } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, beforeEach, expect } from "vitest";
import { type MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPgBouncer } from "../../process/support/pgbouncer.ts";
import { missingPostgres, type Postgres } from "../../process/support/postgres.ts";
import { installPython, pythonWith } from "../../../scripts/python.ts";
import { DATABASE_PACKAGES } from "../../process/support/python-packages.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { prepareEndings } from "./endings.ts";

type Environment = Readonly<Record<string, string>>;

const ENV = {
  ...process.env,
  PYTHONPATH: join(import.meta.dirname, "..", "..", "..", "clients", "python", "src"),
  PGCONNECT_TIMEOUT: String(HANG_TIMEOUT_MS / 1000),
  // The servers have no TLS, but PyMySQL would load all trusted certificates for each connection.
  SSL_CERT_FILE: devNull,
};

/** Installs the drivers, and skips the tests of the calling file if a driver or a database is missing. */
export function requireDrivers(): void {
  let missing: string | null = null;
  beforeAll(async () => {
    missing = missingPostgres() ?? missingPgBouncer() ?? missingMariaDb() ?? (await installPython(DATABASE_PACKAGES));
  });
  beforeEach((context) => context.skip(missing !== null, missing ?? ""));
}

export function runPython(
  [program, ...args]: readonly [string, ...string[]],
  env: Environment,
  cwd?: string,
): Promise<{ stdout: string; stderr: string }> {
  const options = { cwd, env: { ...ENV, ...env }, timeout: HANG_TIMEOUT_MS, killSignal: "SIGKILL" } as const;
  const command = ["-B", join(import.meta.dirname, program), ...args];
  return promisify(execFile)(pythonWith(DATABASE_PACKAGES), command, options);
}

export async function expectCasesToPass(server: Postgres | MariaDb, env: Environment = {}): Promise<void> {
  const all = { ...(await prepareEndings(server)), DATABASE_URL: server.url, ...env };
  // After a hang, the verbose output ends with the name of the test.
  const { stderr } = await runPython(["python_fence.py", "--verbose"], all);
  expect(stderr).toMatch(/^Ran [1-9]\d* tests .*\n\nOK$/mu);
}
