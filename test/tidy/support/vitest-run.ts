/** Runs vitest with the test runner's reporter on a temporary project. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { TestSummary } from "../../../scripts/test/reporter.ts";
import { HANG_TIMEOUT_MS } from "../../support/timeout.ts";
import { ROOT } from "./tree.ts";

const PROJECT = { name: "process", testTimeout: HANG_TIMEOUT_MS, hookTimeout: HANG_TIMEOUT_MS };

/** @param source the only test file of a project named `process` */
export function summaryOfTests(source: string): TestSummary {
  const directory = mkdtempSync(join(tmpdir(), "tenure-vitest-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  symlinkSync(join(ROOT, "node_modules"), join(directory, "node_modules"));
  const config = { test: { projects: [{ test: { ...PROJECT, globals: true } }] } };
  writeFileSync(join(directory, "vitest.config.mjs"), `export default ${JSON.stringify(config)};`);
  writeFileSync(join(directory, "some.test.mjs"), source);
  const file = join(directory, "summary.json");
  const reporter = `--reporter=${join(ROOT, "scripts", "test", "reporter.ts")}`;
  spawnSync(process.execPath, [join(ROOT, "node_modules", "vitest", "vitest.mjs"), "run", reporter], {
    cwd: directory,
    env: { ...process.env, TEST_SUMMARY_FILE: file },
  });
  return JSON.parse(readFileSync(file, "utf8")) as TestSummary;
}
