/**
 * Behind PgBouncer, a former holder commits after a statement that has outlasted the idle timeout, while its successor
 * is waiting. The pool is full, so the server's connection passes to another client as soon as the commit ends.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "pg";
import { expect, it, onTestFinished } from "vitest";
import { IS_FULL_SIZE } from "../support/full-size.ts";
import { missingPgBouncer, startPgBouncer } from "./support/pgbouncer.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const HANDOVERS = IS_FULL_SIZE ? 2_000 : 100;
const POOLS = 5;
/** The last one exceeds the length of the text that the server shows. */
const COMMITS = [
  "COMMIT",
  "/* traceparent */ end work;",
  "SELECT 1 WHERE current_setting('tenure.fenced') = 'on'; COMMIT",
  `/* ${"x".repeat(1_024)} */ COMMIT`,
];

interface Tally {
  committed: number;
  /** The successor may end the former holder's transaction, if its commit is late. */
  ended: number;
  readonly harm: string[];
}

async function open(url: string): Promise<Client> {
  const client = new Client(url).on("error", () => undefined);
  await client.connect();
  return client;
}

async function handOver(url: string, admin: Client, index: number, tally: Tally): Promise<void> {
  const clients = await Promise.all([open(url), open(url), open(url)]);
  const [former, successor, bystander] = clients;
  const fence = (token: number, timeout: string): string =>
    `SELECT tenure_fence('bank', '${index}', ${token}, '${timeout}')`;
  const mustSucceed = (what: string, query: Promise<unknown>): Promise<unknown> =>
    query.catch((error: unknown) => tally.harm.push(`${what} in handover ${index}: ${String(error)}`));

  await former.query(fence(1, "1 h"));
  await former.query(`BEGIN; ${fence(1, "1 h")}; INSERT INTO ledger VALUES (${index})`);
  // The statement ends at a different point between two looks of the successor each time.
  const isAcknowledged = former
    .query(`SELECT pg_sleep(${0.3 + (index % 101) / 1_000})`)
    .then(() => former.query(COMMITS[index % COMMITS.length] ?? ""))
    .then(Boolean, () => false);
  await Promise.all([
    mustSucceed("the successor", successor.query(fence(2, "0.2 s"))),
    mustSucceed(
      "an unrelated client",
      bystander.query("SELECT").then(() => bystander.query("SELECT pg_sleep(0.1)")),
    ),
    mustSucceed(
      "the next transaction",
      isAcknowledged.then(async (isAlive) => isAlive && (await former.query("SELECT pg_sleep(0.05)"))),
    ),
  ]);
  const isStored = (await admin.query(`SELECT FROM ledger WHERE id = ${index}`)).rowCount === 1;
  if (isStored !== (await isAcknowledged)) tally.harm.push(`the commit in handover ${index} was interrupted`);
  tally[isStored ? "committed" : "ended"]++;
  await Promise.all(clients.map((client) => client.end()));
}

it(`harms no other transaction and no commit in ${HANDOVERS} handovers`, async (context) => {
  const missing = missingPostgres() ?? missingPgBouncer();
  context.skip(missing !== null, missing ?? "");
  // Each commit takes at least 20 ms, as with a slow disk.
  const postgres = await Postgres.start("fsync=on", "commit_siblings=0", "commit_delay=20000");
  onTestFinished(() => postgres.stop());
  await postgres.query(readFileSync(join(import.meta.dirname, "..", "..", "sql", "fence.sql"), "utf8"));
  await postgres.query("CREATE TABLE ledger (id INT PRIMARY KEY)");

  const tally: Tally = { committed: 0, ended: 0, harm: [] };
  let next = 0;
  const usePool = async (): Promise<void> => {
    const pgBouncer = await startPgBouncer(postgres, { resets: false, size: 2 });
    onTestFinished(() => pgBouncer.stop());
    const admin = await open(postgres.url);
    while (next < HANDOVERS) await handOver(pgBouncer.url, admin, next++, tally);
    await admin.end();
  };
  await Promise.all(Array.from({ length: POOLS }, usePool));
  await context.annotate(`${tally.committed} former holders committed, and ${tally.ended} were ended`);
  expect(tally.harm).toEqual([]);
  expect(tally.committed).toBeGreaterThan(HANDOVERS / 2);
});
