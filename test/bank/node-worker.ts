/** What the workers that run on Node.js share. worker-process.ts describes the protocol. */
import { createInterface } from "node:readline";
import type { Pool } from "pg";

type Query = (sql: string) => Promise<unknown>;

export const BANK = process.env["BANK"] ?? "";
export const ADDRESS = { host: "127.0.0.1", port: Number(process.env["DATABASE_PORT"]) };

const input = createInterface({ input: process.stdin }).on("close", () => process.exit());
const lines = input[Symbol.asyncIterator]();

export async function reach(point: string): Promise<number> {
  console.log(point);
  return Number((await lines.next()).value);
}

export async function deposit(query: Query): Promise<void> {
  await reach("begun");
  const [row] = (await query(`SELECT COALESCE(MAX(balance), 0) AS balance FROM ${BANK}`)) as [{ balance: unknown }];
  await query(`INSERT INTO ${BANK} VALUES (${await reach("read")}, ${Number(row.balance) + 1})`);
  await reach("written");
}

export async function openPool(): Promise<Pool> {
  const pg = await import("pg");
  return new pg.Pool({ ...ADDRESS, user: "postgres" }).on("error", () => undefined);
}
