/** The fence's statements for `pg`. They leave no state in the session, so they work through PgBouncer. */
import { type Dialect, type DriverConnection, type FenceRow, fieldOf, type Isolation } from "./fence-dialect.ts";

/** A `Client` or `PoolClient` of `pg`. */
export interface PostgresConnection extends DriverConnection {
  query(sql: string, values?: string[]): Promise<{ readonly command: string; readonly rows: readonly unknown[] }>;
  escapeLiteral(text: string): string;
  /** Older versions of `pg` lack this method. */
  getTransactionStatus?(): string | null;
  release?(mustClose: boolean): void;
}

/** A `Pool` of `pg`. */
export interface PostgresPool<Connection = PostgresConnection> {
  readonly totalCount: number;
  connect(): Promise<Connection>;
  /** TypeScript infers `Connection` only if the overloads line up with the driver's. */
  connect(callback: never): void;
}

/** Unlike an upsert, this does not wait for the holder's own transactions if the token is already stored. */
const CLAIM =
  "WITH raised AS (UPDATE tenure_fence SET token = $3 WHERE scope = $1 AND resource = $2 AND token < $3) " +
  "INSERT INTO tenure_fence (scope, resource, token) SELECT $1, $2, $3 " +
  "WHERE NOT EXISTS (SELECT 1 FROM tenure_fence WHERE scope = $1 AND resource = $2) ON CONFLICT DO NOTHING";
const CHECK =
  "SELECT token, set_config('idle_in_transaction_session_timeout', $3, true), " +
  "set_config('tenure.fenced', 'on', true) FROM tenure_fence WHERE scope = $1 AND resource = $2 FOR SHARE";
/** Returns a row only if this statement is the first of its transaction. */
const PROBE = "SELECT 1 WHERE transaction_timestamp() = statement_timestamp()";

const SERIALIZATION_FAILURE = "40001";
const DEADLOCK = "40P01";
const MISSING_TABLE = "42P01";
const FAILED_TRANSACTION = "25P02";

export class PostgresDialect implements Dialect {
  readonly createTable =
    "CREATE TABLE tenure_fence (scope TEXT, resource TEXT, token BIGINT NOT NULL, PRIMARY KEY (scope, resource))";
  readonly connection: PostgresConnection;
  readonly #idleTimeoutMs: number;

  constructor(connection: PostgresConnection, idleTimeoutMs: number) {
    this.connection = connection;
    this.#idleTimeoutMs = Math.ceil(idleTimeoutMs);
  }

  async enter(): Promise<boolean> {
    if (this.#isKnownIdle()) return true;
    try {
      return (await this.connection.query(PROBE)).rows.length > 0;
    } catch (error) {
      if (fieldOf(error, "code") === FAILED_TRANSACTION) return false;
      throw error;
    }
  }

  async claim({ scope, resource, token }: FenceRow): Promise<void> {
    await this.connection.query(CLAIM, [scope, resource, String(token)]);
  }

  async begin({ scope, resource }: FenceRow, isolation: Isolation | undefined): Promise<number | undefined> {
    await this.connection.query(isolation === undefined ? "BEGIN" : `BEGIN ISOLATION LEVEL ${isolation}`);
    const { rows } = await this.connection.query(CHECK, [scope, resource, String(this.#idleTimeoutMs)]);
    return rows.length === 0 ? undefined : Number(fieldOf(rows[0], "token"));
  }

  async commit(): Promise<boolean> {
    if (this.#isKnownIdle()) return false;
    // In a failed transaction, COMMIT rolls back without an error.
    return (await this.connection.query("COMMIT")).command === "COMMIT";
  }

  async rollback(): Promise<void> {
    await this.connection.query("ROLLBACK");
  }

  leave(): Promise<void> {
    return Promise.resolve();
  }

  release(isBroken: boolean): void {
    this.connection.release?.(isBroken);
  }

  isConflict(error: unknown): boolean {
    const code = fieldOf(error, "code");
    return code === SERIALIZATION_FAILURE || code === DEADLOCK;
  }

  isMissingTable(error: unknown): boolean {
    return fieldOf(error, "code") === MISSING_TABLE;
  }

  /** The driver's status is out of date while a query is running, and just after one has failed. */
  #isKnownIdle(): boolean {
    return this.connection.getTransactionStatus?.() === "I" && fieldOf(this.connection, "readyForQuery") === true;
  }
}
