/** The cleanup of a suite, which covers exactly the part of its setup that has succeeded. */
import { afterAll } from "vitest";
import { Violation } from "./violation.ts";

/**
 * Returns a function that defers a step until the end of the suite. The steps run in reverse order, and a step that
 * fails neither prevents the others nor hides their Violation.
 */
export function cleanUpAfterAll(): (step: () => unknown) => void {
  const steps: (() => unknown)[] = [];
  afterAll(async () => {
    const errors: unknown[] = [];
    for (const step of steps.toReversed()) {
      try {
        await step();
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors.find((error) => error instanceof Violation) ?? errors[0];
  });
  return (step) => void steps.push(step);
}
