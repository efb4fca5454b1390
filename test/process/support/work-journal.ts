/** The check of a journal whose programs do not check their deadlines, but rely on being stopped in time. */
import { expect, onTestFinished } from "vitest";
import { lastingOverlapsOf, overlapsOf } from "../../support/singletons.ts";
import { expectNoViolation } from "../../support/violation.ts";

/**
 * Fails the test at its end if any work overlaps. A stall can cause a brief overlap, so only a lasting one is a
 * Violation. Call it as early as `checkSafetyAtEnd`.
 */
export function checkJournalAtEnd(journal: string): void {
  onTestFinished(() => {
    expectNoViolation(lastingOverlapsOf(journal));
    expect(overlapsOf(journal), `the overlaps in ${journal}`).toEqual([]);
  });
}
