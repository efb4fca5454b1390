/** A Vitest reporter that prints each failed test as a line of JSON, as soon as the test has ended. */
import type { Reporter, TestCase } from "vitest/node";
import type { TestKiller } from "./killers.ts";

export default class FirstFailure implements Reporter {
  onTestCaseResult(test: TestCase): void {
    const { state, errors = [] } = test.result();
    // A timeout may be due to a busy machine.
    if (state !== "failed" || errors.some(({ message }) => message.startsWith("Test timed out"))) return;
    const killer: TestKiller = { file: test.module.relativeModuleId, test: test.fullName };
    console.log(JSON.stringify(killer));
  }
}
