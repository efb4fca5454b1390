/**
 * A table that rejects stale fencing tokens, using the SQLite module of Node 24. One statement performs both the check
 * and the write; if it changes no row, the token was stale. To protect several rows, keep the token in a separate
 * table; see fence.sql.
 */
import { DatabaseSync } from "node:sqlite";

// [row]
const WRITE = "UPDATE progress SET value = :value, token = :token WHERE id = :id AND token <= :token;";
// [/row]

export class SqlStore {
  readonly #database: DatabaseSync;

  constructor(path: string) {
    this.#database = new DatabaseSync(path);
    this.#database.exec(`
      CREATE TABLE IF NOT EXISTS progress (id INTEGER PRIMARY KEY, value TEXT NOT NULL, token BIGINT NOT NULL);
      INSERT OR IGNORE INTO progress VALUES (1, '', 0);
    `);
  }

  read(): { readonly token: number; readonly value: string } {
    const row = this.#database.prepare("SELECT token, value FROM progress WHERE id = 1").get();
    return { token: Number(row?.["token"]), value: String(row?.["value"]) };
  }

  /** Returns false if a higher token has already written. */
  write(token: number, value: string): boolean {
    // Pass a BigInt, because node:sqlite binds a number as a float.
    const { changes } = this.#database.prepare(WRITE).run({ id: 1, value, token: BigInt(token) });
    return changes === 1;
  }

  close(): void {
    this.#database.close();
  }
}
