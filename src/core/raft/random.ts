/**
 * A small seeded pseudorandom generator, which makes every run of the core reproducible from its seed.
 *
 * It is not cryptographically secure. Member and group IDs are generated elsewhere.
 */

/** Generates numbers in [0, 1) with a 32-bit variant of SplitMix. */
export class Prng {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  next(): number {
    this.#state = (this.#state + 0x9e3779b9) >>> 0;
    let mixed = this.#state;
    mixed = Math.imul(mixed ^ (mixed >>> 16), 0x21f0aaad);
    mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
    return ((mixed ^ (mixed >>> 15)) >>> 0) / 2 ** 32;
  }
}
