/** The TypeScript worker of the bank test. worker-process.ts describes the protocol. */
import { createInterface } from "node:readline";
import { Fence, FenceError, type Hold, withLock } from "../../clients/typescript/src/index.ts";

type Query = (sql: string) => Promise<unknown>;

const { BANK = "", DATABASE, DATABASE_PORT, IDLE_SECONDS } = process.env;
const address = { host: "127.0.0.1", port: Number(DATABASE_PORT) };
const fence = new Fence(BANK, { idleTimeoutMs: Number(IDLE_SECONDS) * 1_000 });
const input = createInterface({ input: process.stdin }).on("close", () => process.exit());
const lines = input[Symbol.asyncIterator]();

async function reach(point: string): Promise<number> {
  console.log(point);
  return Number((await lines.next()).value);
}

async function deposit(query: Query): Promise<void> {
  await reach("begun");
  const [row] = (await query(`SELECT COALESCE(MAX(balance), 0) AS balance FROM ${BANK}`)) as [{ balance: unknown }];
  await query(`INSERT INTO ${BANK} VALUES (${await reach("read")}, ${Number(row.balance) + 1})`);
  await reach("written");
}

/** Returns the function that makes one fenced deposit. */
async function connect(): Promise<(hold: Hold) => Promise<void>> {
  if (DATABASE === "PostgreSQL") {
    const { Pool } = await import("pg");
    const pool = new Pool({ ...address, user: "postgres" }).on("error", () => undefined);
    return (hold) =>
      fence.transaction(pool, hold, (client) => deposit(async (sql) => (await client.query<object>(sql)).rows));
  }
  const { createPool } = await import("mysql2/promise");
  const pool = createPool({ ...address, user: "root", database: "test" });
  return (hold) => fence.transaction(pool, hold, (client) => deposit(async (sql) => (await client.query(sql))[0]));
}

const depositUnder = await connect();
for (;;) {
  await reach("idle");
  await withLock("account", async (hold) => {
    for (let count = 0; count < 2; count += 1) {
      await reach("locked");
      await depositUnder(hold);
      await reach("committed");
    }
  }).catch((error: unknown) => {
    console.log(error instanceof FenceError ? "misused" : "failed", JSON.stringify(String(error)));
  });
}
