/** The TypeScript client's SQL fence, on real databases and with the fake sidecar. */
import type pg from "pg";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { ISOLATION_LEVELS } from "../../../clients/typescript/src/fence-dialect.ts";
import {
  Fence,
  FenceError,
  type Hold,
  LockLostError,
  run,
  SupersededError,
  withLock,
} from "../../../clients/typescript/src/index.ts";
import { FakeSidecar } from "../../../clients/typescript/src/testing.ts";
import { MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPgBouncer, startPgBouncer } from "../../process/support/pgbouncer.ts";
import { missingPostgres, Postgres } from "../../process/support/postgres.ts";
import { endingsOf, setUpEndings } from "./endings.ts";
import { type Driver, type Handle, MYSQL2, OLDER_PG, PG, type Query } from "./typescript-drivers.ts";

interface Server {
  readonly url: string;
  stop(): Promise<void>;
}

const CONCURRENCY = 8;
const BALANCE = "SELECT balance FROM accounts WHERE id = 0";
const DEPOSIT = "UPDATE accounts SET balance = balance + 1 WHERE id = 0";
const TOKEN = "SELECT token FROM tenure_fence";
/** MariaDB runs the first comment, and MySQL 8 the second. */
const READ_MYSQL_LEVEL = "SELECT /*M! @@tx_isolation */ /*!80000 @@transaction_isolation */";
const CLOSED = /\bconn|closed|timeout|ECONNRESET|EPIPE/iu;
/** This timeout outlasts a test, so that no stall ends a transaction, and no successor ends a former holder. */
const PATIENT = { idleTimeoutMs: 3_600_000 };

const fence = new Fence("billing", PATIENT);
const deposit = (query: Query): Promise<unknown> => query(DEPOSIT);
let sidecar: FakeSidecar;

beforeEach(() => {
  sidecar = FakeSidecar.install();
});
afterEach(() => sidecar.uninstall());

/** Holds a lock until the test ends. */
function acquire(name = "account"): Promise<Hold> {
  const finished = Promise.withResolvers<void>();
  onTestFinished(() => finished.resolve());
  return new Promise((resolve, reject) => {
    withLock(name, (hold) => {
      resolve(hold);
      return finished.promise;
    }).catch(reject);
  });
}

/** Returns a function whose calls resolve once it has been called `count` times. */
function barrier(count: number): () => Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  let arrived = 0;
  return () => {
    if (++arrived === count) resolve();
    return promise;
  };
}

async function startPooledPostgres(): Promise<Server> {
  const postgres = await Postgres.start();
  const bouncer = await startPgBouncer(postgres);
  return { url: bouncer.url, stop: () => bouncer.stop().then(() => postgres.stop()) };
}

const TARGETS: readonly { title: string; driver: Driver; missing: string | null; start: () => Promise<Server> }[] = [
  { title: "PostgreSQL", driver: PG, missing: missingPostgres(), start: () => Postgres.start() },
  { title: "PostgreSQL with an older pg", driver: OLDER_PG, missing: missingPostgres(), start: () => Postgres.start() },
  { title: "PgBouncer", driver: PG, missing: missingPostgres() ?? missingPgBouncer(), start: startPooledPostgres },
  { title: "MariaDB", driver: MYSQL2, missing: missingMariaDb(), start: () => MariaDb.start() },
];

