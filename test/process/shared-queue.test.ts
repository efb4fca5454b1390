/**
 * Consumers from examples/python/consumer.py shard a queue in PostgreSQL while they are killed, paused, stopped and
 * added. Each item must be handled once, and the items of each partition in order.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFailed, onTestFinished } from "vitest";
import { ExampleWorker, missingProgram } from "../support/example-worker.ts";
import { startGroup } from "../support/process-test.ts";
import { checkSafetyAtEnd } from "../support/safety.ts";
import { assertSafety } from "../support/violation.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { DATABASE_PACKAGES } from "./support/python-packages.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const PROGRAM = join(ROOT, "examples", "python", "consumer.py");
const SCHEMA = /^SCHEMA = """(.*?)"""$/msu.exec(readFileSync(PROGRAM, "utf8"))?.[1] ?? "";
/** Spread over 8 partitions. */
const ITEMS = 320;
const FILL = `INSERT INTO item (part, text) SELECT 'orders/' || n % 8, 'text' FROM generate_series(1, ${ITEMS}) AS n`;
const IN_ORDER = `SELECT bool_and(item > before) FROM
  (SELECT item, lag(item) OVER (PARTITION BY part ORDER BY number) AS before FROM handled) AS each`;

it("every item is handled exactly once while consumers join and fail", async (test) => {
  const missing = missingPostgres() ?? missingProgram(["python3"]) ?? (await installPython(DATABASE_PACKAGES));
  // The consumers need PostgreSQL, Python and psycopg. CI installs them, and fails if this test is skipped.
  test.skip(missing !== null, missing ?? "");
  const group = await startGroup({ size: 3, env: { TENURE_APPLICATION_TIMEOUT: "1s" } });
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  await postgres.query(SCHEMA);
  checkSafetyAtEnd(async () => {
    const repeated = await postgres.query("SELECT item FROM handled GROUP BY item HAVING count(*) > 1");
    return [
      ...(repeated === "" ? [] : [`these items were handled more than once:\n${repeated}`]),
      ...((await postgres.query(IN_ORDER)) === "f" ? ["the items of a partition were handled out of order"] : []),
    ];
  });
  const consumers: ExampleWorker[] = [];
  onTestFinished(async () => void (await Promise.all(consumers.map((consumer) => consumer.stop()))));
  onTestFailed(() => console.error(consumers.map(({ output }) => output).join("---\n")));
  const start = (name: string): ExampleWorker => {
    const url = `http://127.0.0.1:${group.member(name).ports.api}`;
    const env = {
      PYTHONPATH: join(ROOT, "clients", "python", "src"),
      DATABASE: postgres.connectionString,
      TENURE_URL: url,
    };
    const consumer = new ExampleWorker(name, [pythonWith(DATABASE_PACKAGES), PROGRAM], env);
    consumers.push(consumer);
    return consumer;
  };
  const waitForSql = async (what: string, condition: string): Promise<void> =>
    void (await group.until(what, async () => ((await postgres.query(`SELECT ${condition}`)) === "t" ? true : null)));
  const isEmpty = "NOT EXISTS (SELECT FROM item)";

  await postgres.query(FILL);
  const [killed, paused] = [start("app-0"), start("app-1")];
  await waitForSql("work on all partitions", "count(DISTINCT part) = 8 FROM handled");
  killed.signal("SIGKILL");
  const stopped = start("app-2");
  await waitForSql("all items to be handled, including those of the killed consumer", isEmpty);

  await postgres.query(FILL);
  paused.signal("SIGSTOP");
  await waitForSql("all items to be handled, including those of the paused consumer", isEmpty);

  await postgres.query(FILL);
  paused.signal("SIGCONT");
  start("app-0");
  expect(await stopped.terminate()).toBe(0);
  await waitForSql("the remaining consumers to handle all items", isEmpty);

  const counts = await postgres.query("SELECT count(*), count(DISTINCT item) FROM handled");
  assertSafety(() => expect(counts).toBe(`${3 * ITEMS}|${3 * ITEMS}`));
  expect(await postgres.query(IN_ORDER)).toBe("t");
});
