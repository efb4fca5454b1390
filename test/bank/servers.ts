/** Starts the servers that the banks share. */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { within } from "../chaos/wait.ts";
import { freePort } from "../process/support/free-port.ts";
import { MariaDb } from "../process/support/mariadb.ts";
import { Postgres } from "../process/support/postgres.ts";

export const DATABASES = ["PostgreSQL", "MariaDB"] as const;

export interface Database {
  readonly name: (typeof DATABASES)[number];
  readonly server: Postgres | MariaDb;
}

export interface Redis {
  readonly port: number;
  stop(): Promise<void>;
}

/** Both databases use REPEATABLE READ, at which a snapshot that is taken too early misses a predecessor's commit. */
export async function startDatabase(name: Database["name"]): Promise<Database> {
  if (name === "PostgreSQL") {
    const server = await Postgres.start("default_transaction_isolation=repeatable read");
    await server.query(readFileSync(join(import.meta.dirname, "..", "..", "sql", "fence.sql"), "utf8"));
    return { name, server };
  }
  const server = await MariaDb.start("transaction-isolation=REPEATABLE-READ");
  const key = "scope VARBINARY(255), resource VARBINARY(1024)";
  await server.query(`CREATE TABLE tenure_fence (${key}, token BIGINT NOT NULL, PRIMARY KEY (scope, resource))`);
  return { name, server };
}

export async function startRedis(): Promise<Redis> {
  const port = await freePort();
  const server = spawn("redis-server", ["--bind", "127.0.0.1", "--port", `${port}`, "--save", ""], { stdio: "ignore" });
  const closed = once(server, "close");
  const kill = (): void => void server.kill("SIGKILL");
  process.once("exit", kill);
  const isUp = (): boolean => spawnSync("redis-cli", ["-p", `${port}`, "PING"]).status === 0;
  if (!(await within(30_000, isUp))) throw new Error("Redis did not start");
  return {
    port,
    async stop() {
      kill();
      process.off("exit", kill);
      await closed;
    },
  };
}
