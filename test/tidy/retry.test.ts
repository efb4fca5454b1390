/** The retry policy (scripts/test/retry.ts), exercised with real vitest runs. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { planRetries, withoutFailures } from "../../scripts/test/retry.ts";
import type { Failure, TestSummary } from "../../scripts/test/reporter.ts";
import { ROOT } from "./support/tree.ts";

const IMPORTS = `
  import { existsSync, writeFileSync } from "node:fs";
  import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
  import { checkSafety, checkSafetyAtEnd, retryTimeouts } from "${ROOT}/test/support/safety.ts";
  import { expectWithin, waitFor } from "${ROOT}/test/support/timeout.ts";
  import { expectNoViolation } from "${ROOT}/test/support/violation.ts";
  const timeOut = () => waitFor(() => expect(1).toBe(2), 0, 1);
  const hang = () => new Promise(() => {});
`;

/** The second test times out in its first run only. */
const FLAKY = `${IMPORTS}
  retryTimeouts();
  describe("a pod (of 3)", () => {
    it("holds", () => {});
    it("holds [again], at once?", async () => {
      if (existsSync("was-here")) return;
      writeFileSync("was-here", "");
      await timeOut();
    });
  });
  describe("a pod", () => {
    it("holds", () => {});
  });
`;

/** Each title begins with the expected classification. */
const FAILURES = `
  it("retry: a wait", timeOut);
  it("retry: a timing bound", () => expectWithin("failover", 2, 1));
  it("retry: the time limit of the test", { timeout: 10 }, hang);
  it("retry: a timeout with a clean history", () => { checkSafetyAtEnd(() => []); return timeOut(); });
  describe("retry: a timeout in beforeAll", () => { beforeAll(timeOut); it("never starts", () => {}); });

  it("final: an unmarked assertion", () => expect(["overlap"]).toEqual([]));
  it("final: a violation", () => expectNoViolation(["overlap"]));
  it("final: a violation inside a wait", () => waitFor(() => expectNoViolation(["overlap"]), 0));
  it("final: a soft assertion before a timeout", () => { expect.soft(1).toBe(2); return timeOut(); });
  it("final: an overlap behind a wait", () => { checkSafetyAtEnd(() => ["overlap"]); return timeOut(); });
  it("final: an overlap behind a hang", { timeout: 10 }, () => { checkSafetyAtEnd(() => ["overlap"]); return hang(); });
  it("final: an overlap behind a failed cleanup", () => { checkSafetyAtEnd(() => ["overlap"]);
    onTestFinished(timeOut); });
  it("final: a safety check that times out", () => checkSafetyAtEnd(timeOut));
  it("final: a hook that hangs", () => onTestFinished(hang, 10));
  describe("final: an overlap in afterAll", () => {
    afterAll(() => checkSafety(() => ["overlap"]));
    it("retry: a wait in that suite", timeOut);
  });
`;

const failure = (project: string): Failure => {
  return { project, file: `${project}.test.ts`, title: ["fails"], isRetryable: true };
};
const summaryOf = (failures: readonly Failure[]): TestSummary => {
  return { passed: 7, failed: failures.length, failures, skipped: [], files: [] };
};

/** Creates a project with one test file, and returns a function that runs vitest on it. */
function projectOf(name: string, tests: string): (args: readonly string[]) => TestSummary {
  const config = { test: { projects: [{ test: { name, include: ["*.test.mjs"] } }] } };
  const directory = mkdtempSync(join(tmpdir(), "tenure-again-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  mkdirSync(join(directory, "test"));
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  writeFileSync(join(directory, "vitest.config.mjs"), `export default ${JSON.stringify(config)};`);
  writeFileSync(join(directory, "some.test.mjs"), tests);
  return (args) => {
    const file = join(directory, "summary.json");
    const reporter = `--reporter=${join(ROOT, "scripts", "test", "reporter.ts")}`;
    const vitest = join(ROOT, "node_modules", "vitest", "vitest.mjs");
    const env = { ...process.env, TEST_SUMMARY_FILE: file };
    spawnSync(process.execPath, [vitest, "run", reporter, ...args], { cwd: directory, env });
    return JSON.parse(readFileSync(file, "utf8")) as TestSummary;
  };
}

describe("retry policy", () => {
  it.each([
    ["process", "only the failed test", 1],
    ["cluster", "the whole suite, because its tests share state", 2],
  ])("in the %s project, retries %s", (name, _, passed) => {
    const run = projectOf(name, FLAKY);
    const first = run([]);
    expect(first).toMatchObject({ passed: 2, failed: 1 });
    const [again, ...more] = planRetries(first);
    expect(more).toEqual([]);
    expect(run(again?.args ?? [])).toMatchObject({ passed, failed: 0 });
    expect(withoutFailures(first, again?.failures ?? [])).toMatchObject({ passed: 3, failed: 0, failures: [] });
  });

  it("retries only failures that consist entirely of timeouts", () => {
    const summary = projectOf("process", `${IMPORTS} retryTimeouts(); ${FAILURES}`)([]);
    expect(summary).toMatchObject({ passed: 0, failed: 16, skipped: [] });
    for (const { title, isRetryable = false } of summary.failures) {
      expect(isRetryable, title?.join(" > ")).toBe(title?.at(-1)?.startsWith("retry:"));
    }
    expect(planRetries(summary)).toEqual([]);
  });

  it("does not retry tests in a file that has not opted in", () => {
    const { failures } = projectOf("process", IMPORTS + FAILURES)([]);
    expect(failures).toHaveLength(16);
    expect(failures.filter(({ isRetryable }) => isRetryable)).toEqual([]);
  });

  it("retries nothing if another failure is final or too many tests fail", () => {
    const one = failure("process");
    expect(planRetries(summaryOf([one, failure("cluster"), failure("cluster")]))).toHaveLength(2);
    expect(planRetries(summaryOf([one, { project: "process", file: "a.test.ts", title: null }]))).toEqual([]);
    expect(planRetries(summaryOf(Array.from({ length: 6 }, () => failure("cluster"))))).toHaveLength(1);
    expect(planRetries(summaryOf(Array.from("abcdef", (file) => ({ ...one, file }))))).toEqual([]);
  });
});
