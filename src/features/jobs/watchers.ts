/** Notifies the calls and commands that wait for a change of one job's record. */
import type { JobRecord } from "../../core/job-records/table.ts";

export type RecordListener = (record: JobRecord) => void;

export class RecordWatchers {
  readonly #byName = new Map<string, Set<RecordListener>>();

  /** Returns a function that removes the listener. */
  add(name: string, listener: RecordListener): () => void {
    const listeners = this.#byName.get(name) ?? new Set();
    this.#byName.set(name, listeners.add(listener));
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.#byName.delete(name);
    };
  }

  notify(record: JobRecord): void {
    for (const listener of this.#byName.get(record.name) ?? []) listener(record);
  }
}
