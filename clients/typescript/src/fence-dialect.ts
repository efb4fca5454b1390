/** What the fence needs from a database and its driver. */
import { logOnce } from "./log.ts";

export const DEFAULT_IDLE_TIMEOUT_MS = 10_000;
export const ISOLATION_LEVELS = ["read committed", "repeatable read", "serializable"] as const;
export type Isolation = (typeof ISOLATION_LEVELS)[number];

/** A row of the table `tenure_fence`. */
export interface FenceRow {
  readonly scope: string;
  readonly resource: string;
  readonly token: number;
}

/** The members that the connections of both drivers have. */
export interface DriverConnection {
  on(event: "error", listener: () => void): unknown;
  removeListener(event: "error", listener: () => void): unknown;
}

/** Runs the statements of one fenced transaction on one connection. */
export interface Dialect {
  readonly connection: DriverConnection;
  readonly createTable: string;
  /** Prepares the session. Resolves with false if a transaction is in progress, and leaves that transaction alone. */
  enter(): Promise<boolean>;
  /** Raises the stored token, in a transaction of its own that the server commits without waiting for the client. */
  claimRow(row: FenceRow): Promise<void>;
  /** Begins a transaction and locks the row in shared mode. Resolves with the stored token, if there is one. */
  begin(row: FenceRow, isolation: Isolation | undefined): Promise<number | undefined>;
  /** Resolves with false if the transaction that `begin` started had already failed or ended. */
  commit(): Promise<boolean>;
  rollback(): Promise<void>;
  /** Restores the session's settings. */
  leave(): Promise<void>;
  /** Returns a pooled connection to its pool, or closes it if it is broken. */
  release(isBroken: boolean): void;
  /** Whether the error is a serialization failure or a deadlock. */
  isConflict(error: unknown): boolean;
  isMissingTable(error: unknown): boolean;
}

/** The session's timeout is not kept, because a transaction may rely on the fence's default. */
export function warnOfShorterTimeout(sessionSeconds: unknown, idleTimeoutMs: number): void {
  const seconds = Number(sessionSeconds);
  if (idleTimeoutMs === DEFAULT_IDLE_TIMEOUT_MS && seconds > 0 && seconds * 1_000 < idleTimeoutMs) {
    logOnce(
      `the fence's default replaces the connection's idle timeout of ${seconds} s. ` +
        "To keep that, pass it as idleTimeoutMs",
    );
  }
}

/** Reads a property of a driver's result or error. */
export function fieldOf(value: unknown, key: string | number): unknown {
  return typeof value === "object" && value !== null ? Reflect.get(value, key) : undefined;
}
