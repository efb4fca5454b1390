/**
 * A failure that no slow machine can explain: two holders at once, a token that did not increase, a stale or lost
 * write, a job that ran twice, or a sidecar that crashed. Never repeat such a test to make it pass.
 */
export class Violation extends Error {
  override readonly name = "Violation";
}

/** @param violations a description of each violation */
export function expectNoViolation(violations: readonly string[]): void {
  if (violations.length > 0) throw new Violation(violations.join("\n"));
}

/**
 * Turns a failure of the assertions into a Violation. They must be synchronous, and must hold on a machine of any
 * speed.
 */
export function assertSafety(assertions: () => void): void {
  try {
    assertions();
  } catch (error) {
    throw new Violation(error instanceof Error ? error.message : String(error), { cause: error });
  }
}
