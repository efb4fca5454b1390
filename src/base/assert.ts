/**
 * Assertions that stay enabled in production.
 *
 * A failed assertion is a bug, and the program never tries to recover from one: the process exits and its lease
 * expires, which is the safe outcome. Operational errors, such as a refused connection or a full disk, are reported as
 * `TenureError` instead (see errors.ts).
 */

export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws an `AssertionError` unless `condition` holds. Each call should state a single expectation. */
export function assert(condition: boolean, expectation: string): asserts condition {
  if (!condition) throw new AssertionError(`assertion failed: ${expectation}`);
}

/** Exhaustiveness check for a `switch` over a union: compiles only if every case is handled. */
export function unreachable(value: never): never {
  throw new AssertionError(`assertion failed: unexpected value ${JSON.stringify(value)}`);
}

/** Asserts that `value` is neither null nor undefined, and returns it. */
export function present<T>(value: T | undefined | null, expectation: string): T {
  assert(value !== undefined && value !== null, expectation);
  return value;
}
