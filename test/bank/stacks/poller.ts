/**
 * A worker without a library, which deposits whenever `/leader` returns a token. It ignores the deadline, so only the
 * fence can stop a former leader. Its transactions use REPEATABLE READ. ../worker-process.ts describes the protocol.
 */
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "pg";
import { ADDRESS, BANK, deposit, reach } from "../node-worker.ts";

const POLL_MS = 100;
const FENCE = `SELECT tenure_fence('${BANK}', '', $1, '${process.env["IDLE_SECONDS"]} s')`;

async function untilLeader(): Promise<number> {
  for (; ; await delay(POLL_MS)) {
    const response = await fetch(`${process.env["TENURE_URL"]}/leader`).catch(() => null);
    const status = (await response?.json()) as { readonly token: number | null } | undefined;
    if (typeof status?.token === "number") return status.token;
  }
}

async function depositTwice(client: Client, token: number): Promise<void> {
  for (let count = 0; count < 2; count += 1) {
    await reach("locked");
    if (count === 0) {
      await client.query("BEGIN ISOLATION LEVEL READ COMMITTED");
      await client.query(FENCE, [token]);
      await client.query("COMMIT");
    }
    await client.query("BEGIN");
    await client.query(FENCE, [token]);
    await deposit(async (sql) => (await client.query<object>(sql)).rows);
    await client.query("COMMIT");
    await reach("committed");
  }
}

for (;;) {
  await reach("idle");
  const client = new Client({ ...ADDRESS, user: "postgres" }).on("error", () => undefined);
  try {
    const token = await untilLeader();
    await client.connect();
    await depositTwice(client, token);
  } catch (error) {
    console.log("failed", JSON.stringify(String(error)));
  }
  await client.end();
}
