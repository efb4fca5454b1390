/** Runs python_fence.py, which tests the Python fence with every supported kind of connection, on real databases. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { MariaDb } from "../../process/support/mariadb.ts";
import { startPgBouncer } from "../../process/support/pgbouncer.ts";
import { Postgres } from "../../process/support/postgres.ts";
import { recipe } from "../../support/chart/recipes.ts";
import { createTemporaryDirectory } from "../../support/temporary-directory.ts";
import { expectCasesToPass, requireDrivers, runPython } from "./python-cases.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const GUIDE = "docs/guides/fencing-tokens.md";

const read = (page: string): string => readFileSync(join(ROOT, page), "utf8");

requireDrivers();

it("fences transactions in PostgreSQL", async () => {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  await expectCasesToPass(postgres);
});

it("fences transactions through PgBouncer", async () => {
  const postgres = await Postgres.start("default_transaction_isolation=serializable");
  onTestFinished(() => postgres.stop());
  const pooler = await startPgBouncer(postgres);
  onTestFinished(() => pooler.stop());
  await expectCasesToPass(postgres, { DATABASE_URL: pooler.url, POOLED: "true" });
});

it("fences transactions in MariaDB", async () => {
  const mariaDb = await MariaDb.start();
  onTestFinished(() => mariaDb.stop());
  await expectCasesToPass(mariaDb);
});

it("lets the guide's deposit report whether it was stored", async () => {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  await postgres.query(/^CREATE TABLE tenure_fence .*/mu.exec(read(GUIDE))?.[0] ?? "");

  const { stdout } = await runPython(["deposit.py", recipe("deposit", GUIDE)], { DATABASE_URL: postgres.url });
  expect(JSON.parse(stdout)).toEqual({ held: [true, 1], lost: [true, 2], superseded: [false, 2] });
});

it("is kept by generated migrations if it is installed as in the guide", async () => {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  const directory = await createTemporaryDirectory();
  onTestFinished(directory.remove);
  const [install = "false"] = /^psql .*fence\.sql.*$/mu.exec(read(GUIDE)) ?? [];
  const [, filter = ""] = /`include_name=(.*?)`/u.exec(read("docs/reference/sql-fence.md")) ?? [];
  const env = { DATABASE_URL: postgres.url };
  await promisify(execFile)("sh", ["-c", install], { env: { ...process.env, ...env }, cwd: ROOT });

  const { stdout } = await runPython(["migrations.py", filter], env, directory.path);
  expect(JSON.parse(stdout)).toEqual({
    django: ["CreateModel"],
    alembic: ["CreateTableOp account"],
    alembicWithSearchPath: ["DropTableOp tenure_fence"],
    alembicWithSearchPathAndFilter: [],
  });
  expect(await postgres.query("SELECT tenure.tenure_fence('billing', '', 7)")).toBe("7");
});
