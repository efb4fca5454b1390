/** A worker that transfers under two locks, in Drizzle's `transaction`. ../worker-process.ts describes the protocol. */
import { createRequire } from "node:module";
import { withLock } from "../../../clients/typescript/src/index.ts";
import { openPool, reach } from "../node-worker.ts";

/** Drizzle is not a dependency of the project, so the argument is a file in the directory where it is installed. */
const load = createRequire(process.argv[2]);
const { max, sql } = load("drizzle-orm");
const { drizzle } = load("drizzle-orm/node-postgres");
const { integer, pgTable } = load("drizzle-orm/pg-core");

const pool = await openPool();
// Without a listener, pg ends the process when the idle timeout closes a connection that is in use.
pool.on("connect", (client) => client.on("error", () => undefined));
const db = drizzle({ client: pool });
const [savings, account] = ["billing_savings", "billing"].map((name) =>
  pgTable(name, { id: integer(), balance: integer() }),
);

async function transfer(tx) {
  await reach("begun");
  const [source] = await tx.select({ balance: max(savings.balance) }).from(savings);
  const [target] = await tx.select({ balance: max(account.balance) }).from(account);
  const id = await reach("read");
  await tx.insert(savings).values({ id, balance: source.balance + 1 });
  await tx.insert(account).values({ id, balance: target.balance + 1 });
  await reach("written");
}

async function transferTwice(holds) {
  for (let count = 0; count < 2; count += 1) {
    await reach("locked");
    await db.transaction(async (tx) => {
      for (const { name, token } of holds) await tx.execute(sql`SELECT tenure_fence('billing', ${name}, ${token})`);
      await transfer(tx);
    });
    await reach("committed");
  }
}

for (;;) {
  await reach("idle");
  try {
    await withLock("savings", (first) => withLock("account", (second) => transferTwice([first, second])));
  } catch (error) {
    console.log("failed", JSON.stringify(String(error.cause ?? error)));
  }
}