describe.for(TARGETS)("the fence on $title", ({ driver, missing, start }) => {
  const isMySql = driver === MYSQL2;
  // Behind PgBouncer, no setting outlasts a transaction.
  const hasSessions = start !== startPooledPostgres;
  let server: Server;
  let pool: Handle;

  async function connect(kind: "pool" | "connection" = "connection"): Promise<Handle> {
    const handle = kind === "pool" ? driver.pool(server.url, 1) : await driver.connect(server.url);
    onTestFinished(() => handle.close());
    return handle;
  }

  /** Follows the advice of the error. */
  async function createFenceTable(): Promise<void> {
    const error = await withLock("setup", (hold) => pool.transaction(fence, hold, deposit)).catch(String);
    await pool.query(/^FenceError: .*(?<sql>CREATE TABLE.*)/u.exec(String(error))?.groups?.["sql"] ?? String(error));
  }

  /** Takes the lock over with a short idle timeout, and returns the balance after the claim. */
  async function takeOver(database: Handle, idleTimeoutMs: number): Promise<string | undefined> {
    sidecar.revoke("account");
    const hold = await acquire();
    try {
      return await database.transaction(new Fence("billing", { idleTimeoutMs }), hold, (query) => query(BALANCE));
    } catch (error) {
      // After a stall, the timeout also ends the successor's own transaction. Its claim is committed by then.
      expect(String(error)).toMatch(CLOSED);
      expect(await pool.query(TOKEN)).toBe(String(hold.token));
      return pool.query(BALANCE);
    }
  }

  beforeAll(async () => {
    if (missing !== null) return;
    server = await start();
    pool = driver.pool(server.url, CONCURRENCY);
    await pool.query("CREATE TABLE accounts (id INT PRIMARY KEY, balance INT NOT NULL)");
    await pool.query("INSERT INTO accounts VALUES (0, 0), (1, 0)");
    for (const sql of setUpEndings(isMySql)) await pool.query(sql);
    const setup = FakeSidecar.install();
    await createFenceTable().finally(() => setup.uninstall());
  });

  beforeEach(async (test) => {
    // These tests need the database server. CI installs it, and fails if they are skipped.
    test.skip(missing !== null, missing ?? "");
    await pool.query("DELETE FROM tenure_fence");
    await pool.query("UPDATE accounts SET balance = 0");
  });

  afterAll(async () => {
    if (missing !== null) return;
    await pool.close();
    await server.stop();
  });

  describe.for(["pool", "connection"] as const)("with a %s", (kind) => {
    it("commits, and resolves with the function's result", async () => {
      const [database, hold] = [await connect(kind), await acquire()];
      expect(await database.transaction(fence, hold, (query) => deposit(query).then(() => "done"))).toBe("done");
      expect(await pool.query(BALANCE)).toBe("1");
    });

    it("rolls back if the function fails, and keeps the claim", async () => {
      const [database, hold] = [await connect(kind), await acquire()];
      const error = new Error("declined");
      await expect(
        database.transaction(fence, hold, (query) => deposit(query).then(() => Promise.reject(error))),
      ).rejects.toBe(error);
      expect(await database.query(BALANCE)).toBe("0");
      expect(await pool.query(TOKEN)).toBe(String(hold.token));
    });

    it("restores the session's settings after a commit and after a rollback", async () => {
      const [database, hold] = [await connect(kind), await acquire()];
      const sql = isMySql
        ? "SELECT CONCAT(@@wait_timeout, 's', @@autocommit)"
        : "SHOW idle_in_transaction_session_timeout";
      const before = await database.query(sql);
      expect(await database.transaction(fence, hold, (query) => query(sql))).toMatch(isMySql ? /^3600s/u : /^1h$/u);
      expect(await database.query(sql)).toBe(before);
      await expect(database.transaction(fence, hold, (query) => query("nonsense"))).rejects.toThrow("syntax");
      expect(await database.query(sql)).toBe(before);
    });

    it("makes a successor wait for an idle holder until the timeout, and that holder cannot commit", async () => {
      const [database, former] = [await connect(kind), await acquire()];
      const [started, resumed] = [barrier(2), barrier(2)];
      const startMs = performance.now();
      const frozen = database.transaction(new Fence("billing", { idleTimeoutMs: 1_000 }), former, async (query) => {
        await deposit(query);
        await started();
        await resumed();
      });
      // After a stall, the timeout ends the transaction before the deposit, with the same outcome.
      await Promise.race([started(), frozen.catch(() => {})]);
      sidecar.revoke("account");
      expect(await pool.transaction(fence, await acquire(), (query) => query(BALANCE))).toBe("0");
      expect(performance.now() - startMs).toBeGreaterThan(900);
      void resumed();
      await expect(frozen).rejects.toThrow(CLOSED);
      // A pool replaces the closed connection.
      expect(await (kind === "pool" ? database : pool).query(BALANCE)).toBe("0");
    });
  });

  it("refuses a holder whose successor has stored its token", async () => {
    const hold = await acquire();
    await pool.transaction(fence, hold, deposit);
    sidecar.drain("account");
    await pool.query("UPDATE tenure_fence SET token = token + 1");
    await expect(pool.transaction(fence, hold, deposit)).rejects.toThrow(SupersededError);
    expect(await pool.query(BALANCE)).toBe("1");
  });

  it("refuses a hold that has expired or been released, even without a successor", async () => {
    const expired = await acquire();
    sidecar.revoke("account");
    await expect(pool.transaction(fence, expired, deposit)).rejects.toThrow(LockLostError);
    const released = await withLock("other", (hold) => hold);
    await expect(pool.transaction(fence, released, deposit)).rejects.toThrow(SupersededError);
    expect(await pool.query(TOKEN)).toBeUndefined();
  });

  it("allows a final transaction during a handover", async () => {
    const hold = await acquire();
    sidecar.drain("account");
    expect(hold.lost.aborted).toBe(true);
    await pool.transaction(fence, hold, deposit);
    expect(await pool.query(BALANCE)).toBe("1");
  });

  it("reports two locks that protect one resource, and does not lower the token", async () => {
    const [first, second] = [await acquire("first"), await acquire("second")];
    await pool.transaction(fence, second, deposit, { resource: "ledger" });
    const failure = pool.transaction(fence, first, deposit, { resource: "ledger" });
    await expect(failure).rejects.toThrow(FenceError);
    await expect(failure).rejects.toThrow(new RegExp(`token ${second.token} .*"ledger".* token ${first.token}`, "u"));
    await expect(failure).rejects.toThrow(
      `has stopped writing here, as in a copied database, run "tenure raise-tokens ${second.token}"`,
    );
    expect(await pool.query(`${TOKEN} WHERE resource = 'ledger'`)).toBe(String(second.token));
  });

  it("keeps scopes apart", async () => {
    const [first, second] = [await acquire("first"), await acquire("second")];
    await pool.transaction(new Fence("Billing", PATIENT), second, deposit, { resource: "ledger" });
    await pool.transaction(fence, first, deposit, { resource: "ledger" });
    expect(await pool.query(BALANCE)).toBe("2");
  });

  it("stores the default lock under an empty name", async () => {
    await run((hold) => pool.transaction(fence, hold, deposit), { signal: new AbortController().signal });
    expect(await pool.query("SELECT count(*) FROM tenure_fence WHERE scope = 'billing' AND resource = ''")).toBe("1");
  });

  it("stores unusual names unchanged", async () => {
    const [database, hold] = [await connect(), await acquire()];
    const hex = isMySql ? "LOWER(HEX(resource))" : "encode(convert_to(resource, 'UTF8'), 'hex')";
    for (const resource of ["'; DROP TABLE accounts; --", "\\' ? $1 :a %s ", "é🔒", "é".repeat(512)]) {
      await database.transaction(new Fence("o'brien\\", PATIENT), hold, deposit, { resource });
      expect(await pool.query(`SELECT ${hex} FROM tenure_fence`)).toBe(Buffer.from(resource).toString("hex"));
      await pool.query("DELETE FROM tenure_fence");
    }
  });

  it.for(["DELETE FROM tenure_fence", "UPDATE tenure_fence SET token = 0"])("claims again after %s", async (sql) => {
    const hold = await acquire();
    await pool.transaction(fence, hold, deposit);
    await pool.query(sql);
    await pool.transaction(fence, hold, deposit);
    expect([await pool.query(TOKEN), await pool.query(BALANCE)]).toEqual([String(hold.token), "2"]);
  });

  it("explains a missing table, and works once it exists", async () => {
    const hold = await acquire();
    await pool.query("DROP TABLE tenure_fence");
    await expect(pool.transaction(fence, hold, deposit)).rejects.toThrow(FenceError);
    await expect(pool.transaction(fence, hold, deposit)).rejects.toThrow("in another schema, add that to search_path");
    await createFenceTable();
    await pool.transaction(fence, hold, deposit);
    expect(await pool.query(BALANCE)).toBe("1");
  });

  it.for([
    ["COMMIT", "1"],
    ["ROLLBACK", "0"],
  ] as const)("leaves a transaction in progress for the caller to %s", async ([end, balance]) => {
    const [database, hold] = [await connect(), await acquire()];
    await database.query("BEGIN");
    await deposit(database.query);
    await expect(database.transaction(fence, hold, deposit)).rejects.toThrow("already has a transaction");
    await database.query(end);
    expect(await pool.query(BALANCE)).toBe(balance);
  });

  it("refuses a concurrent transaction on the same connection", async () => {
    const [database, hold] = [await connect(), await acquire()];
    const first = database.transaction(fence, hold, deposit);
    await expect(database.transaction(fence, hold, deposit)).rejects.toThrow(FenceError);
    await first;
    expect(await pool.query(BALANCE)).toBe("1");
  });

  it.for(endingsOf(isMySql))("fails after $name in the function", async ({ error, stored, steps }) => {
    await pool.query("UPDATE endings SET amount = 0");
    const rivals: Promise<unknown>[] = [];
    let hasPlayed = false;
    const outcome = pool.transaction(fence, await acquire(), async (query) => {
      for (const [verb, sql] of steps) {
        if (verb === "rival") rivals.push(pool.query(sql));
        if (verb === "run") await query(sql);
        if (verb === "try") await query(sql).catch(() => {});
        if (verb === "fail" && (await query(sql).then(Boolean, () => null)) !== null) return;
      }
      hasPlayed = true;
    });
    await expect(outcome).rejects.toThrow(error === "fence" ? FenceError : Error);
    await Promise.all(rivals);
    expect([hasPlayed, await pool.query("SELECT sum(amount) FROM endings")]).toEqual([true, stored]);
  });

  it.for(isMySql ? [] : [500])("ends a former holder that is never idle after %d ms", async (idleTimeoutMs) => {
    const started = barrier(2);
    const busy = pool.transaction(fence, await acquire(), async (query) => {
      await deposit(query).then(started);
      for (;;) await query("SELECT pg_sleep(0.05)");
    });
    const outcome = busy.catch(String);
    await started();
    expect(await takeOver(pool, idleTimeoutMs)).toBe("0");
    expect(await outcome).toMatch(CLOSED);
  });

  const canSetRole = !isMySql && hasSessions;
  it.for(canSetRole ? [500] : [])("logs why it waits for another role beyond %d ms", async (idleTimeoutMs) => {
    const [database, started, warned] = [await connect(), barrier(2), barrier(2)];
    const logged = vi.spyOn(console, "error").mockImplementation(() => void warned());
    onTestFinished(() => logged.mockRestore());
    await database.query("GRANT ALL ON tenure_fence, accounts TO pg_monitor");
    await database.query("SET SESSION AUTHORIZATION pg_monitor");
    const former = pool.transaction(fence, await acquire(), (query) => deposit(query).then(started).then(warned));
    await started();
    expect(await takeOver(database, idleTimeoutMs)).toBe("1");
    expect(logged.mock.calls.join(" ")).toContain("the role pg_monitor may not end the session");
    await former;
  });

  it.for(canSetRole ? ["lock_timeout"] : [])("ends a busy holder under SET ROLE with a short %s", async (setting) => {
    const [database, started] = [await connect(), barrier(2)];
    await database.query("GRANT ALL ON tenure_fence, accounts TO pg_monitor");
    await database.query("SET ROLE pg_monitor");
    await database.query(`SET ${setting} = 50`);
    const busy = pool.transaction(fence, await acquire(), async (query) => {
      await deposit(query).then(started);
      for (;;) await query("SELECT pg_sleep(0.02)");
    });
    const outcome = busy.catch(String);
    await started();
    sidecar.revoke("account");
    const [impatient, hold] = [new Fence("billing", { idleTimeoutMs: 500 }), await acquire()];
    const attempt = (): Promise<unknown> => database.transaction(impatient, hold, () => {}).catch(String);
    await expect.poll(() => attempt().then(() => pool.query(TOKEN))).toBe(String(hold.token));
    expect(await outcome).toMatch(CLOSED);
  });

  it.for(hasSessions ? ISOLATION_LEVELS : [])("claims unrelated locks at %s, and keeps that level", async (level) => {
    const read = isMySql ? READ_MYSQL_LEVEL : "SHOW transaction_isolation";
    if (!isMySql) {
      // Whether claims at a higher level would conflict depends on their timing, so this constraint rejects them all.
      const isReadCommitted = "current_setting('transaction_isolation') = 'read committed'";
      await pool.query(`ALTER TABLE tenure_fence ADD CONSTRAINT level CHECK (${isReadCommitted})`);
      onTestFinished(async () => void (await pool.query("ALTER TABLE tenure_fence DROP CONSTRAINT level")));
    }
    const work = async (worker: number): Promise<void> => {
      const database = await connect();
      await database.query(`SET SESSION ${isMySql ? "" : "CHARACTERISTICS AS"} TRANSACTION ISOLATION LEVEL ${level}`);
      const before = await database.query(read);
      // The first claim inserts the row, and the second updates it.
      for (let round = 0; round < 2; round++) {
        const within = await withLock(`own/${worker}`, (hold) =>
          database.transaction(fence, hold, (query) => query(read)),
        );
        expect([within, await database.query(read)]).toEqual([before, before]);
      }
    };
    await Promise.all(Array.from({ length: 4 }, (_, worker) => work(worker)));
    expect(await pool.query("SELECT count(*) FROM tenure_fence")).toBe("4");
  });

  it.for(ISOLATION_LEVELS)("overlaps a holder's transactions at %s, and aborts none", async (isolation) => {
    const table = `entries_${isolation.replace(" ", "_")}`;
    await pool.query(`CREATE TABLE ${table} (id INT)`);
    // The first holder inserts the fence's row, and the second updates it.
    for (let holder = 0; holder < 2; holder++) {
      const met = barrier(CONCURRENCY);
      const insert = (query: Query): Promise<void> => query(`INSERT INTO ${table} VALUES (1)`).then(met);
      await withLock("account", (hold) =>
        Promise.all(Array.from({ length: CONCURRENCY }, () => pool.transaction(fence, hold, insert, { isolation }))),
      );
    }
    expect(await pool.query(`SELECT count(*) FROM ${table}`)).toBe(String(2 * CONCURRENCY));
  });

  it.for([
    ["read committed", "1"],
    ["repeatable read", "0"],
  ] as const)("applies the isolation level %s", async ([isolation, balance]) => {
    const readTwice = (query: Query): Promise<unknown> =>
      query(BALANCE)
        .then(() => deposit(pool.query))
        .then(() => query(BALANCE));
    expect(await pool.transaction(fence, await acquire(), readTwice, { isolation })).toBe(balance);
  });

  it("commits the claim on its own, whatever the session's defaults", async () => {
    const [database, hold] = [await connect(), await acquire()];
    await database.query(isMySql ? "SET autocommit = 0" : "SET default_transaction_isolation = serializable");
    expect(await database.transaction(fence, hold, () => pool.query(TOKEN))).toBe(String(hold.token));
    const setting = await database.query(isMySql ? "SELECT @@autocommit" : "RESET default_transaction_isolation");
    expect(setting).toBe(isMySql ? "0" : undefined);
  });

  it("notices a successor that stores its token while the check waits", async () => {
    const [successor, hold] = [await connect(), await acquire()];
    await pool.transaction(fence, hold, deposit);
    sidecar.drain("account");
    await successor.query("BEGIN");
    await successor.query("UPDATE tenure_fence SET token = token + 1");
    const outcome = pool
      .transaction(fence, hold, deposit, { isolation: "repeatable read" })
      .catch((error: unknown) => error);
    const waiting = isMySql
      ? "SELECT count(*) FROM information_schema.processlist WHERE info LIKE 'SELECT token%'"
      : "SELECT count(*) FROM pg_locks WHERE NOT granted";
    await expect.poll(() => pool.query(waiting)).toBe("1");
    await successor.query("COMMIT");
    expect(await outcome).toBeInstanceOf(SupersededError);
    expect(await pool.query(BALANCE)).toBe("1");
  });
});

