/** Runs the JUnit tests of the Java client's SQL fence on PostgreSQL, through PgBouncer, and on MariaDB. */
import { execFile } from "node:child_process";
import { globSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPgBouncer, startPgBouncer } from "../../process/support/pgbouncer.ts";
import { missingPostgres, Postgres } from "../../process/support/postgres.ts";
import { missingProgram } from "../../support/example-worker.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../../support/temporary-directory.ts";
import { downloadJars, JAVAC_OPTIONS, JUNIT, JVM_OPTIONS } from "../java.ts";
import { prepareEndings } from "./endings.ts";

const ROOT = join(import.meta.dirname, "..", "..", "..");
const TIMEOUT_MS = 240_000;
const DEPENDENCIES = [
  "org.postgresql:postgresql:42.7.7",
  "org.mariadb.jdbc:mariadb-java-client:3.5.3",
  "com.zaxxer:HikariCP:6.3.0",
  "org.springframework:spring-context:7.0.8",
  "org.springframework:spring-orm:7.0.8",
  "org.hibernate.orm:hibernate-core:7.1.8.Final",
  JUNIT,
];
const SOURCES = ["clients/java/client/src/main/**/*.java", "test/clients/fence/java/*.java"];

const missing = missingProgram(["javac", "mvn"]) ?? missingPostgres() ?? missingPgBouncer() ?? missingMariaDb();

async function expectSuccess(program: string, args: readonly string[], env: object = {}): Promise<void> {
  const options = { cwd: ROOT, env: { ...process.env, ...env } };
  const result = await promisify(execFile)(program, args, options).catch((error: unknown) => error);
  const { stdout, stderr } = result as { stdout: string; stderr: string };
  expect(result instanceof Error, stdout + stderr).toBe(false);
}

async function startPostgres(): Promise<Postgres> {
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  return postgres;
}

describe.skipIf(missing !== null)(
  "the Java fence (needs javac, mvn and the databases)",
  { timeout: TIMEOUT_MS },
  () => {
    let directory: TemporaryDirectory;
    let classPath = "";

    async function expectTestsToPass(
      server: Postgres | MariaDb,
      url: string,
      classes: readonly string[],
    ): Promise<void> {
      const launcher = ["-cp", classPath, `-Ddatabase=${url}`, "org.junit.platform.console.ConsoleLauncher", "execute"];
      const options = ["--fail-if-no-tests", "--disable-ansi-colors", "--disable-banner"];
      const selection = classes.map((name) => `--select-class=${name}`);
      await expectSuccess(
        "java",
        [...JVM_OPTIONS, ...launcher, ...options, ...selection],
        await prepareEndings(server),
      );
    }

    beforeAll(async () => {
      directory = await createTemporaryDirectory();
      classPath = [directory.path, await downloadJars(DEPENDENCIES)].join(delimiter);
      const options = [...JAVAC_OPTIONS, "-Xlint:all,-path", "-Werror"];
      const sources = globSync(SOURCES, { cwd: ROOT });
      await expectSuccess("javac", [...options, "-cp", classPath, "-d", directory.path, ...sources]);
    }, TIMEOUT_MS);
    afterAll(() => directory.remove());

    it("works on PostgreSQL", async () => {
      const postgres = await startPostgres();
      const url = `jdbc:postgresql://127.0.0.1:${postgres.port}/postgres?user=postgres`;
      await expectTestsToPass(postgres, url, ["FenceTest", "SpringFenceTest", "JpaFenceTest"]);
    });

    it("works through PgBouncer in transaction mode", async () => {
      const postgres = await startPostgres();
      const pgBouncer = await startPgBouncer(postgres);
      onTestFinished(() => pgBouncer.stop());
      const url = `jdbc:postgresql://127.0.0.1:${pgBouncer.port}/postgres?user=postgres&prepareThreshold=0`;
      await expectTestsToPass(postgres, url, ["FenceTest"]);
    });

    it("works on MariaDB", async () => {
      const mariaDb = await MariaDb.start();
      onTestFinished(() => mariaDb.stop());
      const url = `jdbc:mariadb://${mariaDb.host}:${mariaDb.port}/${mariaDb.database}?user=${mariaDb.user}`;
      await expectTestsToPass(mariaDb, url, ["FenceTest", "SpringFenceTest", "JpaFenceTest"]);
    });
  },
);
