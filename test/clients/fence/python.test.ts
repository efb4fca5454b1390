/** Runs python_fence.py, which tests the Python fence with every supported kind of connection, on real databases. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { devNull } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { beforeAll, beforeEach, expect, it, onTestFinished } from "vitest";
import { MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPgBouncer, startPgBouncer } from "../../process/support/pgbouncer.ts";
import { missingPostgres, Postgres } from "../../process/support/postgres.ts";
import {
  DATABASE_PACKAGES,
  INSTALL_TIMEOUT_MS,
  installPython,
  pythonWith,
} from "../../process/support/python-packages.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { prepareEndings } from "./endings.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const PYTHONPATH = join(ROOT, "clients", "python", "src");
const OPTIONS = { timeout: 180_000 };

let missing: string | null = null;
beforeAll(async () => {
  missing = missingPostgres() ?? missingPgBouncer() ?? missingMariaDb() ?? (await installPython(DATABASE_PACKAGES));
}, INSTALL_TIMEOUT_MS);
beforeEach((context) => context.skip(missing !== null, missing ?? ""));

async function runCases(env: Readonly<Record<string, string>>): Promise<string> {
  const args = ["-B", join(import.meta.dirname, "python_fence.py")];
  // The servers have no TLS, but PyMySQL would load all trusted certificates for each connection.
  const options = { ...OPTIONS, env: { ...process.env, PYTHONPATH, SSL_CERT_FILE: devNull, ...env } };
  return (await promisify(execFile)(pythonWith(DATABASE_PACKAGES), args, options)).stderr;
}

const PASSED = /^Ran [1-9]\d+ tests .*\n\nOK$/mu;

it("fences transactions in PostgreSQL", OPTIONS, async () => {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  expect(await runCases({ ...(await prepareEndings(postgres)), DATABASE_URL: postgres.url })).toMatch(PASSED);
});

it("fences transactions through PgBouncer", OPTIONS, async () => {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  const pooler = await startPgBouncer(postgres);
  onTestFinished(() => pooler.stop());
  const endings = await prepareEndings(postgres);
  expect(await runCases({ ...endings, DATABASE_URL: pooler.url, POOLED: "true" })).toMatch(PASSED);
});

it("fences transactions in MariaDB", OPTIONS, async () => {
  const mariaDb = await MariaDb.start();
  onTestFinished(() => mariaDb.stop());
  expect(await runCases({ ...(await prepareEndings(mariaDb)), DATABASE_URL: mariaDb.url })).toMatch(PASSED);
});

it("is kept by generated migrations if it is installed as in the guide", OPTIONS, async () => {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  const directory = await createTemporaryDirectory();
  onTestFinished(directory.remove);
  const guide = readFileSync(join(ROOT, "docs", "guides", "fencing-tokens.md"), "utf8");
  const [install = "false"] = /^psql .*fence\.sql.*$/mu.exec(guide) ?? [];
  const [, filter = ""] = /`include_name=(.*?)`/u.exec(guide) ?? [];
  const options = { ...OPTIONS, env: { ...process.env, DATABASE_URL: postgres.url } };
  await promisify(execFile)("sh", ["-c", install], { ...options, cwd: ROOT });

  const args = ["-B", join(import.meta.dirname, "migrations.py"), filter];
  const { stdout } = await promisify(execFile)(pythonWith(DATABASE_PACKAGES), args, {
    ...options,
    cwd: directory.path,
  });
  expect(JSON.parse(stdout)).toEqual({
    django: ["CreateModel"],
    alembic: ["CreateTableOp account"],
    alembicWithSearchPath: ["DropTableOp tenure_fence"],
    alembicWithSearchPathAndFilter: [],
  });
  expect(await postgres.query("SELECT tenure.tenure_fence('billing', '', 7)")).toBe("7");
});
