/** An open pipe with numbered items, which the readers of the table's larger inputs append to the file `items`. */
import { closeSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createFifo } from "./caller.ts";

/** These fill most of a pipe, and many times its smallest buffer. */
const ITEMS = Array.from({ length: 10_000 }, (_, index) => `${index + 1}\n`);

export class Queue {
  readonly #path: string;
  readonly #itemsPath: string;
  #writer: number | null;
  #written = 0;

  constructor(directory: string) {
    this.#path = join(directory, "queue");
    this.#itemsPath = join(directory, "items");
    this.#writer = createFifo(this.#path);
    writeFileSync(this.#itemsPath, "");
  }

  openReader(): number {
    return openSync(this.#path, "r");
  }

  /** Writes the remaining items up to this part of the whole. */
  fill(part: number): void {
    const end = part * ITEMS.length;
    if (this.#writer !== null) writeFileSync(this.#writer, ITEMS.slice(this.#written, end).join(""));
    this.#written = end;
  }

  close(): void {
    if (this.#writer !== null) closeSync(this.#writer);
    this.#writer = null;
  }

  /** Returns the column `items`, for the items that have been written so far. */
  get delivery(): string {
    const taken = readFileSync(this.#itemsPath, "utf8").match(/.*\n/gu) ?? [];
    const distinct = new Set(taken);
    if (distinct.size < taken.length) return "repeated";
    return ITEMS.slice(0, this.#written).every((item) => distinct.has(item)) ? "once" : "lost";
  }
}
