/**
 * A table that rejects stale fencing tokens, using the SQLite module of Node.js. One statement performs both the check
 * and the write; if it changes no row, the token was stale. To protect several rows, keep the token in a separate
 * table; see fence.sql.
 */
import { DatabaseSync } from "node:sqlite";

// [read]
const CLAIM = "UPDATE progress SET token = :token WHERE id = :id AND token <= :token RETURNING value;";
// [/read]
// [row]
const WRITE = "UPDATE progress SET value = :value, token = :token WHERE id = :id AND token <= :token;";
// [/row]

export class SqlStore {
  readonly #database: DatabaseSync;

  constructor(path: string) {
    this.#database = new DatabaseSync(path, { timeout: 5_000 });
    this.#database.exec(`
      CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, value TEXT NOT NULL, token BIGINT NOT NULL);
      INSERT OR IGNORE INTO progress VALUES (1, '', 0);
    `);
  }

  /** For display only. A value that a write depends on must come from `claim`. */
  read(): { readonly token: number; readonly value: string } {
    const row = this.#database.prepare("SELECT token, value FROM progress WHERE id = 1").get();
    return { token: Number(row?.["token"]), value: String(row?.["value"]) };
  }

  /** Stores the token and returns the value, or null if the token is stale. */
  claim(token: number): string | null {
    // Unlike get(), all() runs the statement to its end, and therefore throws if the commit fails.
    const [row] = this.#database.prepare(CLAIM).all({ id: 1, token: BigInt(token) });
    return row === undefined ? null : String(row["value"]);
  }

  /** Returns false if the token is stale. */
  write(token: number, value: string): boolean {
    // Pass a BigInt, because node:sqlite binds a number as a float.
    const { changes } = this.#database.prepare(WRITE).run({ id: 1, value, token: BigInt(token) });
    return changes === 1;
  }

  close(): void {
    this.#database.close();
  }
}
