/**
 * Measures a read-modify-write transaction with and without the SQL fence, under the same lock from real sidecars.
 * Run it with `npm run build && node bench/fence.ts`. The databases are on loopback, and do not sync their commits.
 * `--against-release` adds the fence of the last release's library as a third variant.
 */
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { connect, createServer } from "node:net";
import { join } from "node:path";
import { parseArgs } from "node:util";
import mysql from "mysql2/promise";
import pg from "pg";
import { Fence, type Hold, withLock } from "../clients/typescript/src/index.ts";
import { MariaDb } from "../test/process/support/mariadb.ts";
import { Postgres } from "../test/process/support/postgres.ts";
import { RELEASED_VERSION, unpackClients } from "../test/support/last-release.ts";
import { createTemporaryDirectory } from "../test/support/temporary-directory.ts";
import { withGroup } from "./group.ts";
import { urlsOf } from "./load-program.ts";
import { median, percentile } from "./statistics.ts";

const WARM_UP_MS = 1_000;
const MEASURE_MS = 5_000;
const COUNTED_TRANSACTIONS = 100;
const READ = "SELECT balance FROM accounts WHERE id = 1";

type Transaction = (hold: Hold) => Promise<void>;

interface Variant {
  readonly title: string;
  readonly fence: Fence | null;
}

/** A pool with one connection. */
interface Pool {
  transactionOf(variant: Variant): Transaction;
  close(): Promise<void>;
}

/** Runs one transaction under a lock. */
type Locked = (transaction: Transaction) => Promise<void>;

interface Target {
  readonly title: string;
  readonly fenceTable: string;
  start(): Promise<Postgres | MariaDb>;
  open(url: string): Pool;
}

const { values: flags } = parseArgs({ options: { "against-release": { type: "boolean", default: false } } });
const VARIANTS: readonly Variant[] = [
  { title: "unfenced", fence: null },
  { title: "fenced", fence: new Fence("bench") },
  ...(flags["against-release"] ? [{ title: `fenced by ${RELEASED_VERSION}`, fence: await releasedFence() }] : []),
];

const TARGETS: readonly Target[] = [
  {
    title: "PostgreSQL",
    fenceTable: "(scope TEXT, resource TEXT, token BIGINT NOT NULL, PRIMARY KEY (scope, resource))",
    start: () => Postgres.start(),
    open(connectionString) {
      const pool = new pg.Pool({ connectionString, max: 1 });
      return {
        transactionOf: ({ fence }) =>
          fence === null
            ? async () => transact(await pool.connect(), depositInPostgres)
            : (hold) => fence.transaction(pool, hold, depositInPostgres),
        close: () => pool.end(),
      };
    },
  },
  {
    title: "MariaDB",
    fenceTable:
      "(scope VARBINARY(255), resource VARBINARY(1024), token BIGINT NOT NULL, PRIMARY KEY (scope, resource))",
    start: () => MariaDb.start(),
    open(uri) {
      const pool = mysql.createPool({ uri, connectionLimit: 1 });
      return {
        transactionOf: ({ fence }) =>
          fence === null
            ? async () => transact(await pool.getConnection(), depositInMySql)
            : (hold) => fence.transaction(pool, hold, depositInMySql),
        close: () => pool.end(),
      };
    },
  },
];

async function releasedFence(): Promise<Fence> {
  const directory = await createTemporaryDirectory();
  try {
    unpackClients(directory.path);
    await writeFile(join(directory.path, "package.json"), '{"type": "module"}');
    const library = (await import(join(directory.path, "clients/typescript/src/index.ts"))) as { Fence: typeof Fence };
    return new library.Fence("bench");
  } finally {
    await directory.remove();
  }
}

async function depositInPostgres(client: pg.PoolClient): Promise<void> {
  const { rows } = await client.query<{ balance: number }>(READ);
  await client.query("UPDATE accounts SET balance = $1 WHERE id = 1", [Number(rows[0]?.balance) + 1]);
}

