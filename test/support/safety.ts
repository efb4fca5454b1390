/** The two sides of the retry policy that a test controls. scripts/test/retry.ts describes the policy. */
import { onTestFinished, TestRunner } from "vitest";
import { expectNoViolation, Violation } from "./violation.ts";

declare module "vitest" {
  interface TaskMeta {
    retryTimeouts?: true;
  }
}

type FindViolations = () => readonly string[] | Promise<readonly string[]>;

/**
 * Allows one retry of a test in this file that fails only by timing out. Call it at the top level, and only if every
 * history that the tests record is checked even after a timeout, by `checkSafetyAtEnd` or by `checkSafety` in afterAll.
 */
export function retryTimeouts(): void {
  TestRunner.getCurrentSuite().file.meta.retryTimeouts = true;
}

/**
 * Fails if there are violations. A check that cannot be completed fails too, and is not retried even if it timed out.
 */
export async function checkSafety(findViolations: FindViolations): Promise<void> {
  try {
    expectNoViolation(await findViolations());
  } catch (error) {
    throw error instanceof Violation ? error : new Error("a safety check could not be completed", { cause: error });
  }
}

/**
 * Runs a safety check when the current test ends, whether it passed, failed or timed out. Call it before the first wait
 * and after registering the cleanup of the data that it reads, because these hooks run in reverse order.
 */
export function checkSafetyAtEnd(findViolations: FindViolations): void {
  onTestFinished(() => checkSafety(findViolations));
}
