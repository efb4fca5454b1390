/** The application processes of a machine, including exited ones whose work may continue until its deadline. */
import { present } from "../../../src/base/assert.ts";
import type { HolderMs } from "../../../src/base/types.ts";
import { Application } from "./application.ts";

export class ApplicationProcesses {
  readonly #count: number;
  #names = 0;
  #current: readonly Application[];
  #exited: readonly Application[] = [];

  /** @param count the number of processes with client IDs; 0 means one anonymous process */
  constructor(count: number) {
    this.#count = count;
    this.#current = this.#createAll();
  }

  get current(): readonly Application[] {
    return this.#current;
  }

  /** Every process that may still act. */
  get all(): readonly Application[] {
    return [...this.#current, ...this.#exited];
  }

  /** The process that holds the lock, or the first one if none does. */
  at(now: HolderMs): Application {
    return present(
      this.#current.find((process) => process.actsAt(now)) ?? this.#current[0],
      "a pod must have a process",
    );
  }

  /** Replaces the processes that have exited. */
  restart(now: HolderMs): void {
    const ended = this.#current.filter((process) => process.ended);
    this.#exited = [...this.#exited, ...ended].filter((process) => process.actsAt(now));
    this.#current = this.#current.map((process) => (process.ended ? this.#create() : process));
  }

  /** Creates the processes of a replacement pod. Returns a function that ends those of the old pod. */
  replace(): () => void {
    const old = this.#current;
    this.#exited = this.all;
    this.#current = this.#createAll();
    return () => {
      for (const process of old) process.end();
      this.#exited = this.#exited.filter((process) => !old.includes(process));
    };
  }

  #createAll(): readonly Application[] {
    return Array.from({ length: Math.max(1, this.#count) }, () => this.#create());
  }

  #create(): Application {
    this.#names += 1;
    return new Application(this.#count === 0 ? null : `process-${this.#names}`);
  }
}
