/**
 * Format-agnostic byte mutation, and weighted choice between mutators. The original input is never modified, and the
 * result has at most MAX_INPUT_BYTES.
 */
import type { Prng } from "./prng.ts";
import type { Mutator } from "./target.ts";

/** Exceeds the size limits of all targets except those that are measured in megabytes. */
export const MAX_INPUT_BYTES = 16_384;

const BYTES = [0, 1, 9, 10, 13, 32, 34, 44, 45, 58, 91, 92, 93, 123, 125, 127, 128, 192, 254, 255] as const;
const WORDS = [0, 1, 4, 127, 128, 255, 256, 4_096, 32_767, 65_535, 65_536, 1_048_576, 0x7fffffff, 0xffffffff] as const;

/** Applies one to four small mutations. `tokens` is a dictionary of strings that are meaningful to the target. */
export function bytesMutator(tokens: readonly string[] = []): Mutator {
  return (input, prng, others) => {
    let bytes: Buffer = Buffer.from(input);
    for (let left = 1 + prng.below(4); left > 0; left -= 1) bytes = mutateOnce(bytes, prng, others, tokens);
    return bytes.subarray(0, MAX_INPUT_BYTES);
  };
}

/** Chooses one of the mutators with a probability proportional to its weight. */
export function either(...choices: readonly (readonly [weight: number, mutator: Mutator])[]): Mutator {
  const total = choices.reduce((sum, [weight]) => sum + weight, 0);
  return (input, prng, others) => {
    let left = prng.below(total);
    for (const [weight, mutator] of choices) {
      if (left < weight) return mutator(input, prng, others);
      left -= weight;
    }
    return input;
  };
}

function mutateOnce(bytes: Buffer, prng: Prng, others: readonly Buffer[], tokens: readonly string[]): Buffer {
  const at = prng.below(bytes.length + 1);
  const length = 1 + prng.below(prng.oneIn(4) ? 64 : 6);
  const end = Math.min(bytes.length, at + length);
  const spliced = (from: number, to: number, middle: Uint8Array): Buffer =>
    Buffer.concat([bytes.subarray(0, from), middle, bytes.subarray(to)]);
  switch (prng.below(tokens.length > 0 ? 12 : 11)) {
    case 0:
    case 1:
      if (at < bytes.length) bytes[at] = (bytes[at] ?? 0) ^ (1 << prng.below(8));
      return bytes;
    case 2:
      if (at < bytes.length) bytes[at] = prng.pick(BYTES);
      return bytes;
    case 3:
      return spliced(at, at, Buffer.from(Array.from({ length }, () => prng.below(256))));
    case 4:
      return spliced(at, end, Buffer.alloc(0));
    case 5:
      return spliced(at, at, bytes.subarray(at, end));
    case 6:
      return spliced(at, end, Buffer.alloc(end - at, prng.oneIn(2) ? 0 : prng.below(256)));
    case 7: {
      const width = prng.oneIn(2) ? 4 : 2;
      if (at + width <= bytes.length) bytes.writeUIntBE(prng.pick(WORDS) % 256 ** width, at, width);
      return bytes;
    }
    case 8:
      return bytes.subarray(0, at);
    case 9: {
      const from = prng.below(bytes.length + 1);
      return spliced(at, end, bytes.subarray(from, from + length));
    }
    case 10: {
      const other = prng.pickOr(others, bytes);
      return Buffer.concat([bytes.subarray(0, at), other.subarray(prng.below(other.length + 1))]);
    }
    default:
      return spliced(at, prng.oneIn(2) ? end : at, Buffer.from(prng.pickOr(tokens, "")));
  }
}