async function depositInMySql(connection: mysql.PoolConnection): Promise<void> {
  const [rows] = await connection.query<mysql.RowDataPacket[]>(READ);
  await connection.query("UPDATE accounts SET balance = ? WHERE id = 1", [Number(rows[0]?.["balance"]) + 1]);
}

async function transact<Connection extends { query(sql: string): Promise<unknown>; release(): void }>(
  connection: Connection,
  work: (connection: Connection) => Promise<void>,
): Promise<void> {
  try {
    await connection.query("BEGIN");
    await work(connection);
    await connection.query("COMMIT");
  } finally {
    connection.release();
  }
}

/** The variants alternate in both directions, so that neither the machine's load nor the order favors one. */
async function measureLatency(pool: Pool, locked: Locked, durationMs: number): Promise<Map<Variant, number[]>> {
  const samples = new Map(VARIANTS.map((variant): [Variant, number[]] => [variant, []]));
  const order = [VARIANTS, [...VARIANTS.slice(0, 1), ...VARIANTS.slice(1).toReversed()]].flat();
  for (const endMs = performance.now() + durationMs; performance.now() < endMs;) {
    for (const variant of order) {
      const startMs = performance.now();
      await locked(pool.transactionOf(variant));
      samples.get(variant)?.push(performance.now() - startMs);
    }
  }
  return samples;
}

/** Counts how often the database answers the client, in a proxy that the latency measurement does not use. */
async function countRoundTrips(target: Target, url: string, locked: Locked, variant: Variant): Promise<number> {
  const address = new URL(url);
  const port = Number(address.port);
  let roundTrips = 0;
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: "127.0.0.1", port, noDelay: true });
    let isWaiting = false;
    client.on("data", () => (isWaiting = true)).on("error", () => server.destroy());
    server.on("error", () => client.destroy());
    server.on("data", () => {
      roundTrips += Number(isWaiting);
      isWaiting = false;
    });
    client.pipe(server).pipe(client);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const listening = proxy.address();
  address.port = String(typeof listening === "object" ? listening?.port : listening);
  const pool = target.open(address.href);
  try {
    // The first transaction also connects and prepares statements.
    await locked(pool.transactionOf(variant));
    roundTrips = 0;
    for (let count = 0; count < COUNTED_TRANSACTIONS; count++) await locked(pool.transactionOf(variant));
    return roundTrips / COUNTED_TRANSACTIONS;
  } finally {
    await pool.close();
    proxy.close();
  }
}

async function report(target: Target, url: string, workload: string, locked: Locked): Promise<void> {
  const pool = target.open(url);
  await measureLatency(pool, locked, WARM_UP_MS);
  const samples = await measureLatency(pool, locked, MEASURE_MS);
  await pool.close();
  for (const [variant, values] of samples) {
    const latencies = [median(values), percentile(values, 0.99)].map((ms) => `${ms.toFixed(2)} ms`);
    const roundTrips = await countRoundTrips(target, url, locked, variant);
    printRow([target.title, workload, variant.title, values.length, ...latencies, roundTrips]);
  }
}

function printRow(cells: readonly (string | number)[]): void {
  process.stdout.write(`| ${cells.join(" | ")} |\n`);
}

await withGroup(async (group) => {
  const options = { url: urlsOf(group)[0] };
  const head = ["database", "workload", "variant", "runs", "p50", "p99", "database round trips"];
  printRow(head);
  printRow(head.map(() => "---"));
  for (const target of TARGETS) {
    const server = await target.start();
    try {
      await server.query(`CREATE TABLE tenure_fence ${target.fenceTable}`);
      await server.query("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT); INSERT INTO accounts VALUES (1, 0)");
      await withLock("account", (hold) => report(target, server.url, "long hold", (work) => work(hold)), options);
      await report(target, server.url, "one transaction per hold", (work) => withLock("account", work, options));
    } finally {
      await server.stop();
    }
  }
});
