/** Tests sql/fence.sql on a real PostgreSQL server. The bank test runs it under faults, and with ORMs. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { Client } from "pg";
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { Fence, type Hold } from "../../clients/typescript/src/index.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { missingPgBouncer, startPgBouncer } from "./support/pgbouncer.ts";
import { missingPostgres, Postgres } from "./support/postgres.ts";

const INSTALL = readFileSync(join(import.meta.dirname, "..", "..", "sql", "fence.sql"), "utf8");
const RELEASED_TABLE =
  "CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, PRIMARY KEY (scope, resource))";
const WRITE = "UPDATE account SET balance = balance + 1";
const BALANCE = "SELECT balance FROM account";
const TIMEOUTS =
  "SELECT concat_ws(' ', current_setting('idle_in_transaction_session_timeout'), " +
  "current_setting('tcp_user_timeout'), current_setting('lock_timeout'))";
const LARGE_RESULT = "SELECT repeat('x', 1000000) FROM generate_series(1, 50)";
/** True once a claim has waited for its idle timeout, has examined the former holders, and is waiting again. */
const IS_POLLING =
  "EXISTS (SELECT FROM pg_locks WHERE locktype = 'advisory' AND mode = 'ExclusiveLock' " +
  "GROUP BY pid HAVING bool_or(granted) AND NOT bool_and(granted))";
const REQUIRE_READ_COMMITTED =
  "ALTER TABLE tenure_fence ADD CHECK (current_setting('transaction_isolation') = 'read committed')";
const LEVELS = ["read committed", "repeatable read", "serializable"];
const SUPERSEDED = { code: "TN001" };
const UNFENCED = { code: "TN002" };
const UNCLAIMED = { code: "TN003" };

/** Runs the statements one by one, and returns the first value of the last result. */
type Session = (...statements: readonly string[]) => Promise<unknown>;

/** Has an idle timeout that outlasts the test, so that no stall ends its transaction or that of a former holder. */
const fence = (token: number, resource = "a"): string => `SELECT tenure_fence('bank', '${resource}', ${token}, '1 h')`;
/**
 * Has a short idle timeout, after which it ends the sessions of former holders. The timeout also applies to its own
 * transaction, which must therefore not need another request.
 */
const claim = (token: number, resource = "a"): string =>
  `SELECT tenure_fence('bank', '${resource}', ${token}, '0.3 s')`;
const codeOf = (error: unknown): string | undefined => (error as { code?: string }).code;

let postgres: Postgres;
let admin: Session;

