/** Runs the JUnit tests of the Java client's SQL fence on PostgreSQL, through PgBouncer, and on MariaDB. */
import { describe, it, onTestFinished } from "vitest";
import { MariaDb } from "../../process/support/mariadb.ts";
import { startPgBouncer } from "../../process/support/pgbouncer.ts";
import { Postgres } from "../../process/support/postgres.ts";
import { expectTestsToPass, missing } from "./java-cases.ts";

const CLASSES = ["FenceTest", "SpringFenceTest", "SpringTransactionTest"];

describe.skipIf(missing !== null)("the Java fence (needs javac, mvn and the databases)", () => {
  it("works on PostgreSQL", async () => {
    const postgres = await Postgres.start();
    onTestFinished(() => postgres.stop());
    await expectTestsToPass(CLASSES, postgres);
  });

  it("works through PgBouncer in transaction mode", async () => {
    const postgres = await Postgres.start("default_transaction_isolation=serializable");
    onTestFinished(() => postgres.stop());
    const pgBouncer = await startPgBouncer(postgres);
    onTestFinished(() => pgBouncer.stop());
    await expectTestsToPass(["FenceTest"], postgres, pgBouncer);
  });

  it("works on MariaDB", async () => {
    const mariaDb = await MariaDb.start();
    onTestFinished(() => mariaDb.stop());
    await expectTestsToPass(CLASSES, mariaDb);
  });
});
