/** The test of the TypeScript fence in which a healthy holder must stay within a short idle timeout. */
import { expect, it, onTestFinished, vi } from "vitest";
import { Fence, withLock } from "../../../clients/typescript/src/index.ts";
import { FakeSidecar } from "../../../clients/typescript/src/testing.ts";
import { MariaDb, missingMariaDb } from "../../process/support/mariadb.ts";
import { missingPostgres, Postgres } from "../../process/support/postgres.ts";
import { MYSQL2, OLDER_PG, PG } from "../fence/typescript-drivers.ts";

const IDLE = "idle_in_transaction_session_timeout";

// Each warning is logged only once, so the targets need different timeouts.
it.for([
  { title: "PostgreSQL", driver: PG, seconds: 9 },
  { title: "PostgreSQL with an older pg", driver: OLDER_PG, seconds: 8 },
  { title: "MariaDB", driver: MYSQL2, seconds: 7 },
])(
  "replaces a shorter idle timeout, warns by default, and does not limit the sending of a result on $title",
  async ({ driver, seconds }, context) => {
    const isMySql = driver === MYSQL2;
    const missing = isMySql ? missingMariaDb() : missingPostgres();
    context.skip(missing !== null, missing ?? "");
    const server = await (isMySql ? MariaDb : Postgres).start();
    onTestFinished(() => server.stop());
    const database = await driver.connect(server.url);
    onTestFinished(() => database.close());
    const sidecar = FakeSidecar.install();
    onTestFinished(() => sidecar.uninstall());
    const logged = vi.spyOn(console, "error").mockImplementation(() => {});
    onTestFinished(() => logged.mockRestore());

    const key = "scope VARCHAR(64), resource VARCHAR(64), PRIMARY KEY (scope, resource)";
    await database.query(`CREATE TABLE tenure_fence (${key}, token BIGINT NOT NULL)`);
    await database.query(isMySql ? `SET wait_timeout = ${seconds}` : `SET ${IDLE} = '${seconds}s'`);
    const sql = isMySql
      ? "SELECT CONCAT(@@wait_timeout, ' ', @@net_write_timeout)"
      : `SELECT concat_ws(' ', current_setting('${IDLE}'), current_setting('tcp_user_timeout'))`;
    const before = await database.query(sql);
    const within = (fence: Fence): Promise<unknown> =>
      withLock("account", (hold) => database.transaction(fence, hold, (query) => query(sql)));

    expect(await within(new Fence("billing", { idleTimeoutMs: 3_600_000 }))).toBe(isMySql ? "3600 60" : "1h 0");
    expect(logged).not.toHaveBeenCalled();
    expect(await within(new Fence("billing"))).toBe(isMySql ? "10 60" : "10s 0");
    expect(await database.query(sql)).toBe(before);
    expect(logged.mock.calls.join(" ")).toContain(`idle timeout of ${seconds} s`);
  },
);
