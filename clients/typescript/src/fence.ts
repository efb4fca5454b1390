/** SQL transactions that cannot overlap with those of a later holder of the lock. */
import { FenceError, SupersededError } from "./errors.ts";
import { type ConnectionOf, type Database, withConnection } from "./fence-connection.ts";
import type { Dialect, FenceRow, Isolation } from "./fence-dialect.ts";
import { DEFAULT_IDLE_TIMEOUT_MS, fieldOf, ISOLATION_LEVELS } from "./fence-dialect.ts";
import { ActiveHold, type Hold } from "./hold.ts";
import { logOnce } from "./log.ts";
import { type OptionNames, rejectUnknownOptions } from "./options.ts";
import { invalidArgument } from "./validation.ts";

/** PostgreSQL's limit. */
const MAX_IDLE_TIMEOUT_MS = 2 ** 31 - 1;
const MAX_SCOPE_BYTES = 255;
const MAX_RESOURCE_BYTES = 1_024;
const MAX_ATTEMPTS = 10;
/** Bounds the memory of a long hold. A resource that was forgotten is claimed again. */
const MAX_ROW_CLAIMS_PER_HOLD = 10_000;
/** This is not an error, because a function may have no queries, or receive the connection in a rest parameter. */
const UNUSED_CONNECTION =
  "fence.transaction was given a pool and a function without a parameter. Only queries on the connection that the " +
  "function receives are fenced, and not those of the pool or of an ORM. Use that connection, or on PostgreSQL call " +
  "the SQL function tenure_fence in the ORM's own transaction";

export interface FenceOptions {
  /**
   * The database closes a connection whose transaction is idle for this long, so that a frozen holder cannot block its
   * successor. In PostgreSQL, a successor also ends a former holder's sessions after waiting for this long. The default
   * is 10 s. MySQL rounds it up to whole seconds.
   */
  readonly idleTimeoutMs?: number | undefined;
}

export interface TransactionOptions {
  /** The name of the protected data. The default is the name of the lock. */
  readonly resource?: string | undefined;
  /** The default is the connection's isolation level. */
  readonly isolation?: Isolation | undefined;
}

const FENCE_OPTIONS: OptionNames<FenceOptions> = { idleTimeoutMs: true };
const TRANSACTION_OPTIONS: OptionNames<TransactionOptions> = { resource: true, isolation: true };

/** Fences transactions in PostgreSQL, MySQL or MariaDB with the table `tenure_fence`, which you must create. */
export class Fence {
  readonly #scope: string;
  readonly #idleTimeoutMs: number;
  /** The latest claim of each resource, which concurrent transactions share. These promises never reject. */
  readonly #rowClaims = new WeakMap<Hold, Map<string, Promise<void>>>();

  /** @param scope separates groups that share a database. Use the same name in every pod of a group. */
  constructor(scope: string, options: FenceOptions = {}) {
    rejectUnknownOptions("Fence", options, FENCE_OPTIONS);
    checkName("scope", scope, 1, MAX_SCOPE_BYTES);
    const { idleTimeoutMs = DEFAULT_IDLE_TIMEOUT_MS } = options;
    if (typeof idleTimeoutMs !== "number" || !(idleTimeoutMs > 0 && idleTimeoutMs <= MAX_IDLE_TIMEOUT_MS)) {
      throw invalidArgument(`idleTimeoutMs is ${idleTimeoutMs}; expected above 0 and at most ${MAX_IDLE_TIMEOUT_MS}`);
    }
    this.#scope = scope;
    this.#idleTimeoutMs = idleTimeoutMs;
  }

