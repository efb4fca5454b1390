/** One Raft core with its disk and clocks, which can crash and restart. `Cluster` and the transcripts use it. */
import { assert, present } from "../../src/base/assert.ts";
import { holderMs, monotonicMs, type Now } from "../../src/base/types.ts";
import { Core } from "../../src/core/raft/core.ts";
import type { Effects, Input } from "../../src/core/raft/effect.ts";
import type { CoreOptions } from "../../src/core/raft/state.ts";
import type { CoreView } from "../../src/core/raft/view.ts";
import { applyWrites, type Disk, EMPTY_DISK } from "./disk.ts";

export type DriverOptions = Omit<CoreOptions, "lock" | "removed" | "hardState" | "entries" | "bootedAt">;

interface Process {
  readonly core: Core;
  readonly options: CoreOptions;
  readonly steps: { readonly input: Input; readonly now: Now }[];
}

export class CoreDriver {
  readonly options: DriverOptions;
  disk: Disk = EMPTY_DISK;
  /** The total suspended time, by which the holder clock is ahead of the monotonic clock. */
  suspendedMs = 0;
  #process: Process | null = null;
  /** The number of previous processes that executed at least one step. */
  #previousProcesses = 0;

  constructor(options: DriverOptions) {
    this.options = options;
  }

  get name(): string {
    return this.options.self.name;
  }

  get running(): boolean {
    return this.#process !== null;
  }

  get core(): Core {
    return this.#runningProcess().core;
  }

  at(nowMs: number): Now {
    return { monotonicMs: monotonicMs(nowMs), holderMs: holderMs(nowMs + this.suspendedMs) };
  }

  start(nowMs: number): void {
    assert(this.#process === null, "a running node is not started again");
    const { hardState, entries, snapshot } = this.disk;
    const base = snapshot ?? { ...this.options.base, lock: [], removed: [] };
    const { lock, removed } = base;
    // Each process needs its own seed, which is also its boot ID.
    const seed = this.options.seed + 10_000 * this.#previousProcesses;
    const options = { ...this.options, seed, base, lock, removed, hardState, entries, bootedAt: this.at(nowMs) };
    this.#process = { core: new Core(options), options, steps: [] };
  }

  crash(): void {
    if (this.#process !== null && this.#process.steps.length > 0) this.#previousProcesses += 1;
    this.#process = null;
  }

  /** Steps the core and writes to its disk. `carryOut` receives the effects, and then those of the completed write. */
  step(input: Input, nowMs: number, carryOut: (input: Input, effects: Effects) => void): Effects {
    const { core, steps } = this.#runningProcess();
    const now = this.at(nowMs);
    steps.push({ input, now });
    const effects = core.step(input, now);
    this.disk = applyWrites(this.disk, effects);
    carryOut(input, effects);
    const last = effects.persist?.entries.at(-1);
    if (last !== undefined) this.step({ kind: "persisted", index: last.index, term: last.term }, nowMs, carryOut);
    return effects;
  }

  view(nowMs: number): CoreView {
    return this.core.view(this.at(nowMs));
  }

  /** Returns a copy of the core, which can be stepped without side effects. */
  replay(): Core {
    const { options, steps } = this.#runningProcess();
    const copy = new Core(options);
    for (const { input, now } of steps) copy.step(input, now);
    return copy;
  }

  #runningProcess(): Process {
    return present(this.#process, `${this.name} is running`);
  }
}

/** Returns the running core that is due first, and its wake-up time. */
export function nextToWake<Driver extends CoreDriver>(
  drivers: readonly Driver[],
  nowMs: number,
): { readonly driver: Driver; readonly atMs: number } | undefined {
  return drivers
    .filter(({ running }) => running)
    .map((driver) => ({ driver, atMs: driver.core.wakeAt(driver.at(nowMs)) }))
    .toSorted((a, b) => a.atMs - b.atMs)[0];
}
