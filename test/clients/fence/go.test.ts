/** Runs the tests of the Go client's fence, in the directory go, on each kind of database. */
import { describe, expect, it, onTestFinished } from "vitest";
import { MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPgBouncer, startPgBouncer } from "../../process/support/pgbouncer.ts";
import { missingPostgres, Postgres } from "../../process/support/postgres.ts";
import { dsnOf, missingGo, PASSED, testWith } from "./go-cases.ts";

async function startPostgres(...settings: readonly string[]): Promise<Postgres> {
  const postgres = await Postgres.start(...settings);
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
    const tests = "-run=RowsAreOpen|ASuccessorEnds|ClaimsAtReadCommitted";
    expect(await testWith(postgres, "postgres", `${postgres.url}?sslmode=disable`, tests)).toMatch(PASSED);
  });

  it("works through PgBouncer in transaction mode", async (context) => {
    const missing = missingGo() ?? missingPostgres() ?? missingPgBouncer();
    context.skip(missing !== null, missing ?? "");
    const postgres = await startPostgres("default_transaction_isolation=serializable");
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
    expect(await testWith(mariaDb, "mysql", dsnOf(mariaDb))).toMatch(PASSED);
  });
});
