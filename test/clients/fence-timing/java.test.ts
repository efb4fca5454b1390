/** Runs the tests of the Java fence in which a healthy holder must stay within a short idle timeout. */
import { describe, it, onTestFinished } from "vitest";
import { MariaDb } from "../../process/support/mariadb.ts";
import { Postgres } from "../../process/support/postgres.ts";
import { expectTestsToPass, missing } from "../fence/java-cases.ts";

describe.skipIf(missing !== null)("the Java fence (needs javac, mvn and the databases)", () => {
  it.for([
    ["PostgreSQL", Postgres],
    ["MariaDB", MariaDb],
  ] as const)("applies short timeouts in %s", async ([, database]) => {
    const server = await database.start();
    onTestFinished(() => server.stop());
    await expectTestsToPass(["TimedFenceTest"], server);
  });
});