  /**
   * Calls `work` at most once, in a transaction, and resolves with its result after the commit. Rolls back if `work`
   * fails. Rejects with `SupersededError` if the hold is over, and with `FenceError` if the fence is used incorrectly.
   *
   * @param database a pool or a connection of `pg` or `mysql2/promise`
   */
  async transaction<Source extends Database, T>(
    database: Source,
    hold: Hold,
    work: (connection: ConnectionOf<Source>) => T | Promise<T>,
    options: TransactionOptions = {},
  ): Promise<T> {
    rejectUnknownOptions("transaction", options, TRANSACTION_OPTIONS);
    if (fieldOf(hold, "lost") === undefined) throw new TypeError("tenure: expected a hold, not a step or a token");
    const { resource = hold.name ?? "", isolation } = options;
    checkName("resource", resource, 0, MAX_RESOURCE_BYTES);
    if (isolation !== undefined && !ISOLATION_LEVELS.includes(isolation)) {
      throw invalidArgument(`isolation is "${isolation}"; expected one of: ${ISOLATION_LEVELS.join(", ")}`);
    }
    checkNotOver(hold);
    return withConnection(database, this.#idleTimeoutMs, async (dialect) => {
      if (dialect.connection !== database && work.length === 0) logOnce(UNUSED_CONNECTION);
      await this.#begin(dialect, hold, { scope: this.#scope, resource, token: hold.token }, isolation);
      const result = await work(dialect.connection as ConnectionOf<Source>);
      if (await dialect.commit()) return result;
      throw new FenceError(
        "the transaction had failed or ended before the fence could commit it. " +
          "Only what your own code has committed is saved. " +
          "Let database errors propagate from the function, and do not commit or roll back in it",
      );
    });
  }

  /** Resolves in a transaction that has a shared lock on the hold's token. */
  async #begin(dialect: Dialect, hold: Hold, row: FenceRow, isolation: Isolation | undefined): Promise<void> {
    let staleRowClaim: Promise<void> | undefined;
    let conflict: unknown;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt++) {
      checkNotOver(hold);
      try {
        const rowClaims = this.#rowClaimsOf(hold);
        const latest = rowClaims.get(row.resource);
        const rowClaim = latest === undefined || latest === staleRowClaim ? claimRow(dialect, row, rowClaims) : latest;
        staleRowClaim = rowClaims.get(row.resource);
        await rowClaim;
        const stored = await dialect.begin(row, isolation);
        if (stored === row.token) return;
        if (stored !== undefined && stored > row.token) throw explainHigherToken(hold, row, stored);
      } catch (error) {
        if (dialect.isMissingTable(error)) {
          throw new FenceError(
            "the fence's table does not exist. If PostgreSQL has it in another schema, add that to search_path. " +
              `Otherwise create it: ${dialect.createTable}`,
            { cause: error },
          );
        }
        if (!dialect.isConflict(error)) throw error;
        conflict = error;
      }
      await dialect.rollback();
    }
    throw new FenceError(
      `could not store the token for ${describeRow(row)} in ${MAX_ATTEMPTS} attempts. ` +
        "Check whether something else changes the table tenure_fence",
      { cause: conflict },
    );
  }

  #rowClaimsOf(hold: Hold): Map<string, Promise<void>> {
    const rowClaims = this.#rowClaims.get(hold) ?? new Map<string, Promise<void>>();
    if (rowClaims.size > MAX_ROW_CLAIMS_PER_HOLD) rowClaims.clear();
    this.#rowClaims.set(hold, rowClaims);
    return rowClaims;
  }
}

/** Only the caller sees a failure. The transactions that waited for this claim find the token missing, and retry. */
function claimRow(dialect: Dialect, row: FenceRow, rowClaims: Map<string, Promise<void>>): Promise<void> {
  const rowClaim = dialect.claimRow(row);
  const finished = rowClaim.catch(() => {});
  rowClaims.set(row.resource, finished);
  return rowClaim;
}

/** The overlapping transactions of a former holder could otherwise keep its successor from claiming the row. */
function checkNotOver(hold: Hold): void {
  if (!(hold instanceof ActiveHold && hold.isOver)) return;
  throw new SupersededError(`the hold with token ${hold.token} has been released or has expired`);
}

function explainHigherToken(hold: Hold, row: FenceRow, stored: number): Error {
  const finding = `the database has token ${stored} for ${describeRow(row)}, and this hold has token ${row.token}`;
  if (hold.lost.aborted) return new SupersededError(`a later holder has taken over: ${finding}`);
  return new FenceError(
    `${finding}, although the lock is still held. Probably two groups use one scope, two locks protect one resource, ` +
      "or the tokens have restarted, as they do with a new FakeSidecar. In tests, clear the table tenure_fence " +
      "first. If the other group has stopped writing here, as in a copied database, " +
      `run "tenure raise-tokens ${stored}" in a sidecar of this one`,
  );
}

function describeRow({ scope, resource }: FenceRow): string {
  return `the resource ${JSON.stringify(resource)} in the scope ${JSON.stringify(scope)}`;
}

/** PostgreSQL cannot store NUL, and UTF-8 cannot encode an unpaired surrogate. */
function checkName(what: string, name: unknown, minBytes: number, maxBytes: number): void {
  const isText = typeof name === "string" && !name.includes("\0") && !/\p{Cs}/u.test(name);
  if (isText && Buffer.byteLength(name) >= minBytes && Buffer.byteLength(name) <= maxBytes) return;
  throw invalidArgument(
    `the ${what} ${JSON.stringify(name)} is invalid; expected ${minBytes} to ${maxBytes} bytes of UTF-8 without NUL`,
  );
}
