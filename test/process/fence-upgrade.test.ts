/** Applies sql/fence.sql over each earlier file, while the function and the library take turns. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { Client } from "pg";
import { expect, it, onTestFinished, type TestContext } from "vitest";
import { Fence, type Hold } from "../../clients/typescript/src/index.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const RELEASES = ["0.9.0", "0.10.0", "0.11.0", "0.19.0", "0.20.0"] as const;
const HANDOVERS = 120;
const read = (path: string): string => readFileSync(join(import.meta.dirname, path), "utf8");

/** Runs `work` in a fenced transaction. */
type Holder = (client: Client, token: number, work: () => Promise<unknown>) => Promise<unknown>;

const throughFunction: Holder = async (client, token, work) => {
  try {
    await client.query(`BEGIN; SELECT tenure_fence('bank', '', ${token}, '1 h')`);
    await work();
  } finally {
    await client.query("COMMIT");
  }
};

const fence = new Fence("bank", { idleTimeoutMs: 3_600_000 });
const throughLibrary: Holder = (client, token, work) =>
  fence.transaction(client, { token, lost: AbortSignal.abort() } as Hold, work);

async function startWithFileOf(version: string, context: TestContext): Promise<Postgres> {
  const missing = missingPostgres();
  context.skip(missing !== null, missing ?? "");
  const postgres = await Postgres.start();
  onTestFinished(() => postgres.stop());
  await postgres.query(read(`../compat/fence/${version}.sql`));
  return postgres;
}

it.for(RELEASES)("keeps the tokens that the file of %s stored", async (version, context) => {
  const postgres = await startWithFileOf(version, context);
  await postgres.query("SELECT tenure_fence('bank', '', 7), tenure_fence('shop', 'orders/1', 9007199254740991)");

  await postgres.query(read("../../sql/fence.sql"));

  const stored = await postgres.query("SELECT scope, resource, token FROM tenure_fence ORDER BY scope");
  expect(stored.split("\n")).toEqual(["bank||7", "shop|orders/1|9007199254740991"]);
  await expect(postgres.query("SELECT tenure_fence('bank', '', 6)")).rejects.toThrow("superseded");
  expect(await postgres.query("SELECT tenure_fence('bank', '', 7)")).toBe("7");
});

it.for(RELEASES)("replaces the file of %s under load, and loses no deposit", async (version, context) => {
  const postgres = await startWithFileOf(version, context);
  await postgres.query("CREATE TABLE ledger (balance INT, token INT); SELECT tenure_guard('ledger')");
  const holders = [throughFunction, throughLibrary];

  let deposits = 0;
  /** Like a holder that ignores the loss of its lock, this makes deposits until the fence rejects one. */
  async function work(holder: Holder, token: number, onDeposit: () => void): Promise<string> {
    const client = new Client(postgres.url);
    await client.connect();
    const deposit = async (): Promise<void> => {
      const { rows } = await client.query<{ max: number | null }>("SELECT max(balance), pg_sleep(0.005) FROM ledger");
      await client.query("INSERT INTO ledger VALUES ($1, $2)", [(rows[0]?.max ?? 0) + 1, token]);
    };
    try {
      for (;;) {
        await holder(client, token, deposit);
        deposits++;
        onDeposit();
      }
    } catch (error) {
      return String(error);
    } finally {
      await client.end();
    }
  }

  const outcomes: Promise<string>[] = [];
  const installations: Promise<string>[] = [];
  // In this order, each kind of holder succeeds every kind.
  const order = holders.flatMap((former) => holders.flatMap((successor) => [former, successor]));
  for (let token = 1; token <= HANDOVERS; token++) {
    if (token > order.length && token % 10 === 0) installations.push(postgres.query(read("../../sql/fence.sql")));
    const { promise, resolve } = Promise.withResolvers<void>();
    const outcome = work(order[token % order.length] ?? throughFunction, token, resolve);
    outcomes.push(outcome);
    expect(await Promise.race([promise, outcome])).toBeUndefined();
  }
  await Promise.all(installations);
  await postgres.query(`SELECT tenure_fence('bank', '', ${HANDOVERS + 1}, '1 h')`);

  const errors = await Promise.all(outcomes);
  expect(errors.filter((error) => !/superseded|a later holder has taken over/u.test(error))).toEqual([]);
  expect(await postgres.query("SELECT count(*), max(balance) FROM ledger")).toBe(`${deposits}|${deposits}`);
  const late = "SELECT count(*) FROM (SELECT token < lag(token) OVER (ORDER BY balance) FROM ledger) AS l (is_late)";
  expect(await postgres.query(`${late} WHERE is_late`)).toBe("0");
  const bodies = await postgres.query("SELECT prosrc FROM pg_proc WHERE proname = 'tenure_fence'");
  expect(read("../../sql/fence.sql")).toContain(bodies);
});
