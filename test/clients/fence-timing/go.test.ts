/** Runs the tests of the Go fence in which a healthy holder must stay within a short idle timeout. */
import { expect, it, onTestFinished } from "vitest";
import { MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPostgres, Postgres } from "../../process/support/postgres.ts";
import { dsnOf, missingGo, PASSED, testWith, TIMED_TESTS } from "../fence/go-cases.ts";

it("applies short timeouts in PostgreSQL and MariaDB", async (context) => {
  const missing = missingGo() ?? missingPostgres() ?? missingMariaDb();
  context.skip(missing !== null, missing ?? "");
  const selection = `-run=${TIMED_TESTS}`;
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  expect(await testWith(postgres, "pgx", `${postgres.url}?sslmode=disable`, selection)).toMatch(PASSED);
  const mariaDb = await MariaDb.start();
  onTestFinished(() => mariaDb.stop());
  expect(await testWith(mariaDb, "mysql", dsnOf(mariaDb), selection)).toMatch(PASSED);
});
