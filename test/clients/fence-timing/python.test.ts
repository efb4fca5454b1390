/** Runs the tests of the Python fence in which a healthy holder must stay within a short idle timeout or lease. */
import { it, onTestFinished } from "vitest";
import { MariaDb } from "../../process/support/mariadb.ts";
import { Postgres } from "../../process/support/postgres.ts";
import { expectCasesToPass, requireDrivers } from "../fence/python-cases.ts";

requireDrivers();

it.for([
  ["PostgreSQL", Postgres],
  ["MariaDB", MariaDb],
] as const)("applies short timeouts in %s", async ([, database]) => {
  const server = await database.start();
  onTestFinished(() => server.stop());
  await expectCasesToPass(server, { TIMED: "true" });
});
