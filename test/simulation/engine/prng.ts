/**
 * The simulator's pseudorandom number generator. A seed yields the same sequence on every platform. The cores under
 * test have their own generators.
 */
import { assert } from "../../../src/base/assert.ts";

const UINT32_RANGE = 2 ** 32;

/** A counter-based generator: the seed selects the starting point of a 64-bit counter, which is hashed twice. */
export class Prng {
  #high: number;
  #low: number;

  constructor(seed: number) {
    this.#high = scramble(seed >>> 0);
    this.#low = scramble(Math.floor(seed / UINT32_RANGE) ^ 0x5bd1e995);
  }

  /** Uniform in [0, 1). */
  next(): number {
    this.#low = (this.#low + 0x6c078965) >>> 0;
    if (this.#low < 0x6c078965) this.#high = (this.#high + 1) >>> 0;
    return scramble(scramble(this.#high) ^ this.#low) / UINT32_RANGE;
  }

  between(low: number, high: number): number {
    return low + this.next() * (high - low);
  }

  /** Log-uniform: every order of magnitude is equally likely. */
  logUniform(low: number, high: number): number {
    assert(low > 0 && high >= low, "a log-uniform range must be positive and ordered");
    return low * (high / low) ** this.next();
  }

  /** A uniform integer from 0 to count - 1. */
  below(count: number): number {
    return Math.floor(this.next() * count);
  }

  happens(probability: number): boolean {
    return probability > 0 && this.next() < probability;
  }

  exponential(mean: number): number {
    return -mean * Math.log(1 - this.next());
  }

  /** Returns undefined for an empty list. */
  pickOrUndefined<T>(from: readonly T[]): T | undefined {
    return from[this.below(from.length)];
  }

  pick<T>(from: readonly T[]): T {
    const picked = from[this.below(from.length)];
    assert(picked !== undefined, "the list must not be empty");
    return picked;
  }

  shuffled<T>(items: readonly T[]): T[] {
    const rest = [...items];
    return items.flatMap(() => rest.splice(this.below(rest.length), 1));
  }
}

/** A 32-bit bijection with good avalanche: each input bit flips about half of the output bits. */
function scramble(value: number): number {
  let mixed = value >>> 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x7feb352d);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x846ca68b);
  return (mixed ^ (mixed >>> 16)) >>> 0;
}
