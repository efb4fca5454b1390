/**
 * A file that rejects writes with stale fencing tokens. It stores one value together with the highest token seen, and
 * replaces both atomically. An equal token is accepted, because a holder writes more than once.
 *
 * Only one process may use each file, because the check and the write must be atomic. A database achieves that with a
 * transaction; see fence.sql.
 */
import { closeSync, fsyncSync, openSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

export interface Fenced {
  readonly token: number;
  readonly value: string;
}

export class FencedFile {
  readonly #path: string;
  #current: Fenced;

  /**
   * A missing file is treated as never written. An unreadable file throws, because treating it as empty would reset the
   * fence.
   */
  constructor(path: string) {
    this.#path = path;
    this.#current = load(path);
  }

  /** For display only. A value that a write depends on must come from `claim`. */
  read(): Fenced {
    return this.#current;
  }

  /** Stores the token and returns the value, or null if the token is stale. Throws as `write` does. */
  claim(token: number): string | null {
    const { value } = this.#current;
    return this.write(token, value) ? value : null;
  }

  /** Returns false if the token is stale. If this throws, the state on disk is unknown: exit the process. */
  write(token: number, value: string): boolean {
    if (!Number.isSafeInteger(token) || token < 1) throw new RangeError(`not a fencing token: ${token}`);
    if (token < this.#current.token) return false;
    const next = { token, value };
    const temporary = `${this.#path}.tmp`;
    writeFileSync(temporary, JSON.stringify(next), { flush: true });
    renameSync(temporary, this.#path);
    syncDirectory(dirname(this.#path));
    this.#current = next;
    return true;
  }
}

function load(path: string): Fenced {
  let text: string;
  try {
    text = readFileSync(path, "utf8");
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ENOENT") return { token: 0, value: "" };
    throw error;
  }
  const parsed = JSON.parse(text) as Partial<Fenced>;
  const { token, value } = parsed;
  if (!Number.isSafeInteger(token) || token === undefined || typeof value !== "string") {
    throw new Error(`${path} is damaged`);
  }
  return { token, value };
}

/** A rename is durable only after its directory has been synced. */
function syncDirectory(path: string): void {
  const directory = openSync(path, "r");
  fsyncSync(directory);
  closeSync(directory);
}
