/** Checks a recorded history even if the test has failed, so that no other failure hides a violation of safety. */
import { onTestFinished } from "vitest";
import { expectNoViolation } from "./violation.ts";

type FindViolations = () => readonly string[] | Promise<readonly string[]>;

/** Fails if there are violations. A suite that shares a history calls this in `afterAll`. */
export async function checkSafety(findViolations: FindViolations): Promise<void> {
  expectNoViolation(await findViolations());
}

/**
 * Runs a safety check when the current test ends, whether it passed, failed or timed out. Call it before the first wait
 * and after registering the cleanup of the data that it reads, because these hooks run in reverse order.
 */
export function checkSafetyAtEnd(findViolations: FindViolations): void {
  onTestFinished(() => checkSafety(findViolations));
}
