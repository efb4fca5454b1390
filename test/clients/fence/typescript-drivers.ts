/** Gives `pg` and `mysql2` one interface, so that the same tests run on both. */
import mysql from "mysql2/promise";
import pg from "pg";
import type { Fence, Hold, TransactionOptions } from "../../../clients/typescript/src/index.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";

/** Resolves with the first column of the first row, as text. */
export type Query = (sql: string) => Promise<string | undefined>;

/** A pool or a single connection. */
export interface Handle {
  readonly query: Query;
  transaction<T>(
    fence: Fence,
    hold: Hold,
    work: (query: Query) => T | Promise<T>,
    options?: TransactionOptions,
  ): Promise<T>;
  close(): Promise<void>;
}

export interface Driver {
  pool(url: string, size: number): Handle;
  connect(url: string): Promise<Handle>;
}

function textOf(value: unknown): string | undefined {
  return typeof value === "string" || typeof value === "number" ? String(value) : undefined;
}

function queryPostgres(connection: pg.Pool | pg.ClientBase): Query {
  return async (text) => textOf((await connection.query<unknown[]>({ text, rowMode: "array" })).rows[0]?.[0]);
}

function queryMySql(connection: mysql.Connection): Query {
  return async (sql) => {
    const [rows] = await connection.query<mysql.RowDataPacket[][]>({ sql, rowsAsArray: true });
    return textOf(rows[0]?.[0]);
  };
}

function postgresDriver(adapt: (client: pg.ClientBase) => void): Driver {
  return {
    pool(connectionString, max) {
      const pool = new pg.Pool({ connectionString, max }).on("connect", adapt);
      return {
        query: queryPostgres(pool),
        transaction: (fence, hold, work, options) =>
          fence.transaction(pool, hold, (client: pg.PoolClient) => work(queryPostgres(client)), options),
        close: () => pool.end(),
      };
    },
    async connect(connectionString) {
      const single = new pg.Client({ connectionString });
      await single.connect();
      adapt(single);
      return {
        query: queryPostgres(single),
        transaction: (fence, hold, work, options) =>
          fence.transaction(single, hold, (client: pg.Client) => work(queryPostgres(client)), options),
        close: () => single.end(),
      };
    },
  };
}

export const PG: Driver = postgresDriver(() => {});
/** Behaves like the versions of `pg` that do not report the transaction status. */
export const OLDER_PG: Driver = postgresDriver((client) => Object.assign(client, { getTransactionStatus: undefined }));

export const MYSQL2: Driver = {
  pool(uri, connectionLimit) {
    const pool = mysql.createPool({ uri, connectionLimit, connectTimeout: HANG_TIMEOUT_MS });
    return {
      query: queryMySql(pool),
      transaction: (fence, hold, work, options) =>
        fence.transaction(pool, hold, (connection: mysql.PoolConnection) => work(queryMySql(connection)), options),
      close: () => pool.end(),
    };
  },
  async connect(uri) {
    const single = await mysql.createConnection({
      uri,
      connectTimeout: HANG_TIMEOUT_MS,
      namedPlaceholders: true,
      bigNumberStrings: true,
    });
    return {
      query: queryMySql(single),
      transaction: (fence, hold, work, options) =>
        fence.transaction(single, hold, (connection: mysql.Connection) => work(queryMySql(connection)), options),
      close: () => Promise.resolve(single.destroy()),
    };
  },
};
