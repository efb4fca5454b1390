/**
 * Runs the recipes of docs/guides/fencing-recipes.md against real stores. The Kubernetes recipe is in
 * test/chart/api-server-fencing.test.ts.
 */
import { execFile, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { type AddressInfo, connect as connectSocket } from "node:net";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { type Connection, createConnection } from "mysql2/promise";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { Fence, type Hold } from "../../clients/typescript/src/index.ts";
import { FencedFile } from "../../examples/store/fenced-file.ts";
import { createStore } from "../../examples/store/http-store.ts";
import { claim, type Send, write } from "../../examples/store/object-store.ts";
import { SqlStore } from "../../examples/store/sql-store.ts";
import { toolSkipReason } from "../../scripts/tools.ts";
import { missingProgram } from "../support/example-worker.ts";
import {
  conditionalWriteContract,
  expectSafe,
  fencingContract,
  type Recipe,
  TOKEN,
} from "../support/fencing-contract.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { MariaDb, missingMariaDb } from "./support/mariadb.ts";
import { startMinio } from "./support/minio.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const STORES = join(import.meta.dirname, "..", "..", "examples", "store");

async function run(program: string, ...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout.trim();
}

function needs(...programs: readonly string[]): string | null {
  const missing = missingProgram(programs);
  return missing === null ? null : `needs ${missing}`;
}

function describeRecipe(name: string, skipReason: string | null, tests: () => void): void {
  describe.skipIf(skipReason !== null)(`the recipe for ${name}${skipReason === null ? "" : ` (${skipReason})`}`, tests);
}

async function temporaryFile(): Promise<string> {
  const { path, remove } = await createTemporaryDirectory();
  onTestFinished(remove);
  return join(path, "store");
}

/** Returns the statements of a section of fence.sql, with literals in place of the parameters. */
function statementsOf(mark: string, parameters: Readonly<Record<string, number | string>>): string {
  const [, section = ""] = readFileSync(join(STORES, "fence.sql"), "utf8").split(new RegExp(`-- \\[/?${mark}\\]`, "u"));
  return section.replaceAll(/:(\w+)/gu, (_, name: string) => `'${parameters[name]}'`).trim();
}

interface Dialect {
  readonly start: () => Promise<Postgres | MariaDb>;
  /** The prefix of the dialect's sections in fence.sql. */
  readonly prefix: string;
  /** Extends an UPDATE so that it prints the number of rows that a driver would report. */
  readonly counting: (update: string) => string;
}

function rowContract({ start, prefix, counting }: Dialect): void {
  let database: Postgres | MariaDb;
  let stop: (() => Promise<void>) | undefined;
  let rows = 0;

  beforeAll(async () => {
    database = await start();
    stop = () => database.stop();
    await database.query("CREATE TABLE progress (id INT PRIMARY KEY, value TEXT, token BIGINT, version BIGINT)");
  });
  afterAll(() => stop?.());

  fencingContract(async () => {
    const id = ++rows;
    // Each stored value starts with "=", because the clients print an empty value in the same way as no row.
    await database.query(`INSERT INTO progress VALUES (${id}, '=', 0, 0)`);
    return {
      claim: async (token) => {
        const row = await database.query(statementsOf(`${prefix}read`, { id, token }));
        return row === "" ? null : row.slice(1);
      },
      write: async (token, value) =>
        (await database.query(counting(statementsOf(`${prefix}row`, { id, token, value: `=${value}` })))) === "1",
      read: async () => (await database.query(`SELECT value FROM progress WHERE id = ${id}`)).slice(1),
    };
  });
}

describeRecipe("a row in PostgreSQL", missingPostgres(), () => {
  rowContract({ start: () => Postgres.start(), prefix: "", counting: (update) => update.replace(";", " RETURNING 1") });
});

describeRecipe("a row in MariaDB", missingMariaDb(), () => {
  rowContract({ start: () => MariaDb.start(), prefix: "mysql_", counting: (update) => `${update} SELECT ROW_COUNT()` });
});

describeRecipe("a transaction under two locks in MariaDB", missingMariaDb(), () => {
  let database: MariaDb;
  let stop: (() => Promise<void>) | undefined;

  beforeAll(async () => {
    database = await MariaDb.start();
    stop = () => database.stop();
    const key = "scope VARBINARY(255), resource VARBINARY(1024)";
    await database.query(`CREATE TABLE tenure_fence (${key}, token BIGINT NOT NULL, PRIMARY KEY (scope, resource));
      CREATE TABLE account (scope VARCHAR(64), id CHAR, balance INT, PRIMARY KEY (scope, id))`);
  });
  afterAll(() => stop?.());

  async function connect(stream = connectSocket(database.port, database.host)): Promise<Connection> {
    const connection = (await createConnection({ uri: database.url, stream })).on("error", () => undefined);
    onTestFinished(() => void stream.destroy());
    return connection;
  }

  /** Follows the recipe with the first token of both accounts. Returns whether the transaction may continue. */
  async function begin(connection: Connection, scope: string): Promise<boolean> {
    const rows = ["a", "b"].map((resource) => ({ scope, resource, token: TOKEN }));
    for (const row of rows) await connection.query(statementsOf("mysql_claim", row));
    await connection.beginTransaction();
    for (const row of rows) {
      const [found] = await connection.query(statementsOf("mysql_check", row));
      if ((found as unknown[]).length === 0) return false;
    }
    return true;
  }

  /** Returns the balance that a library reads as the next holder of the second account. */
  async function readAsSuccessor(scope: string): Promise<unknown> {
    const hold = { name: "b", token: TOKEN + 1, lost: new AbortController().signal } as Hold;
    const read = `SELECT balance FROM account WHERE scope = '${scope}' AND id = 'b'`;
    return new Fence(scope).transaction(await connect(), hold, async (connection) => (await connection.query(read))[0]);
  }

  async function startTransfer(connection: Connection, scope: string): Promise<void> {
    await database.query(`INSERT INTO account VALUES ('${scope}', 'a', 100), ('${scope}', 'b', 0)`);
    expect(await begin(connection, scope)).toBe(true);
    await connection.query(`UPDATE account SET balance = 100 - balance WHERE scope = '${scope}'`);
  }

  it("makes the next holder of the second lock wait for a transfer, and rejects the next transfer", async () => {
    const holder = await connect();
    await startTransfer(holder, "overlap");
    const read = readAsSuccessor("overlap");
    await expect.poll(() => database.query("SHOW STATUS LIKE 'Innodb_row_lock_current_waits'")).toMatch(/\|1$/u);
    await holder.commit();
    await expectSafe(read, [{ balance: 100 }]);
    await expectSafe(begin(holder, "overlap"), false);
  });

  it.for(["wait_timeout", "idle_transaction_timeout"])("ends a frozen transfer after %s", async (setting) => {
    const holder = await connect();
    await startTransfer(holder, setting);
    await holder.query(`SET SESSION ${setting} = 1`);
    expect(await readAsSuccessor(setting)).toEqual([{ balance: 0 }]);
  });

  it("ends a transfer that has stopped reading a result after net_write_timeout", async () => {
    const socket = connectSocket(database.port, database.host);
    const holder = await connect(socket);
    await startTransfer(holder, "result");
    await holder.query("SET SESSION net_write_timeout = 1");
    socket.pause();
    void holder.query("SELECT REPEAT('x', 1000000) FROM seq_1_to_100").catch(() => undefined);
    expect(await readAsSuccessor("result")).toEqual([{ balance: 0 }]);
  });
});

describeRecipe("a row in SQLite", null, () => {
  fencingContract(async () => {
    const store = new SqlStore(await temporaryFile());
    onTestFinished(() => store.close());
    return {
      claim: (token) => Promise.resolve(store.claim(token)),
      write: (token, value) => Promise.resolve(store.write(token, value)),
      read: () => Promise.resolve(store.read().value),
    };
  });
});

describeRecipe("a fence table in SQLite", needs("python3"), () => {
  /** Runs each call on its own thread and connection. A process for each call would be slow. */
  const SCRIPT = `
import contextlib, json, sys, threading
sys.path.insert(0, sys.argv[1])
import sql_store

def call(number, name, args):
    try:
        with contextlib.closing(sql_store.open_store(sys.argv[2])) as database:
            result = getattr(sql_store, name)(database, *args) or ""
    except sql_store.StaleToken:
        result = None
    except Exception as error:
        result = {"error": repr(error)}
    sys.stdout.write(json.dumps([number, result]) + "\\n")

for line in sys.stdin:
    threading.Thread(target=call, args=json.loads(line)).start()
`;

  fencingContract(async () => {
    const path = await temporaryFile();
    const python = spawn("python3", ["-Bu", "-c", SCRIPT, STORES, path], { stdio: ["pipe", "pipe", "inherit"] });
    onTestFinished(() => void python.kill("SIGKILL"));
    const resolvers: ((result: unknown) => void)[] = [];
    createInterface(python.stdout).on("line", (line) => {
      const [index, result] = JSON.parse(line) as [number, unknown];
      resolvers[index]?.(result);
    });
    const call = async (name: string, ...args: readonly unknown[]): Promise<string | null> => {
      python.stdin.write(`${JSON.stringify([resolvers.length, name, args])}\n`);
      const result = await new Promise((resolve) => void resolvers.push(resolve));
      if (result === null || typeof result === "string") return result;
      throw new Error(JSON.stringify(result));
    };
    return {
      claim: (token) => call("claim", token),
      write: async (token, value) => (await call("write", token, value)) !== null,
      read: async () => String(await call("read")),
    };
  });
});

describeRecipe("Redis", needs("redis-server", "redis-cli"), () => {
  let socket = "";
  let stop: (() => Promise<void>) | undefined;
  const redis = (...args: readonly string[]): Promise<string> =>
    run("redis-cli", "-s", socket, "-2", "--json", ...args);
  const fence = (key: string, ...args: readonly string[]): Promise<string> =>
    redis("--eval", join(STORES, "fence.lua"), key, ",", ...args);

  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    socket = join(directory.path, "redis.sock");
    const args = ["--port", "0", "--unixsocket", socket, "--save", "", "--dir", directory.path];
    const server = spawn("redis-server", args, { stdio: "ignore" });
    const exited = once(server, "exit");
    stop = async () => {
      server.kill("SIGKILL");
      await exited;
      await directory.remove();
    };
    await waitFor(() => redis("PING"));
  });
  afterAll(() => stop?.());

  fencingContract(() => {
    const key = randomUUID();
    return Promise.resolve({
      claim: async (token) => {
        const reply = JSON.parse(await fence(key, String(token))) as 0 | [string | null];
        return reply === 0 ? null : (reply[0] ?? "");
      },
      write: async (token, value) => (await fence(key, String(token), value)) === "1",
      read: async () => (JSON.parse(await redis("HGET", key, "value")) as string | null) ?? "",
    });
  });

  it.each(["2.5130144209305e+14", "nan", ""])("rejects the malformed token %j", async (token) => {
    expect(await fence("malformed", token)).toContain("must be a decimal integer");
    expect(await fence("malformed", token, "value")).toContain("must be a decimal integer");
  });
});

