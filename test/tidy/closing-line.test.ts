/**
 * Tests the result of `npm test`: its machine-readable last line, and that no kind of failure is reported as success.
 */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { countByReason, isAllowedInCi, reasonOf } from "../../scripts/test/skips.ts";
import { closingLine, evaluateRun, failureLines, type Outcome } from "../../scripts/test/main.ts";
import type { SkippedTest, TestSummary } from "../../scripts/test/reporter.ts";
import { ROOT } from "./support/tree.ts";

const TESTS: Readonly<Record<string, string>> = {
  mixed: `
    it("passes", () => { expect(1).toBe(1); });
    it("fails", () => { expect(1).toBe(2); });
    it("skips itself", (context) => { context.skip("no nft here"); });
    it.skipIf(true)("cuts the wire (needs nft)", () => {});
  `,
  broken: 'throw new Error("on import");',
  stray: `
    it("leaves an error behind", async () => {
      void Promise.reject(new Error("stray"));
      await new Promise((resolve) => setImmediate(resolve));
    });
  `,
};

describe("SummaryReporter", () => {
  let directory = "";

  const run = (name: string): TestSummary => {
    const file = join(directory, `${name}.json`);
    const reporter = `--reporter=${join(ROOT, "scripts", "test", "reporter.ts")}`;
    const vitest = join(ROOT, "node_modules", "vitest", "vitest.mjs");
    spawnSync(process.execPath, [vitest, "run", reporter, name], {
      cwd: directory,
      env: { ...process.env, TEST_SUMMARY_FILE: file },
    });
    // The reporter under test wrote this file, and the assertions below check its fields.
    return JSON.parse(readFileSync(file, "utf8")) as TestSummary;
  };

  beforeAll(() => {
    directory = mkdtempSync(join(tmpdir(), "tenure-closing-"));
    symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
    mkdirSync(join(directory, "test"));
    for (const [name, text] of Object.entries(TESTS)) {
      writeFileSync(join(directory, "test", `${name}.test.mjs`), `import { expect, it } from "vitest";\n${text}`);
    }
  });

  afterAll(() => {
    rmSync(directory, { recursive: true });
  });

  it("counts passed, failed and skipped tests, with the reason for each skip", () => {
    const summary = run("mixed");
    expect(summary).toEqual({
      passed: 1,
      failed: 1,
      failures: [
        {
          project: "",
          file: "test/mixed.test.mjs",
          title: ["fails"],
          messages: [expect.stringContaining("1 to be 2")],
        },
      ],
      skipped: [
        { name: "test/mixed.test.mjs > skips itself", reason: "no nft here" },
        { name: "test/mixed.test.mjs > cuts the wire (needs nft)", reason: null },
      ],
      files: [expect.objectContaining({ project: "", file: "test/mixed.test.mjs" })],
    });
    expect(summary.files.map(({ startMs, endMs }) => endMs > startMs)).toEqual([true]);
    expect(summary.skipped.map(reasonOf)).toEqual(["no nft here", "needs nft"]);
  });

  it("counts a file that cannot be loaded", () => {
    expect(run("broken")).toMatchObject({
      passed: 0,
      failed: 1,
      failures: [{ file: "test/broken.test.mjs", title: null }],
    });
  });

  it("counts an error outside of any test", () => {
    expect(run("stray")).toMatchObject({ passed: 1, failed: 1, failures: [{ file: "", title: null }] });
  });
});

describe("skipped tests", () => {
  const noHelm = { name: "renders", reason: "needs helm: npm run tools" };
  const noCluster = (why: string): SkippedTest => ({ name: `a group (needs a cluster: ${why}) > heals`, reason: null });

  it("are counted by reason", () => {
    const lines = countByReason([noHelm, { name: "a", reason: null }, noHelm]).map((line) => line.trim());
    expect(lines).toEqual(["2  needs helm: npm run tools", "1  no reason given"]);
  });

  it("fail CI unless the host lacks a listed capability", () => {
    const cgroupV2 = noCluster("this machine has cgroup version 2: use kind, and set KUBECONFIG");
    expect(readFileSync(join(ROOT, "test/cluster/machine/cluster"), "utf8")).toContain(
      `fail "${reasonOf(cgroupV2).replace("needs a cluster: ", "")}"`,
    );
    expect(isAllowedInCi(cgroupV2)).toBe(true);
    const forbidden = [noHelm, { name: "a", reason: null }, noCluster("DNS did not start in time")];
    expect(forbidden.filter(isAllowedInCi)).toEqual([]);
  });
});

describe("closing line", () => {
  const step = (passed: number, failed: number, skipped: number): Outcome => ({
    name: "step",
    passed,
    failed,
    skipped,
    seconds: 1,
  });
  const summary: TestSummary = {
    passed: 5,
    failed: 0,
    failures: [],
    skipped: [{ name: "a", reason: null }],
    files: [],
  };
  const info = { name: "tests", succeeded: true, byName: false, minTests: 1, seconds: 1 };

  it.each([
    [[step(1, 0, 0), step(7, 0, 0)], "8 passed, 0 failed"],
    [[step(0, 1, 0), step(7, 2, 0)], "7 passed, 3 failed"],
    [[step(1, 0, 0), step(7, 0, 3)], "8 passed, 0 failed, 3 skipped"],
  ])("adds up %j", (outcomes, expected) => {
    expect(closingLine(outcomes)).toBe(expected);
  });

  it("counts a failure if vitest fails, writes no summary or runs too few tests", () => {
    expect(evaluateRun(summary, info).outcome).toEqual({ name: "tests", passed: 5, failed: 0, skipped: 1, seconds: 1 });
    expect(evaluateRun(summary, { ...info, succeeded: false }).outcome.failed).toBe(1);
    expect(evaluateRun(null, info).outcome.failed).toBe(1);
    expect(evaluateRun({ ...summary, passed: 0, skipped: [] }, info).outcome.failed).toBe(1);
    expect(evaluateRun(summary, { ...info, minTests: 6 }).outcome.failed).toBe(0);
    expect(evaluateRun(summary, { ...info, minTests: 7 }).outcome.failed, "fewer tests than the minimum").toBe(1);
    expect(evaluateRun({ ...summary, failed: 2 }, { ...info, succeeded: false }).outcome.failed).toBe(2);
  });

  it("does not count tests that a name pattern excluded as skipped", () => {
    expect(evaluateRun(summary, { ...info, byName: true }).outcome.skipped).toBe(0);
  });
});

describe("the end of the output", () => {
  it("names each failure with its message", () => {
    const failures = [
      { project: "fast", file: "a.test.ts", title: ["a pod", "holds"], messages: ["expected 1\nreceived 2"] },
      { project: "", file: "", title: null, messages: ["socket hang up"] },
    ];
    expect(failureLines(failures)).toEqual([
      "\nFAILED: a.test.ts > a pod > holds",
      "  expected 1\n  received 2",
      "\nFAILED: an error outside any test",
      "  socket hang up",
    ]);
  });

  it("keeps the cause that follows a long command line or a long output", () => {
    const messages = [`Command failed: ${"x".repeat(5_000)}\nError: not ready`, `${"ok\n".repeat(5_000)}1 failed`];
    const [, command, output] = failureLines([{ project: "", file: "", title: null, messages }]);
    expect(command).toMatch(/^ {2}Command failed: .{0,400}\n {2}Error: not ready$/u);
    expect(output).toMatch(/^.{0,6000}1 failed$/su);
  });
});
