/** Runs the tests of the Go client's fence, in the directory go, on each kind of database. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPgBouncer, startPgBouncer } from "../../process/support/pgbouncer.ts";
import { missingPostgres, Postgres } from "../../process/support/postgres.ts";
import { missingProgram } from "../../support/example-worker.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { prepareEndings } from "./endings.ts";

/** Compiling the standard library and the drivers costs far more than the tests. go-static.test.ts runs `go vet`. */
const BUILD_FLAGS = ["-race", "-vet=off", "-gcflags=all=-N -l -dwarf=false"];
const PASSED = /^ok\s+\S+\s+[\d.]+s$/mu;

function missingGo(): string | null {
  const missing = missingProgram(["go", "gcc"]);
  return missing === null ? null : `needs ${missing}`;
}

/** Returns all output of `go test`. */
async function testWith(server: Postgres | MariaDb, driver: string, dsn: string, tests = "."): Promise<string> {
  const endings = await prepareEndings(server);
  const env = { ...process.env, ...endings, CGO_ENABLED: "1", CC: "gcc", FENCE_DRIVER: driver, FENCE_DSN: dsn };
  const options = { cwd: join(import.meta.dirname, "go"), env };
  return new Promise((resolve) => {
    execFile(
      "go",
      ["test", ...BUILD_FLAGS, `-timeout=${HANG_TIMEOUT_MS}ms`, "-count=1", "-failfast", "-run", tests, "."],
      options,
      (_error, stdout, stderr) => {
        resolve(`${stdout}${stderr}`);
      },
    );
  });
}

async function startPostgres(): Promise<Postgres> {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  return postgres;
}

describe("the Go client's fence", () => {
  it("works on PostgreSQL", async (context) => {
    const missing = missingGo() ?? missingPostgres();
    context.skip(missing !== null, missing ?? "");
    const postgres = await startPostgres();
    expect(await testWith(postgres, "pgx", `${postgres.url}?sslmode=disable`)).toMatch(PASSED);
  });

  it("works with lib/pq", async (context) => {
    const missing = missingGo() ?? missingPostgres();
    context.skip(missing !== null, missing ?? "");
    const postgres = await startPostgres();
    const tests = "RowsAreOpen|ASuccessorEnds";
    expect(await testWith(postgres, "postgres", `${postgres.url}?sslmode=disable`, tests)).toMatch(PASSED);
  });

  it("works through PgBouncer in transaction mode", async (context) => {
    const missing = missingGo() ?? missingPostgres() ?? missingPgBouncer();
    context.skip(missing !== null, missing ?? "");
    const postgres = await startPostgres();
    const pgBouncer = await startPgBouncer(postgres);
    onTestFinished(() => pgBouncer.stop());
    // By default, pgx names its prepared statements, which PgBouncer supports only from version 1.21.
    const dsn = `${pgBouncer.url}?sslmode=disable&default_query_exec_mode=exec`;
    expect(await testWith(postgres, "pgx", dsn)).toMatch(PASSED);
  });

  it("works on MariaDB", async (context) => {
    const missing = missingGo() ?? missingMariaDb();
    context.skip(missing !== null, missing ?? "");
    const mariaDb = await MariaDb.start();
    onTestFinished(() => mariaDb.stop());
    const { user, host, port, database } = mariaDb;
    expect(await testWith(mariaDb, "mysql", `${user}@tcp(${host}:${port})/${database}?charset=utf8mb4`)).toMatch(
      PASSED,
    );
  });
});
