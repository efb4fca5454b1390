/** Repeats the fence's tests with PostgreSQL 18 and MySQL 8.4 in place of Debian's PostgreSQL and MariaDB. */
import { execFileSync } from "node:child_process";
import { chmodSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { SERVERS, toolSkipReason } from "../../scripts/tools.ts";
import { MariaDb } from "../process/support/mariadb.ts";
import { Postgres } from "../process/support/postgres.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { dsnOf, missingGo, PASSED, testWith } from "./fence/go-cases.ts";
import { expectTestsToPass, missing as missingJava } from "./fence/java-cases.ts";
import { expectCasesToPass, requireDrivers } from "./fence/python-cases.ts";

const missing = toolSkipReason("postgresql", "mysql") ?? missingGo() ?? missingJava;

/**
 * PostgreSQL runs as an unprivileged user, who may have no access to the checkout. Its programs contain the path of
 * their environment, so the copies get another path of the same length.
 */
function relocatePostgres(target: string): void {
  const paths = [SERVERS.postgresql, realpathSync(SERVERS.postgresql)];
  chmodSync(target, 0o755);
  execFileSync("cp", ["-R", ...["bin", "lib", "share"].map((name) => join(SERVERS.postgresql, name)), target]);
  for (const program of ["initdb", "postgres"].map((name) => join(target, "bin", name))) {
    let bytes = readFileSync(program, "latin1");
    for (const path of paths.filter(({ length }) => length >= target.length)) {
      bytes = bytes.replaceAll(path, target.padEnd(path.length, "/"));
    }
    writeFileSync(program, bytes, "latin1");
  }
}

describe.skipIf(missing !== null)(`newer servers (${missing ?? "from conda-forge"})`, () => {
  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    relocatePostgres(directory.path);
    Postgres.useProgramsIn(join(directory.path, "bin"));
    MariaDb.useMySqlIn(join(SERVERS.mysql, "bin"));
    return directory.remove;
  });

  describe("the function", async () => void (await import("../process/fence-function.test.ts")));
  describe("TypeScript", async () => void (await import("./fence/typescript.test.ts")));

  describe.for([
    { title: "PostgreSQL", database: Postgres, version: /^PostgreSQL 18\./u },
    { title: "MySQL", database: MariaDb, version: /^8\.4\./u },
  ])("$title", ({ database, version }) => {
    requireDrivers();

    async function start(): Promise<Postgres | MariaDb> {
      const server = await database.start();
      onTestFinished(() => server.stop());
      expect(await server.query("SELECT version()")).toMatch(version);
      return server;
    }

    it("passes the tests of Go", async () => {
      const server = await start();
      const [driver, dsn] =
        server instanceof MariaDb ? ["mysql", dsnOf(server)] : ["pgx", `${server.url}?sslmode=disable`];
      expect(await testWith(server, driver, dsn)).toMatch(PASSED);
    });
    it("passes the tests of Java", async () => expectTestsToPass(["FenceTest"], await start()));
    it("passes the tests of Python", async () => expectCasesToPass(await start()));
  });
});
