/** The TypeScript worker of the bank test. worker-process.ts describes the protocol. */
import { Fence, FenceError, type Hold, withLock } from "../../clients/typescript/src/index.ts";
import { ADDRESS, BANK, deposit, openPool, reach } from "./node-worker.ts";

const { DATABASE, IDLE_SECONDS } = process.env;
const fence = new Fence(BANK, { idleTimeoutMs: Number(IDLE_SECONDS) * 1_000 });

/** Returns the function that makes one fenced deposit. */
async function connect(): Promise<(hold: Hold) => Promise<void>> {
  if (DATABASE === "PostgreSQL") {
    const pool = await openPool();
    return (hold) =>
      fence.transaction(pool, hold, (client) => deposit(async (sql) => (await client.query<object>(sql)).rows));
  }
  const { createPool } = await import("mysql2/promise");
  const pool = createPool({ ...ADDRESS, user: "root", database: "test" });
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