describeRecipe("an object store", toolSkipReason("minio") ?? needs("curl"), () => {
  let bucketUrl = "";

  beforeAll(async () => {
    const minio = await startMinio();
    ({ bucketUrl } = minio);
    return minio.stop;
  });

  function create(beforePut?: () => Promise<void>): Promise<Recipe> {
    const url = `${bucketUrl}/${randomUUID()}`;
    const send: Send = async (target, init) => {
      if (init?.method === "PUT") await beforePut?.();
      return fetch(target, init);
    };
    return Promise.resolve({
      claim: (token) => claim(send, url, token),
      write: (token, value) => write(send, url, token, value),
      read: async () => {
        const response = await fetch(url);
        return response.status === 404 ? "" : ((await response.json()) as { value: string }).value;
      },
    });
  }

  fencingContract(create);
  conditionalWriteContract(create);

  it("does not overwrite an object that has no token", async () => {
    const url = `${bucketUrl}/foreign`;
    await fetch(url, { method: "PUT", body: "{}" });
    await expect(claim(fetch, url, TOKEN)).rejects.toThrow("lacks a token");
  });

  it("fails if a proxy weakens the ETag", async () => {
    const url = `${bucketUrl}/weak`;
    await claim(fetch, url, TOKEN);
    const proxy: Send = async (target) =>
      new Response(await (await fetch(target)).text(), { headers: { ETag: 'W/"1"' } });
    await expect(claim(proxy, url, TOKEN)).rejects.toThrow("no strong ETag");
  });

  it("throws on an invalid token and on a denied request", async () => {
    await expect(claim(fetch, `${bucketUrl}/invalid`, Number.NaN)).rejects.toThrow("not a fencing token");
    await expect(claim(fetch, `${bucketUrl}-private/object`, TOKEN)).rejects.toThrow("status 403");
  });
});

describeRecipe("an HTTP service", null, () => {
  fencingContract(async () => {
    const server = createStore(new FencedFile(await temporaryFile())).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    const send = async (method: string, token: number, body: string): Promise<string | null> => {
      const response = await fetch(url, { method, headers: { "Fencing-Token": String(token) }, body });
      const text = await response.text();
      expect([method === "PUT" ? 204 : 200, 409]).toContain(response.status);
      return response.ok ? text : null;
    };
    return {
      claim: (token) => send("POST", token, ""),
      write: async (token, value) => (await send("PUT", token, value)) !== null,
      read: async () => (await fetch(url)).text(),
    };
  });
});
