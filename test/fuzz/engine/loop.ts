/**
 * The coverage-guided fuzzing loop: mutate a corpus input, run it, and keep it if it produces a new outcome or reaches
 * new code.
 *
 * Collecting V8 coverage costs as much as a hundred inputs, so it is collected once per batch. A batch that reaches new
 * code is bisected to find the responsible inputs.
 */
import { Prng } from "./prng.ts";
import type { Coverage } from "./coverage.ts";
import { failureOf, shrink } from "./shrink.ts";
import type { Target } from "./target.ts";

const FIRST_BATCH = 256;
const MAX_BATCH = 4_096;
/** Limits the inputs that are kept only for a new outcome, because error messages can vary without bound. */
const MAX_OUTCOMES = 4_000;
const MAX_POOL = 6_000;
const RECENT = 64;
/** A run continues after a failure, to find other kinds, until it has this many. */
const MAX_FINDINGS = 5;

export interface Campaign {
  readonly target: Target;
  readonly seed: number;
  /** Inputs from earlier runs. */
  readonly corpus: readonly Buffer[];
  readonly coverage: Coverage | null;
  /** Checked between batches. Returning true ends the run. */
  readonly isOver: (inputs: number) => boolean;
  readonly progress?: (progress: Progress) => void;
  /** Called with each input before it runs, and with null after the last. */
  readonly watch?: (input: Buffer | null) => void;
  /** The initial batch size. */
  readonly batch?: number;
}

export interface Progress {
  readonly inputs: number;
  readonly kept: number;
  readonly outcomes: number;
  readonly findings: number;
}

export interface Failure {
  readonly input: Buffer;
  readonly message: string;
}

export interface Result extends Progress {
  /** The newly kept inputs, in order of discovery. */
  readonly fresh: readonly Buffer[];
  readonly failures: readonly Failure[];
  readonly slowestMs: number;
  readonly slowest: Buffer;
}

export async function fuzz(campaign: Campaign): Promise<Result> {
  return new Fuzzer(campaign).run();
}

class Fuzzer {
  readonly #campaign: Campaign;
  readonly #prng: Prng;
  readonly #pool: Buffer[];
  readonly #fresh: Buffer[] = [];
  readonly #outcomes = new Set<string>();
  readonly #failures = new Map<string, Buffer>();
  #inputs = 0;
  #slowestMs = 0;
  #slowest: Buffer = Buffer.alloc(0);

  constructor(campaign: Campaign) {
    this.#campaign = campaign;
    this.#prng = new Prng(campaign.seed);
    this.#pool = [...campaign.target.seeds, ...campaign.corpus];
  }

  async run(): Promise<Result> {
    const { isOver, progress, batch: first = FIRST_BATCH } = this.#campaign;
    const start = [...this.#pool];
    for (let at = 0; at < start.length; at += first) await this.#batch(start.slice(at, at + first), true);
    let size = first;
    while (!isOver(this.#inputs) && this.#failures.size < MAX_FINDINGS) {
      const kept = this.#fresh.length;
      await this.#batch(
        Array.from({ length: size }, () => this.#next()),
        false,
      );
      size = this.#fresh.length > kept ? first : Math.min(MAX_BATCH, 2 * size);
      progress?.(this.#progress());
    }
    const failures = await Promise.all(
      [...this.#failures].map(async ([message, input]) => ({
        message,
        input: await shrink(this.#campaign.target, input, message),
      })),
    );
    const slow = { slowestMs: this.#slowestMs, slowest: this.#slowest };
    return { ...this.#progress(), fresh: this.#fresh, failures, ...slow };
  }

  #progress(): Progress {
    const counts = { kept: this.#pool.length, outcomes: this.#outcomes.size, findings: this.#failures.size };
    return { inputs: this.#inputs, ...counts };
  }

  /** Mutates an input chosen from the valid seeds, the recent discoveries or the whole pool. */
  #next(): Buffer {
    const prng = this.#prng;
    const { seeds, mutate } = this.#campaign.target;
    const size = this.#pool.length;
    const recent = this.#pool.slice(Math.max(0, size - RECENT));
    const from = prng.pick<readonly Buffer[]>([seeds, recent, this.#pool]);
    return mutate(prng.pickOr(from, seeds[0]), prng, this.#pool);
  }

  async #batch(inputs: readonly Buffer[], isOld: boolean): Promise<void> {
    const { coverage, target } = this.#campaign;
    const width = target.parallel ?? 1;
    for (let at = 0; at < inputs.length; at += width) {
      const few = inputs.slice(at, at + width);
      if (width === 1) for (const input of few) await this.#try(input, isOld);
      else await Promise.all(few.map((input) => this.#try(input, isOld)));
    }
    this.#inputs += inputs.length;
    this.#campaign.watch?.(null);
    if (coverage === null || !(await coverage.collect(false))) return;
    if (isOld) for (const input of inputs) await failureOf(target, input);
    else await this.#attribute(inputs, coverage);
    await coverage.collect(true);
  }

  async #try(input: Buffer, isOld: boolean): Promise<void> {
    this.#campaign.watch?.(input);
    const startMs = performance.now();
    try {
      const running = this.#campaign.target.run(input);
      const outcome = typeof running === "string" ? running : await running;
      if (!this.#outcomes.has(outcome) && this.#outcomes.size < MAX_OUTCOMES) {
        this.#outcomes.add(outcome);
        if (!isOld) this.#keep(input);
      }
    } catch {
      const message = await failureOf(this.#campaign.target, input);
      const description = message ?? "threw once, but not when rerun";
      if (!this.#failures.has(description)) this.#failures.set(description, input);
    }
    const tookMs = performance.now() - startMs;
    if (tookMs <= this.#slowestMs) return;
    this.#slowestMs = tookMs;
    this.#slowest = input;
  }

  #keep(input: Buffer): void {
    if (this.#fresh.at(-1) === input) return;
    this.#fresh.push(input);
    if (this.#pool.length < MAX_POOL) this.#pool.push(input);
    else this.#pool[this.#prng.below(MAX_POOL)] = input;
  }

  /** Bisects a batch to find the inputs that reach new code. */
  async #attribute(inputs: readonly Buffer[], coverage: Coverage): Promise<void> {
    for (const input of inputs) await failureOf(this.#campaign.target, input);
    const [only] = inputs;
    const isNew = await coverage.collect(inputs.length === 1);
    if (!isNew || only === undefined) return;
    if (inputs.length === 1) return this.#keep(only);
    const middle = inputs.length >> 1;
    await this.#attribute(inputs.slice(0, middle), coverage);
    await this.#attribute(inputs.slice(middle), coverage);
  }
}
