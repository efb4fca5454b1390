/**
 * A copy of a core's log, reconstructed from its effects. It is ahead of the disk while a sync is in progress, and
 * omits entries that a snapshot covers.
 */
import { assert } from "../../../src/base/assert.ts";
import type { Append } from "../../../src/core/raft/effect.ts";
import type { CoreSnapshot, Entry } from "../../../src/core/raft/entry.ts";
import type { Disk } from "../engine/ports/storage-port.ts";

export class LogMirror {
  #baseIndex: number;
  #baseTerm: number;
  #entries: Entry[];

  constructor({ baseIndex, snapshot, entries }: Disk) {
    this.#baseIndex = baseIndex;
    this.#baseTerm = snapshot?.term ?? 0;
    this.#entries = [...entries];
  }

  get lastIndex(): number {
    return this.#baseIndex + this.#entries.length;
  }

  /** Returns null for an index outside the log. */
  termAt(index: number): number | null {
    if (index === this.#baseIndex) return this.#baseTerm;
    return this.#entries[index - this.#baseIndex - 1]?.term ?? null;
  }

  /** Compacts the log if the snapshot matches it, and otherwise discards it (Raft paper, figure 13, steps 6 and 7). */
  install({ index, term }: CoreSnapshot): void {
    this.#entries = this.termAt(index) === term ? this.#entries.slice(index - this.#baseIndex) : [];
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  get length(): number {
    return this.#entries.length;
  }

  append({ truncateAfter, entries }: Append): void {
    if (truncateAfter !== undefined) {
      assert(truncateAfter >= this.#baseIndex, "entries covered by a snapshot must not be truncated");
      this.#entries.length = truncateAfter - this.#baseIndex;
    }
    for (const entry of entries) {
      assert(entry.index === this.lastIndex + 1, "the log must have no gaps");
      this.#entries.push(entry);
    }
  }
}
