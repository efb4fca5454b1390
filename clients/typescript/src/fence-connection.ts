/** Recognizes the application's driver, and lends one of its connections to a fenced transaction. */
import { FenceError } from "./errors.ts";
import { type Dialect, fieldOf } from "./fence-dialect.ts";
import { type MySqlConnection, MySqlDialect, type MySqlPool } from "./fence-mysql.ts";
import { type PostgresConnection, PostgresDialect, type PostgresPool } from "./fence-postgres.ts";

/** A pool or a connection of `pg` or `mysql2/promise`. */
export type Database = PostgresPool | PostgresConnection | MySqlPool | MySqlConnection;

/** The driver's own type for the connections of a database. */
export type ConnectionOf<Source> =
  Source extends MySqlPool<infer Connection>
    ? Connection
    : Source extends PostgresPool<infer Connection>
      ? Connection
      : Source;

const IN_PROGRESS =
  "the connection already has a transaction in progress, which is too late to fence. " +
  "Commit or roll it back first, and use a pool for concurrent transactions";

/** A connection's status does not show a fenced transaction that is about to begin. */
const busyConnections = new WeakSet<object>();

/** Calls `use` with a connection that has no transaction in progress. If `use` fails, rolls its transaction back. */
export async function withConnection<T>(
  database: Database,
  idleTimeoutMs: number,
  use: (dialect: Dialect) => Promise<T>,
): Promise<T> {
  const dialect = await connect(database, idleTimeoutMs);
  const { connection } = dialect;
  if (busyConnections.has(connection)) throw new FenceError(IN_PROGRESS);
  busyConnections.add(connection);
  let isBroken = false;
  const markBroken = (): void => {
    isBroken = true;
  };
  // The server closes a connection that is idle for too long. Without a listener, that would end the process.
  connection.on("error", markBroken);
  let isOurs = false;
  try {
    isOurs = await dialect.enter();
    if (!isOurs) throw new FenceError(IN_PROGRESS);
    return await use(dialect);
  } catch (error) {
    if (isOurs) await dialect.rollback().catch(markBroken);
    else if (!(error instanceof FenceError)) markBroken();
    throw error;
  } finally {
    // Restoring autocommit would commit a transaction that could not be rolled back.
    if (!isBroken) await dialect.leave().catch(markBroken);
    // A broken connection can emit further errors.
    if (!isBroken) connection.removeListener("error", markBroken);
    busyConnections.delete(connection);
    if (connection !== database) dialect.release(isBroken);
  }
}

async function connect(database: Database, idleTimeoutMs: number): Promise<Dialect> {
  // Only the callback API of mysql2 has the method `promise`.
  if (typeof database === "object" && database !== null && fieldOf(database, "promise") === undefined) {
    if ("getConnection" in database) return new MySqlDialect(await database.getConnection(), idleTimeoutMs);
    if ("totalCount" in database) return new PostgresDialect(await database.connect(), idleTimeoutMs);
    if ("escapeLiteral" in database) return new PostgresDialect(database, idleTimeoutMs);
    if ("execute" in database && "unprepare" in database) return new MySqlDialect(database, idleTimeoutMs);
  }
  throw new TypeError(
    "tenure: expected a pool or a connection of pg or mysql2/promise. " +
      "With an ORM on PostgreSQL, call the SQL function tenure_fence in the ORM's own transaction instead",
  );
}
