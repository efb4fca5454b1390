/**
 * The fenced store that applications write to. It rejects a write whose token is lower than the highest it has seen.
 * For each writer and token it records the first and last accepted write, and it records the rejected writes.
 *
 * Applications write through pipes, which network partitions do not affect.
 */
import type { Write } from "./record.ts";

/** The number of rejected writes that are recorded in full. Further ones are only counted. */
const MAX_KEPT_REFUSALS = 20_000;

export interface WriterRecord {
  readonly name: string;
  readonly token: number;
  readonly accepted: number;
  readonly first: Write;
  readonly last: Write;
}

export class Ledger {
  readonly #writers = new Map<string, WriterRecord>();
  readonly refusals: Write[] = [];
  /** Late writes that were accepted, because no newer token had been used yet. */
  readonly lateAccepted: Write[] = [];
  accepted = 0;
  refused = 0;
  #highest = 0;

  /** Returns whether the write was accepted. */
  write(write: Write): boolean {
    const accepted = write.token >= this.#highest;
    if (!accepted) {
      this.refused += 1;
      if (this.refusals.length < MAX_KEPT_REFUSALS) this.refusals.push(write);
      return false;
    }
    this.#highest = write.token;
    this.accepted += 1;
    if (write.late) this.lateAccepted.push(write);
    const key = `${write.token} ${write.name}`;
    const writer = this.#writers.get(key);
    this.#writers.set(key, {
      name: write.name,
      token: write.token,
      accepted: (writer?.accepted ?? 0) + 1,
      first: writer?.first ?? write,
      last: write,
    });
    return true;
  }

  /** Ordered by first accepted write. */
  get writers(): readonly WriterRecord[] {
    return [...this.#writers.values()];
  }
}
