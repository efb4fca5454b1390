/** Shrinks a failing input while it keeps failing with the same message. */
import { messageOf } from "../../../src/base/errors.ts";
import type { Target } from "./target.ts";

const MAX_TRIES = 2_000;

/** Returns the failure message for `input`, or null if it passes. */
export async function failureOf(target: Target, input: Buffer): Promise<string | null> {
  try {
    await target.run(input);
    return null;
  } catch (error) {
    return `${error instanceof Error ? error.name : "thrown"}: ${messageOf(error)}`;
  }
}

/** Removes progressively smaller chunks while the failure stays the same. */
export async function shrink(target: Target, input: Buffer, failure: string): Promise<Buffer> {
  let best = input;
  let tries = 0;
  for (let size = Math.ceil(input.length / 2); size >= 1 && tries < MAX_TRIES; size = Math.floor(size / 2)) {
    for (let at = 0; at < best.length && tries < MAX_TRIES; tries += 1) {
      const shorter = Buffer.concat([best.subarray(0, at), best.subarray(at + size)]);
      if ((await failureOf(target, shorter)) === failure) best = shorter;
      else at += size;
    }
  }
  return best;
}
