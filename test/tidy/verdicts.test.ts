/** Tests which failures a stall of the machine makes inconclusive (scripts/test/verdict.ts). */
import { describe, expect, it } from "vitest";
import { inconclusiveLines } from "../../scripts/test/report.ts";
import type { Failure, TestSummary } from "../../scripts/test/reporter.ts";
import { type Sample, type Stall, stallsOf } from "../../scripts/test/stalls.ts";
import { judge, type Verdict } from "../../scripts/test/verdict.ts";
import { PARTS, TIMED } from "../parts.ts";
import { ROOT } from "./support/tree.ts";
import { summaryOfTests } from "./support/vitest-run.ts";

/** Each title begins with the expected verdict after a stall. */
const FAILURES = `
  import { checkSafety, checkSafetyAtEnd } from "${ROOT}/test/support/safety.ts";
  import { expectWithin, waitFor } from "${ROOT}/test/support/timeout.ts";
  import { assertSafety, expectNoViolation, Violation } from "${ROOT}/test/support/violation.ts";
  const timeOut = () => waitFor(() => expect(1).toBe(2), 0, 1);
  const hang = () => new Promise(() => {});
  const overlap = () => ["overlap"];

  it("inconclusive: an assertion", () => expect("lost").toBe("held"));
  it("inconclusive: a wait", timeOut);
  it("inconclusive: a timing bound", () => expectWithin("failover", 2, 1));
  it("inconclusive: the time limit of the test", { timeout: 10 }, hang);
  it("inconclusive: a timeout with a clean history", () => { checkSafetyAtEnd(() => []); return timeOut(); });
  describe("inconclusive: a timeout in beforeAll", () => { beforeAll(timeOut); it("never starts", () => {}); });

  it("failed: a violation", () => expectNoViolation(overlap()));
  it("failed: an assertion of safety", () => assertSafety(() => expect(2).toBeGreaterThan(3)));
  it("failed: a violation inside a wait", () => waitFor(() => expectNoViolation(overlap()), 0));
  it("failed: a wrapped violation", () => { throw new Error("in step 3", { cause: new Violation("overlap") }); });
  it("failed: one of several errors", () => Promise.any([timeOut(), checkSafety(overlap)]));
  it("failed: an overlap behind a wait", () => { checkSafetyAtEnd(overlap); return timeOut(); });
  it("failed: an overlap behind a hang", { timeout: 10 }, () => { checkSafetyAtEnd(overlap); return hang(); });
  it("failed: an overlap behind a failed cleanup", () => { checkSafetyAtEnd(overlap); onTestFinished(timeOut); });
  describe("failed: an overlap in afterAll", () => {
    afterAll(() => checkSafety(overlap));
    it("inconclusive: a wait in that suite", timeOut);
  });
`;

const stall = (startMs: number, endMs: number): Stall => ({ startMs, endMs, description: "the machine paused" });

function verdictOf(summary: TestSummary, ...stalls: readonly Stall[]): Verdict {
  return judge(summary, { name: "tests", succeeded: false, byName: false, seconds: 1, stalls });
}

describe("a failure after a stall", () => {
  const failure: Failure = { file: "a.test.ts", title: ["holds"], messages: [], isViolation: false, atMs: 2_000 };
  const failedIn = (project: string): TestSummary => {
    const files = [{ project, file: failure.file, startMs: 1_000, endMs: 3_000 }];
    return { passed: 1, failures: [failure], skipped: [], files };
  };

  it("is inconclusive unless it is a violation of safety", () => {
    const summary = summaryOfTests(FAILURES);
    const { failures, inconclusive, outcome } = verdictOf(summary, stall(0, Infinity));
    const expectedOf = ({ title }: Failure): string | undefined => title?.at(-1)?.split(":")[0];
    expect(failures.map(expectedOf)).toEqual(Array.from({ length: 9 }, () => "failed"));
    expect(inconclusive.map((each) => expectedOf(each.failure))).toEqual(
      Array.from({ length: 7 }, () => "inconclusive"),
    );
    expect(outcome).toMatchObject({ passed: 0, failed: 9, skipped: 7 });
    expect(verdictOf(summary).outcome, "without a stall").toMatchObject({ failed: 16, skipped: 0 });
  });

  it("is inconclusive only in the parts that measure real time", () => {
    const excused = PARTS.filter((part) => verdictOf(failedIn(part), stall(1_200, 1_800)).outcome.failed === 0);
    expect(excused).toEqual(TIMED);
  });

  it.each([
    ["before its file started", stall(0, 900)],
    ["after the test had ended", stall(2_100, 2_900)],
  ])("counts if the stall was %s", (_, unrelated) => {
    expect(verdictOf(failedIn("process"), unrelated).outcome).toMatchObject({ failed: 1, skipped: 0 });
  });

  it("is listed with the command that repeats it", () => {
    const inconclusive = ["test/process/drain.test.ts", "test/cluster/reboot.test.ts"].map((file) => ({
      failure: { ...failure, file },
      stall: stall(0, 1),
    }));
    expect(inconclusiveLines(inconclusive, true)).toContainEqual(expect.stringContaining("TEST_FULL_SIZE=true npm"));
    expect(inconclusiveLines(inconclusive, false).filter(Boolean)).toEqual([
      "INCONCLUSIVE: test/process/drain.test.ts > holds\n  it failed after the machine paused",
      "  repeat it on an idle machine: npm test -- test/process/drain.test.ts",
      "INCONCLUSIVE: test/cluster/reboot.test.ts > holds\n  it failed after the machine paused",
      "  repeat it on an idle machine: test/cluster/machine/cluster run -- npm test -- test/cluster/reboot.test.ts",
    ]);
  });
});

describe("the measurement of stalls", () => {
  /** Ten seconds of samples, of which the first `busy` have a long run queue. */
  const samples = (busy: number): readonly Sample[] =>
    Array.from({ length: 100 }, (_, index) => ({ atMs: index * 100, tasksPerCore: index < busy ? 40 : 1 }));

  it("finds a pause, but not a timer that is slightly late", () => {
    const after = (gapMs: number): readonly Sample[] => [...samples(0), { atMs: 9_900 + gapMs, tasksPerCore: 1 }];
    expect(stallsOf(after(300))).toEqual([]);
    expect(stallsOf(after(5_100))).toEqual([
      { startMs: 9_900, endMs: 15_000, description: "the machine paused for 5000 ms" },
    ]);
  });

  it("finds a lasting overload, but not a burst", () => {
    expect(stallsOf(samples(10))).toEqual([]);
    expect(stallsOf(samples(50))[0]?.description).toMatch(/tasks competed for each core/u);
  });
});