async function open(url = postgres.url): Promise<Client> {
  const client = new Client(url).on("error", () => undefined);
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

async function connect(url?: string): Promise<Session> {
  const client = await open(url);
  return async (...statements) => {
    let value: unknown;
    for (const text of statements) {
      // A text with several statements has an array of results.
      value = [await client.query({ text, rowMode: "array" })].flat().at(-1)?.rows[0]?.[0];
    }
    return value;
  };
}

/** Freezes a holder while the server is not idle. The returned function resumes it, and tries to commit. */
async function freeze(call: string, statement = LARGE_RESULT, url?: string): Promise<() => Promise<string>> {
  const holder = await open(url);
  await holder.query(`BEGIN; ${call}; ${WRITE}`);
  holder.connection.stream.pause();
  onTestFinished(() => void holder.connection.stream.destroy());
  const outcome = holder
    .query(statement)
    .then(() => holder.query("COMMIT"))
    .then(
      () => "committed",
      () => "closed",
    );
  const stalled = "SELECT count(*)::int FROM pg_stat_activity WHERE state = 'active' AND wait_event_type = 'Client'";
  await expect.poll(() => admin(stalled)).toBe(1);
  return () => {
    holder.connection.stream.resume();
    return outcome;
  };
}

function warningOf(client: Client): Promise<unknown> {
  return new Promise((resolve) => void client.once("notice", ({ message }) => resolve(message)));
}

async function untilWaiting(sessions: number): Promise<void> {
  await expect.poll(() => admin("SELECT count(*)::int FROM pg_locks WHERE NOT granted")).toBe(sessions);
}

/** Creates a login that may use the tables, and returns its URL. */
async function createLogin(name: string, options = ""): Promise<string> {
  await admin(`CREATE ROLE ${name} LOGIN ${options}`, "GRANT USAGE ON SCHEMA public TO PUBLIC");
  await admin("GRANT SELECT, INSERT, UPDATE ON tenure_fence, account TO PUBLIC");
  return postgres.url.replace("postgres@", `${name}@`);
}

/**
 * Starts a holder whose statement waits for the advisory lock 1. Its last request is already sent, so the session is
 * never idle. Without that request, the transaction is a pipeline that commits at the protocol's Sync message.
 */
async function queueCommit(ending: string | null): Promise<void> {
  const holder = await open();
  const { connection } = holder;
  connection.stream.pause();
  onTestFinished(() => void connection.stream.destroy());
  const statements = [
    ending === null ? "SELECT" : "BEGIN ISOLATION LEVEL REPEATABLE READ",
    fence(1),
    "SET LOCAL synchronous_commit = on",
    "INSERT INTO account VALUES (1)",
    "SELECT pg_advisory_xact_lock_shared(1)",
  ];
  for (const text of [...statements, ...(ending === null ? ["SELECT"] : [])]) {
    connection.parse({ name: "", text, types: [] }, false);
    connection.bind({}, false);
    connection.execute({}, false);
  }
  if (ending === null) connection.sync();
  else connection.query(ending);
}

const missing = missingPostgres() ?? missingPgBouncer();
beforeAll(async () => {
  if (missing !== null) return undefined;
  // A transaction that turns synchronous_commit on waits for a standby that never responds.
  postgres = await Postgres.start(
    "synchronous_standby_names=absent",
    "synchronous_commit=local",
    "max_prepared_transactions=2",
    "shared_preload_libraries=pg_stat_statements",
  );
  return () => postgres.stop();
});
beforeEach(async (context) => {
  context.skip(missing !== null, missing ?? "");
  admin = await connect();
  await admin("DROP SCHEMA public CASCADE", "CREATE SCHEMA public", "CREATE TABLE account AS SELECT 0 AS balance");
});

describe("the installation", () => {
  it("keeps the tokens in the table of 0.8.0, and can be repeated while a holder is working", async () => {
    await admin(RELEASED_TABLE, "INSERT INTO tenure_fence VALUES ('bank', 'a', 2)", INSTALL);
    await admin("SELECT tenure_guard('account')");
    const holder = await connect();
    await holder("BEGIN", fence(2), WRITE);
    await admin(INSTALL, "SELECT tenure_guard('account')");
    await holder("COMMIT");
    await expect(admin(fence(1))).rejects.toMatchObject(SUPERSEDED);
    await expect(admin(WRITE)).rejects.toMatchObject(UNFENCED);
  });

  it("waits for a concurrent installation", async () => {
    const [first, second] = [await connect(), await connect()];
    await first("BEGIN", INSTALL);
    const installed = second(INSTALL, fence(1));
    await untilWaiting(1);
    await first("COMMIT");
    expect(await installed).toBe("1");
  });

  it("does not hide an existing table behind a new one, or change the search path of a migration", async () => {
    await admin(RELEASED_TABLE, "CREATE SCHEMA earlier", "SET search_path = earlier, public");
    expect(await admin("BEGIN", INSTALL, "SHOW search_path")).toBe("earlier, public");
    expect(await admin(fence(7), "COMMIT", "SELECT token FROM public.tenure_fence")).toBe("7");
  });

  it("updates the fence of another schema, unless the search path asks for a second one", async () => {
    await expect(admin("SET search_path = absent", INSTALL)).rejects.toThrow("no schema of the search path (absent)");
    await admin("CREATE SCHEMA one", "CREATE SCHEMA two", "SET search_path = one", INSTALL);
    onTestFinished(async () => void (await admin("DROP SCHEMA one, two CASCADE")));
    expect(await admin("RESET search_path", INSTALL, "SELECT to_regclass('public.tenure_fence')")).toBeNull();
    await admin("BEGIN", "CREATE SCHEMA tenure", "SET search_path = tenure, public", INSTALL);
    expect(await admin("SELECT to_regclass('tenure_fence')")).toBeNull();
    expect(await admin("ROLLBACK", "BEGIN", "SET search_path = public", INSTALL, fence(1))).toBe("1");
    await admin("ROLLBACK", "CREATE ROLE stranger", "GRANT ALL ON SCHEMA public TO stranger");
    expect(await admin("BEGIN", "SET ROLE stranger", INSTALL, fence(1))).toBe("1");
    await admin("ROLLBACK", "SET search_path = two");
    const [tenant, neighbor] = [await open(), await connect()];
    const warning = warningOf(tenant);
    await tenant.query(`SET search_path = two; ${INSTALL}; ${fence(1)}`);
    expect(await warning).toContain("in the schema two, which is independent of that in one");
    await neighbor("SET search_path = one", fence(1), "BEGIN", fence(1));
    await admin(claim(2));
    expect(await neighbor("COMMIT", fence(1))).toBe("1");
  });

  it("serves a role with only the documented grants from another schema, whatever its search path", async () => {
    await admin("CREATE ROLE owner LOGIN", "CREATE ROLE app LOGIN", `CREATE SCHEMA "Our ops" AUTHORIZATION owner`);
    await admin("ALTER TABLE account OWNER TO owner", "GRANT USAGE ON SCHEMA public TO PUBLIC");
    const connectAs = (role: string): Promise<Session> => connect(postgres.url.replace("postgres@", `${role}@`));
    const [owner, app] = [await connectAs("owner"), await connectAs("app")];
    onTestFinished(async () => void (await admin(`DROP SCHEMA "Our ops" CASCADE`)));
    await owner(`SET search_path = "Our ops"`, INSTALL, "RESET search_path");
    await owner(`SELECT "Our ops".tenure_guard('account')`, "GRANT SELECT, UPDATE ON account TO app");
    await owner(`GRANT USAGE ON SCHEMA "Our ops" TO app`);
    await owner(`GRANT SELECT, INSERT, UPDATE ON "Our ops".tenure_fence TO app`);
    await app(RELEASED_TABLE.replace("TABLE", "TEMPORARY TABLE"));
    for (const token of [1, 2, 2]) {
      await app("BEGIN", `SELECT "Our ops".tenure_fence('bank', 'a', ${token})`, WRITE, "COMMIT");
    }
    expect(await admin(`SELECT token FROM "Our ops".tenure_fence`)).toBe("2");
    await expect(app(WRITE)).rejects.toMatchObject(UNFENCED);
    const qualify = (call: string): string => call.replace("tenure_fence", `"Our ops".tenure_fence`);
    const resume = await freeze(qualify(fence(2)), LARGE_RESULT, postgres.url.replace("postgres@", "app@"));
    await app(qualify(claim(3)));
    expect(await resume()).toBe("closed");
  });
});

describe("tenure_fence", () => {
  beforeEach(async () => void (await admin(INSTALL)));

  it("lets a holder's transactions overlap, and makes a successor wait for all of them", async () => {
    const [first, second, successor] = [await connect(), await connect(), await connect()];
    await first(fence(1), "BEGIN", fence(1));
    await second("BEGIN", fence(1));
    const read = successor("BEGIN", fence(2), BALANCE);
    await first(WRITE, "COMMIT");
    await untilWaiting(1);
    await expect(first(fence(1))).rejects.toMatchObject(SUPERSEDED);
    await second(fence(1), WRITE, "COMMIT");
    expect(await read).toBe(2);
    await expect(first(fence(1))).rejects.toMatchObject(SUPERSEDED);
    await successor("COMMIT");
    await expect(first(fence(1))).rejects.toMatchObject(SUPERSEDED);
  });

  it.for([
    { token: 1, outcome: "TN001", stored: "2" },
    { token: 2, outcome: "2", stored: "2" },
    { token: 3, outcome: "3", stored: "3" },
  ])("orders a claim of $token after an uncommitted claim of 2", async ({ token, outcome, stored }) => {
    const [first, second] = [await connect(), await connect()];
    await first("BEGIN", fence(2));
    const result = second(fence(token)).catch(codeOf);
    await untilWaiting(1);
    await first("COMMIT");
    expect([await result, await admin("SELECT token FROM tenure_fence")]).toEqual([outcome, stored]);
  });

  it("names the command that ends a lockout, its token and its condition", async () => {
    await admin(fence(262_400_000_000_009));
    const hint = expect.stringContaining('stopped writing here, run "tenure raise-tokens 262400000000009"') as string;
    await expect(admin(fence(8))).rejects.toMatchObject({ ...SUPERSEDED, hint });
  });

  it("keeps scopes and resources apart, including the empty name of the default lock", async () => {
    await admin(fence(9), fence(8, ""), "SELECT tenure_fence(scope => 'shop', resource => 'a', token => 7)");
    await expect(admin("BEGIN", fence(9), fence(7, ""))).rejects.toMatchObject(SUPERSEDED);
  });

  it.for(["REPEATABLE READ", "SERIALIZABLE"])("requires a claim from before the snapshot at %s", async (level) => {
    const begin = `BEGIN ISOLATION LEVEL ${level}`;
    const holder = await connect();
    await expect(holder(begin, fence(1))).rejects.toMatchObject(UNCLAIMED);
    await holder("ROLLBACK", begin, BALANCE);
    await admin(fence(1));
    await expect(holder(fence(1))).rejects.toMatchObject(UNCLAIMED);
    await holder("ROLLBACK", begin, fence(1), WRITE, "COMMIT", begin, BALANCE);
    await admin(fence(2));
    await expect(holder(fence(1))).rejects.toMatchObject({ code: "40001" });
    await expect(holder("ROLLBACK", begin, fence(1))).rejects.toMatchObject(SUPERSEDED);
  });

  it.for([
    ["'bank', 'a', NULL", "the token is NULL"],
    ["'bank', 'a', 0", "the token is 0"],
    ["NULL, 'a', 1", "the scope is missing"],
    ["'', 'a', 1", "the scope is missing"],
    ["'bank', NULL, 1", "an empty string for the default lock"],
    ["'bank', 'a', 1, NULL", "the idle timeout"],
    ["'bank', 'a', 1, '0'", "the idle timeout"],
    ["'bank', 'a', 1, '25 days'", "the idle timeout"],
  ] as const)("rejects the arguments %s", async ([list, message]) => {
    const error = { code: "22023", message: expect.stringContaining(message) as string };
    await expect(admin(`SELECT tenure_fence(${list})`)).rejects.toMatchObject(error);
  });

  it.for([
    ["0", "10s"],
    ["1500ms", "1500ms"],
    ["2s", "2s"],
    ["1min", "10s"],
    ["1d", "10s"],
  ])("limits an idle timeout of %s to %s, for one transaction", async ([setting, expected]) => {
    await admin(`SET idle_in_transaction_session_timeout = '${setting}'`);
    const before = await admin(TIMEOUTS);
    // The statements of one request share a transaction, which is never idle.
    expect(await admin(`SELECT tenure_fence('bank', 'a', 1); ${TIMEOUTS}`)).toBe(`${expected} 0 0`);
    expect(await admin(TIMEOUTS)).toBe(before);
  });

  it("applies an idle timeout above the default even if the connection has a stricter one", async () => {
    await admin("SET idle_in_transaction_session_timeout = '30min'");
    expect(await admin("BEGIN", fence(1), TIMEOUTS)).toBe("1h 0 0");
    expect(await admin("SELECT tenure_fence('bank', 'b', 1)", TIMEOUTS)).toBe("1h 0 0");
  });

  it("ends the transaction of a holder that is idle", async () => {
    const holder = await connect();
    await holder("BEGIN", WRITE, "SELECT tenure_fence('bank', 'a', 1, '0.2 s')");
    expect(await admin(fence(2), BALANCE)).toBe(0);
  });

  it("accepts 20,000 resources in one transaction, and ends a former holder of the last", async () => {
    const resume = await freeze(fence(1, "20000"));
    const all = "SELECT count(tenure_fence('bank', n::text, 2, '0.3 s')) FROM generate_series(1, 20000) AS n";
    expect(await admin(all)).toBe("20000");
    expect(await resume()).toBe("closed");
  });

  it("works through PgBouncer, and leaves nothing on the server's connection", async () => {
    const pgBouncer = await startPgBouncer(postgres, { resets: false });
    onTestFinished(() => pgBouncer.stop());
    const [holder, other] = [await connect(pgBouncer.url), await connect(pgBouncer.url)];
    await holder(INSTALL, "SELECT tenure_guard('account')");
    const backend = await holder("BEGIN", fence(2), WRITE, "SELECT pg_backend_pid()");
    await holder("COMMIT");
    expect([await other("SELECT pg_backend_pid()"), await other(TIMEOUTS)]).toEqual([backend, "0 0 0"]);
    await expect(other(WRITE)).rejects.toMatchObject(UNFENCED);
    await expect(other(fence(1))).rejects.toMatchObject(SUPERSEDED);
  });
});

describe("a library's claim", () => {
  const transact = (client: Client, token: number, idleTimeoutMs = 3_600_000): Promise<unknown> =>
    new Fence("bank", { idleTimeoutMs }).transaction(client, { token, lost: AbortSignal.abort() } as Hold, () => null);

  async function openAt(level: string): Promise<Client> {
    const client = await open();
    await client.query(`SET default_transaction_isolation = '${level}'`);
    onTestFinished(() => void client.connection.stream.destroy());
    return client;
  }

  it.for(LEVELS)("adds no entry to the query statistics for a further token at %s", async (level) => {
    await admin(INSTALL, "CREATE EXTENSION pg_stat_statements", "SELECT pg_stat_statements_reset()");
    const client = await openAt(level);
    const entries = "SELECT count(*)::int FROM pg_stat_statements WHERE query LIKE '%tenure' || '_fence%'";
    await transact(client, 1);
    const before = await admin(entries);
    for (const token of [2, 3, 4]) await transact(client, token);
    expect(before).toBeGreaterThan(0);
    expect([await admin(entries), await admin("SELECT token::int FROM tenure_fence")]).toEqual([before, 4]);
  });

  it.for(LEVELS)("leaves nothing locked if its process freezes during the wait at %s", async (level) => {
    await admin(INSTALL, fence(1, ""));
    const [holder, frozen] = [await connect(), await openAt(level)];
    await holder("BEGIN", fence(1, ""));
    transact(frozen, 2).catch(String);
    await untilWaiting(1);
    frozen.connection.stream.pause();
    await holder("COMMIT");
    await expect.poll(() => admin("SELECT token::int FROM tenure_fence")).toBe(2);
    expect(await admin(fence(3, ""))).toBe("3");
  });

  it("is ended by the server if its process freezes before the commit", async () => {
    await admin(INSTALL, fence(1, ""));
    const [gate, frozen] = [await connect(), await openAt("serializable")];
    await gate("BEGIN", "SELECT FROM tenure_fence FOR SHARE");
    transact(frozen, 2, 300).catch(String);
    await untilWaiting(1);
    frozen.connection.stream.pause();
    await gate("COMMIT");
    expect(await admin(fence(3, ""))).toBe("3");
  });

  it("changes no setting of a serializable connection behind PgBouncer", async () => {
    await admin(INSTALL, REQUIRE_READ_COMMITTED, fence(1, ""));
    await admin("ALTER DATABASE postgres SET default_transaction_isolation = serializable");
    onTestFinished(async () => void (await admin("ALTER DATABASE postgres RESET ALL")));
    const pgBouncer = await startPgBouncer(postgres, { resets: false });
    onTestFinished(() => pgBouncer.stop());
    const [client, other] = [await open(pgBouncer.url), await connect(pgBouncer.url)];
    const session =
      "SELECT concat(pg_backend_pid(), current_user, string_agg(name || setting, ' ')) FROM pg_settings " +
      "WHERE name NOT LIKE 'plpgsql.%'";
    const before = await other(session);
    const hold = { token: 2, lost: AbortSignal.abort() } as Hold;
    const { rows } = await new Fence("bank", { idleTimeoutMs: 3_600_000 }).transaction(client, hold, () =>
      client.query("SHOW transaction_isolation"),
    );
    expect([rows, await other(session)]).toEqual([[{ transaction_isolation: "serializable" }], before]);
  });
});

describe("a successor", () => {
  beforeEach(async () => void (await admin(INSTALL, fence(1))));

  it.for([
    { during: "a result", call: fence(1), statement: LARGE_RESULT, resource: "a" },
    { during: "COPY", call: fence(1), statement: "COPY account FROM STDIN", resource: "a" },
    { during: "the transaction of its claim", call: fence(2), statement: LARGE_RESULT, resource: "a" },
    { during: "the first claim of a resource", call: fence(2, "b"), statement: LARGE_RESULT, resource: "b" },
  ])("ends a holder that freezes during $during", async ({ call, statement, resource }) => {
    const resume = await freeze(call, statement);
    expect(await admin(`${claim(3, resource)}; ${TIMEOUTS}`)).toBe("300ms 0 0");
    expect([await admin(BALANCE), await resume()]).toEqual([0, "closed"]);
  });

  it("ends a frozen holder through PgBouncer", async () => {
    const pgBouncer = await startPgBouncer(postgres);
    onTestFinished(() => pgBouncer.stop());
    const resume = await freeze(fence(1), LARGE_RESULT, pgBouncer.url);
    const successor = await connect(pgBouncer.url);
    expect([await successor(claim(2), BALANCE), await resume()]).toEqual([0, "closed"]);
  });

  it.for([
    ["the same token", fence(3), "3"],
    ["a higher token", fence(4), "TN001"],
    ["another resource", fence(1, "b"), "3"],
  ] as const)("spares a slow reader with %s", async ([, call, expected]) => {
    const resume = await freeze(call);
    const successor = await connect();
    let hasEnded = false;
    const outcome = successor(claim(3))
      .catch(codeOf)
      .finally(() => (hasEnded = true));
    await expect.poll(() => hasEnded || admin(`SELECT ${IS_POLLING}`)).toBe(true);
    expect([await resume(), await outcome]).toEqual(["committed", expected]);
  });

  it("lets a running statement finish, but not a transaction that continues", async () => {
    const holder = await connect();
    await holder("BEGIN", fence(1));
    const outlastTimeout = `DO $$BEGIN WHILE NOT ${IS_POLLING} LOOP PERFORM pg_sleep(0.01); END LOOP; END$$`;
    const running = holder(`${outlastTimeout}; SELECT 'finished'`);
    const next = running.then(() => holder("SELECT pg_sleep_for('1 h')")).catch(String);
    await expect.poll(() => admin("SELECT count(*)::int FROM pg_stat_activity WHERE wait_event = 'PgSleep'")).toBe(1);
    await admin(claim(2));
    expect(await running).toBe("finished");
    // The session may also end between the two statements.
    expect(await next).toMatch(/connection|ECONNRESET|EPIPE/iu);
  });

  it("gets past the workers of a former holder that ignore every error", async () => {
    const resume = await freeze(fence(1));
    const claimed = new AbortController();
    const work = async (): Promise<void> => {
      while (!claimed.signal.aborted) {
        const worker = await connect();
        let code: unknown = "TN001";
        while (code === "TN001" && !claimed.signal.aborted) {
          code = await worker(`${fence(1)}; SELECT pg_sleep(0.2)`).then(() => "TN001", codeOf);
        }
      }
    };
    const workers = Array.from({ length: 8 }, work);
    await admin(claim(2)).finally(() => claimed.abort());
    await Promise.all(workers);
    expect(await resume()).toBe("closed");
  });

  it("runs its own workers concurrently once the first has committed the claim", async () => {
    const [first, ...others] = [await connect(), await connect(), await connect(), await connect()];
    await first("BEGIN", fence(2));
    const entered = Promise.all(others.map((worker) => worker("BEGIN", fence(2))));
    await untilWaiting(others.length);
    await first("COMMIT");
    expect(await entered).toEqual(["2", "2", "2"]);
  });

  it("keeps its lock timeout, and ends a frozen holder in a later attempt", async () => {
    const resume = await freeze(fence(1));
    await expect(admin("SET lock_timeout = '50ms'", fence(2))).rejects.toMatchObject({ code: "55P03" });
    await expect.poll(() => admin(claim(2)).catch(codeOf)).toBe("2");
    expect(await resume()).toBe("closed");
  });

  it.for([
    { setting: "lock_timeout", timeoutMs: 90, statementMs: 20 },
    { setting: "statement_timeout", timeoutMs: 90, statementMs: 20 },
    { setting: "statement_timeout", timeoutMs: 400, statementMs: 150 },
  ])("ends a busy holder despite a $setting of $timeoutMs ms", async ({ setting, timeoutMs, statementMs }) => {
    const [holder, successor] = [await connect(), await connect()];
    await holder("BEGIN", fence(1), WRITE);
    const batch = (async (): Promise<never> => {
      for (;;) await holder(`SELECT pg_sleep(${statementMs / 1_000})`);
    })().catch(String);
    const attempt = `SET LOCAL ${setting} = ${timeoutMs}; ${claim(2)}`;
    await expect.poll(() => successor(attempt).catch(codeOf)).toBe("2");
    expect(await batch).toMatch(/connection|ECONNRESET|EPIPE/iu);
    expect(await admin(BALANCE)).toBe(0);
  });

  it.for([
    { lockTimeout: "0", waitMs: 1000 },
    { lockTimeout: "1600ms", waitMs: 800 },
    { lockTimeout: "1s", waitMs: 500 },
  ])(
    "leaves an old transaction time to commit, with the lock timeout $lockTimeout",
    async ({ lockTimeout, waitMs }) => {
      const [holder, successor] = [await connect(), await connect()];
      await holder("BEGIN", fence(1));
      await delay(1000);
      const running = holder(
        "DO $$BEGIN WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted) " +
          "LOOP PERFORM pg_sleep(0.01); END LOOP; END$$",
      );
      await expect.poll(() => admin("SELECT count(*)::int FROM pg_stat_activity WHERE wait_event = 'PgSleep'")).toBe(1);
      const startedMs = performance.now();
      const attempt = `SET LOCAL lock_timeout = '${lockTimeout}'; SELECT tenure_fence('bank', 'a', 2, '1 s')`;
      await expect.poll(() => successor(attempt).catch(codeOf)).toBe("2");
      expect(performance.now() - startedMs).toBeGreaterThanOrEqual(waitMs);
      await running;
    },
  );

  it("rejects a former holder that takes no shared lock while the claim is in progress", async () => {
    const [gate, holder, late] = [await connect(), await connect(), await connect()];
    await gate("SELECT pg_advisory_lock(1)");
    const running = holder(`${fence(1)}; SELECT pg_advisory_xact_lock(1)`);
    await untilWaiting(1);
    const claimed = (await connect())(claim(2));
    await expect.poll(() => admin(`SELECT ${IS_POLLING}`)).toBe(true);
    // Only the first 16 resources of a transaction queue behind a claim.
    await late("BEGIN", "SELECT tenure_fence('bank', n::text, 1, '1 h') FROM generate_series(1, 16) AS n");
    await expect(late(fence(1))).rejects.toThrow("superseded by a claim in progress");
    await gate("SELECT pg_advisory_unlock(1)");
    await running;
    expect(await claimed).toBe("2");
  });

  const SPELLINGS = [
    "COMMIT",
    "end work;",
    "/* traceparent */ Commit Transaction -- done",
    "-- done\nCOMMIT AND CHAIN",
    "SELECT 1; COMMIT; BEGIN",
    "PREPARE TRANSACTION 'spelling'",
  ];
  it.for([
    { during: "a deferred trigger", event: "PgSleep", endings: SPELLINGS },
    {
      during: "the wait for a standby",
      event: "SyncRep",
      endings: [...SPELLINGS, `${"SELECT;".repeat(200)} END`, null],
    },
  ])("never interrupts a commit during $during", async ({ event, endings }) => {
    const isDeferred = event === "PgSleep";
    await admin(
      "CREATE FUNCTION hold_commit() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN " +
        "SET LOCAL synchronous_commit = local; " +
        "WHILE NOT pg_try_advisory_xact_lock_shared(2) LOOP PERFORM pg_sleep(0.05); END LOOP; RETURN NULL; END$$",
      "CREATE CONSTRAINT TRIGGER hold_commit AFTER INSERT ON account INITIALLY DEFERRED " +
        `FOR EACH ROW WHEN (${isDeferred}) EXECUTE FUNCTION hold_commit()`,
      "SELECT pg_advisory_lock(1), pg_advisory_lock(2)",
    );
    for (const ending of endings) await queueCommit(ending);
    await untilWaiting(endings.length);
    const successor = await open();
    const warning = warningOf(successor);
    const claimed = successor.query(claim(2));
    await expect.poll(() => admin(`SELECT ${IS_POLLING}`)).toBe(true);
    // The successor may end a session before its commit, so it must not look until every commit has begun.
    const blocker = await connect();
    await blocker("BEGIN", "LOCK pg_locks");
    await admin("SELECT pg_advisory_unlock(1)");
    const committing = `FROM pg_stat_activity WHERE wait_event = '${event}'`;
    const untilCommitting = (): Promise<void> =>
      expect.poll(() => admin(`SELECT count(*)::int ${committing}`)).toBe(endings.length);
    await untilCommitting();
    await blocker("COMMIT");
    if (!isDeferred) expect(await warning).toContain("is waiting for a synchronous standby");
    // The successor looks ten times a second.
    await delay(500);
    await untilCommitting();
    expect(await admin("SELECT sum(balance)::int FROM account")).toBe(0);
    await admin(isDeferred ? "SELECT pg_advisory_unlock(2)" : `SELECT pg_cancel_backend(pid) ${committing}`);
    await expect.poll(() => admin("COMMIT PREPARED 'spelling'").catch(codeOf)).toBeUndefined();
    await claimed;
    expect(await admin("SELECT sum(balance)::int FROM account")).toBe(endings.length);
  });

  it("explains that it is waiting for a prepared transaction", async () => {
    await admin("BEGIN", fence(1), WRITE, "PREPARE TRANSACTION 'former'");
    const successor = await open();
    const warning = warningOf(successor);
    const claimed = successor.query(fence(2));
    expect(await warning).toContain("its transaction is prepared");
    await admin("COMMIT PREPARED 'former'");
    expect([(await claimed).rowCount, await admin(BALANCE)]).toEqual([1, 1]);
  });

  it.for([
    { rights: "its own login", name: "same", grantee: null },
    { rights: "grants to its login", name: "granted", grantee: "granted" },
    { rights: "grants to the role", name: "member", grantee: "member_group" },
  ])("ends a frozen holder under SET ROLE with $rights, and keeps the role", async ({ name, grantee }) => {
    await admin(`CREATE ROLE ${name}_group`);
    const url = await createLogin(name, `${grantee === name ? "" : "NOINHERIT"} IN ROLE ${name}_group`);
    if (grantee !== null) await admin(`GRANT pg_signal_backend, pg_read_all_stats TO ${grantee}`);
    const resume = await freeze(fence(1), LARGE_RESULT, grantee === null ? url : await createLogin(`${name}_former`));
    const successor = await connect(url);
    expect(await successor(`SET ROLE ${name}_group`, `${claim(2)}; SELECT current_user`)).toBe(`${name}_group`);
    expect([await successor("SHOW role"), await resume()]).toEqual([`${name}_group`, "closed"]);
  });

  it("reports a deadlock between two claims, although its idle timeout is shorter than the detection", async () => {
    const [first, second] = [await connect(), await connect()];
    await first("BEGIN", fence(2));
    await second("BEGIN", fence(2, "b"));
    const outcomes = await Promise.all([first(claim(2, "b")).catch(codeOf), second(claim(2)).catch(codeOf)]);
    expect(new Set(outcomes)).toEqual(new Set(["2", "40P01"]));
  });

  it.for([
    { name: "other", options: "" },
    { name: "watcher", options: "IN ROLE pg_read_all_stats" },
    { name: "signaler", options: "IN ROLE pg_signal_backend" },
  ])("explains that the role $name may not end a session, and keeps waiting", async ({ name, options }) => {
    const resume = await freeze(fence(1), LARGE_RESULT, await createLogin(`${name}_former`));
    const successor = await open(await createLogin(name, options));
    const warning = warningOf(successor);
    const claimed = successor.query(claim(2));
    expect(await warning).toMatch(
      new RegExp(`the role ${name} may not end the session \\d+ of the role ${name}_former`, "u"),
    );
    expect([await resume(), (await claimed).rowCount]).toEqual(["committed", 1]);
  });

  it("keeps waiting in a database that hides its sessions", async () => {
    await admin("CREATE ROLE blind LOGIN", "GRANT USAGE ON SCHEMA public TO blind");
    await admin("GRANT SELECT, INSERT, UPDATE ON tenure_fence TO blind", "REVOKE SELECT ON pg_locks FROM PUBLIC");
    onTestFinished(async () => void (await admin("GRANT SELECT ON pg_locks TO PUBLIC")));
    const [holder, successor] = [await connect(), await open(postgres.url.replace("postgres@", "blind@"))];
    await holder("BEGIN", fence(1));
    const warning = warningOf(successor);
    const claimed = successor.query(fence(2));
    expect(await Promise.race([warning, claimed])).toContain("may not read pg_locks and pg_stat_activity");
    await holder("COMMIT");
    expect((await claimed).rowCount).toBe(1);
  });
});

describe("tenure_guard", () => {
  beforeEach(async () => void (await admin(INSTALL, "SELECT tenure_guard('account')")));

  it.for([
    ["an insert", "INSERT INTO account VALUES (1)"],
    ["a delete", "DELETE FROM account WHERE false"],
    ["a truncation", "TRUNCATE account"],
    ["a write after a fence in autocommit mode", fence(1), WRITE],
    ["a write after a commit", "BEGIN", fence(1), "COMMIT AND CHAIN", WRITE],
    ["a write after the fence's savepoint is rolled back", "BEGIN", "SAVEPOINT s", fence(1), "ROLLBACK TO s", WRITE],
    ["a write that calls the fence itself", `${WRITE} WHERE (${fence(1)}) = 1`],
  ])("rejects %s", async ([, ...statements]) => {
    await expect(admin(...statements)).rejects.toMatchObject(UNFENCED);
  });

  it.for([
    ["a released savepoint", "SAVEPOINT s", fence(1), "RELEASE s"],
    ["a rollback to a later savepoint", fence(1), "SAVEPOINT s", WRITE, "ROLLBACK TO s"],
    ["the statement for migrations", "SET LOCAL tenure.fenced = on"],
    ["its removal", "DROP TRIGGER tenure_guard ON account", "DROP TRIGGER tenure_guard_rows ON account"],
  ])("accepts a write after %s", async ([, ...statements]) => {
    expect(await admin("BEGIN", ...statements, WRITE, "COMMIT", BALANCE)).toBe(1);
  });

  it("accepts a library and the function, which supersede each other", async () => {
    const client = await open();
    const writeWith = (token: number): Promise<unknown> => {
      const hold = { token, lost: AbortSignal.abort() } as Hold;
      return new Fence("bank", { idleTimeoutMs: 3_600_000 }).transaction(client, hold, () => client.query(WRITE));
    };
    await admin("BEGIN", fence(1, ""), WRITE, "COMMIT");
    await writeWith(2);
    await expect(admin(fence(1, ""))).rejects.toMatchObject(SUPERSEDED);
    expect(await admin("BEGIN", fence(3, ""), WRITE, "COMMIT", BALANCE)).toBe(3);
    await expect(writeWith(2)).rejects.toThrow("a later holder has taken over");
  });

  it("accepts the documented restore, even if the triggers precede the data", async () => {
    const directory = await createTemporaryDirectory();
    onTestFinished(() => directory.remove());
    const dump = join(directory.path, "app.dump");
    execFileSync("pg_dump", ["--format=custom", `--file=${dump}`, postgres.url], { env: Postgres.env });
    await admin("CREATE DATABASE postgres_copy");
    const copy = `${postgres.url}_copy`;
    const env = { ...Postgres.env, PGOPTIONS: "-c tenure.fenced=on" };
    for (const section of ["pre-data", "post-data", "data"]) {
      execFileSync("pg_restore", ["--jobs=4", `--section=${section}`, "-d", copy, dump], { env });
    }
    const restored = await connect(copy);
    await expect(restored(WRITE)).rejects.toMatchObject(UNFENCED);
    expect(await restored("BEGIN", fence(1), WRITE, "COMMIT", BALANCE)).toBe(1);
  });

  it("covers partitions, also those that are created later", async () => {
    await admin(`CREATE TABLE "Entry" (id INT) PARTITION BY LIST (id)`, `SELECT tenure_guard('"Entry"')`);
    await admin(`CREATE TABLE part PARTITION OF "Entry" DEFAULT`);
    await admin("BEGIN", fence(1), "INSERT INTO part VALUES (1)", "COMMIT");
    for (const write of ["INSERT INTO part VALUES (2)", "UPDATE part SET id = 2", "DELETE FROM part"]) {
      await expect(admin(write)).rejects.toMatchObject(UNFENCED);
    }
    await expect(admin("SELECT tenure_guard('part')", "TRUNCATE part")).rejects.toMatchObject(UNFENCED);
  });
});
