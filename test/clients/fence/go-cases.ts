/** Runs the tests in the directory go. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import type { MariaDb } from "../../process/support/mariadb.ts";
import type { Postgres } from "../../process/support/postgres.ts";
import { missingProgram } from "../../support/example-worker.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { prepareEndings } from "./endings.ts";

/** Compiling the standard library and the drivers costs far more than the tests. go-static.test.ts runs `go vet`. */
const BUILD_FLAGS = ["-race", "-vet=off", "-gcflags=all=-N -l -dwarf=false"];
/** In these tests, a healthy holder must stay within a short idle timeout. */
export const TIMED_TESTS = "ReplacesAShorterIdleTimeout";
export const PASSED = /^ok\s+\S+\s+[\d.]+s$/mu;

export function missingGo(): string | null {
  const missing = missingProgram(["go", "gcc"]);
  return missing === null ? null : `needs ${missing}`;
}

/** Returns all output of `go test`. */
export async function testWith(
  server: Postgres | MariaDb,
  driver: string,
  dsn: string,
  selection = `-skip=${TIMED_TESTS}`,
): Promise<string> {
  const endings = await prepareEndings(server);
  const env = { ...process.env, ...endings, CGO_ENABLED: "1", CC: "gcc", FENCE_DRIVER: driver, FENCE_DSN: dsn };
  const options = { cwd: join(import.meta.dirname, "go"), env };
  return new Promise((resolve) => {
    execFile(
      "go",
      ["test", ...BUILD_FLAGS, `-timeout=${HANG_TIMEOUT_MS}ms`, "-count=1", "-failfast", selection, "."],
      options,
      (_error, stdout, stderr) => {
        resolve(`${stdout}${stderr}`);
      },
    );
  });
}

export function dsnOf({ user, host, port, database }: MariaDb): string {
  return `${user}@tcp(${host}:${port})/${database}?charset=utf8mb4`;
}