describe("the fence's arguments", () => {
  it("warns of a pool whose connection the function cannot receive", async () => {
    const logged = vi.spyOn(console, "error").mockImplementation(() => {});
    onTestFinished(() => logged.mockRestore());
    const hold = await acquire();
    const client = {
      query: () => Promise.resolve({ command: "COMMIT", rows: [{ token: hold.token }] }),
      escapeLiteral: String,
      on: () => {},
      removeListener: () => {},
    };
    const pool = { totalCount: 0, connect: () => Promise.resolve(client) };
    await fence.transaction(client, hold, () => {});
    await fence.transaction(pool, hold, (connection) => connection);
    expect(logged).not.toHaveBeenCalled();
    await fence.transaction(pool, hold, () => {});
    expect(logged.mock.calls.join(" ")).toContain("a pool and a function without a parameter");
  });

  it.for(["", "é".repeat(128), "a\0", "\ud800"])("rejects the scope %j", (scope) => {
    expect(() => new Fence(scope)).toThrow(RangeError);
  });

  it.for([0, -1, Number.NaN, Infinity])("rejects an idle timeout of %d", (idleTimeoutMs) => {
    expect(() => new Fence("billing", { idleTimeoutMs })).toThrow(RangeError);
  });

  it("rejects invalid arguments before it connects", async () => {
    const connect = vi.fn<() => Promise<pg.PoolClient>>();
    const pool = { totalCount: 0, connect };
    const hold = await acquire();
    const work = vi.fn<() => void>();
    await expect(fence.transaction(pool, hold, work, { resource: "x".repeat(1_025) })).rejects.toThrow(RangeError);
    // @ts-expect-error -- JavaScript callers can pass anything
    await expect(fence.transaction(pool, hold, work, { isolation: "snapshot" })).rejects.toThrow(RangeError);
    // @ts-expect-error -- a misspelled option
    await expect(fence.transaction(pool, hold, work, { resorce: "x" })).rejects.toThrow("has no option");
    // @ts-expect-error -- a step has no lock name
    await expect(hold.step((step) => fence.transaction(pool, step, work))).rejects.toThrow("expected a hold");
    const callbackPool = { getConnection: connect, promise: connect };
    // @ts-expect-error -- the shape of a pool from the callback API of mysql2
    await expect(fence.transaction(callbackPool, hold, work)).rejects.toThrow("mysql2/promise");
    expect(connect).not.toHaveBeenCalled();
  });
});
