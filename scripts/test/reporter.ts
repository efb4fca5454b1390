/**
 * A vitest reporter that lists the reasons for skips, and prints the last line, `N passed, N failed, N skipped`. It can
 * only turn a success into a failure: if no test ran, or if a skip is forbidden by TEST_FORBID_SKIPS=true.
 */
import type { Reporter, TestCase, TestModule, TestRunEndReason } from "vitest/node";
import { countByReason, isAllowedInCi, type SkippedTest } from "./skips.ts";

/** Vitest also reports a test as skipped if `-t` excludes it, or if a `beforeAll` above it has failed. */
function skipOf(test: TestCase): readonly SkippedTest[] {
  const result = test.result();
  if (result.state !== "skipped") return [];
  const isExcluded = test.project.globalConfig.testNamePattern !== undefined && result.note === undefined;
  return isExcluded || !test.module.ok() ? [] : [{ name: test.fullName, reason: result.note ?? null }];
}

export default class ClosingReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[], errors: readonly unknown[], reason: TestRunEndReason): void {
    const tests = modules.flatMap(({ children }) => [...children.allTests()]);
    const count = (state: string): number => tests.filter((test) => test.result().state === state).length;
    const skipped = tests.flatMap(skipOf);
    const forbidden = process.env["TEST_FORBID_SKIPS"] === "true" ? skipped.filter((test) => !isAllowedInCi(test)) : [];

    // A file that cannot be loaded, a failed hook and a run without tests have no failed test to count.
    const isBroken = reason !== "passed" || count("passed") === 0;
    const failed = Math.max(count("failed") + errors.length + forbidden.length, Number(isBroken));
    if (failed > 0) process.exitCode ||= 1;

    if (skipped.length > 0) console.log(["skipped:", ...countByReason(skipped)].join("\n"));
    if (forbidden.length > 0) console.log(["FAILED: CI forbids these skips:", ...countByReason(forbidden)].join("\n"));
    console.log(
      `${count("passed")} passed, ${failed} failed${skipped.length > 0 ? `, ${skipped.length} skipped` : ""}`,
    );
  }
}
