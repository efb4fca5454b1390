/** The static checks of Python files, and the Python client's unit tests that do not depend on real time. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, beforeEach, describe, expect, it } from "vitest";
import { installPython, pythonWith } from "../../scripts/python.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const CONFIG = "clients/python/pyproject.toml";
const SOURCES = "clients/python/src";
const PACKAGES = [
  "ruff==0.17.9",
  "mypy==2.5.0",
  "celery==5.7.0",
  "apscheduler==3.11.4",
  "sqlalchemy==2.1.11",
  "freezegun==1.5.5",
  "time-machine==3.6.0",
];
/** python-unit.test.ts runs these modules too. */
const REAL_TIME_TESTS = ["**/test_checks.py", "**/test_timing.py"];

/** The files that predate the static checks. Do not add to this list. */
const exempt = readFileSync(join(import.meta.dirname, "python-exempt.txt"), "utf8")
  .trim()
  .split("\n");

function checkedFiles(): readonly string[] {
  const args = ["ls-files", "--cached", "--others", "--exclude-standard", "*.py"];
  const files = execFileSync("git", args, { cwd: ROOT, encoding: "utf8" }).trim().split("\n");
  return files.filter((file) => !exempt.includes(file) && existsSync(join(ROOT, file)));
}

/** Runs a Python module. Returns its output if it fails, or null on success. */
function failureOf(module: string, ...args: readonly string[]): string | null {
  const env = {
    ...process.env,
    PYTHONPATH: [SOURCES, "test/clients/drivers"].map((path) => join(ROOT, path)).join(":"),
  };
  const options = { cwd: ROOT, env, encoding: "utf8", timeout: HANG_TIMEOUT_MS } as const;
  const { status, stdout, stderr } = spawnSync(pythonWith(PACKAGES), ["-m", module, ...args], options);
  return status === 0 ? null : `exit status ${status}\n${stdout}${stderr}`;
}

describe("Python", () => {
  let skipReason: string | null = null;
  beforeAll(async () => {
    skipReason = await installPython(PACKAGES);
  });
  beforeEach((context) => context.skip(skipReason !== null, skipReason ?? ""));

  it("exempts only files that exist", () => {
    expect(exempt.filter((file) => !existsSync(join(ROOT, file)))).toEqual([]);
  });

  it("passes ruff's linter and formatter", () => {
    const args = ["--no-cache", "--config", CONFIG, ...checkedFiles()];
    expect(failureOf("ruff", "check", ...args)).toBeNull();
    expect(failureOf("ruff", "format", "--diff", ...args)).toBeNull();
  });

  it("passes mypy --strict in the client library, whose types report a missing await", () => {
    const files = [...checkedFiles().filter((file) => file.startsWith(SOURCES)), "clients/python/tests/typed_calls.py"];
    expect(failureOf("mypy", "--cache-dir=.cache/mypy", "--config-file", CONFIG, ...files)).toBeNull();
  });

  it("passes the tests of the client's public API on an imitation of Windows", () => {
    const tests = ["-m", "unittest", "clients/python/tests/test_client.py"];
    expect(failureOf("like_windows", ...tests)).toBeNull();
  });

  it("passes the unit tests of the client library", () => {
    const files = globSync("clients/python/tests/test_*.py", { cwd: ROOT, exclude: REAL_TIME_TESTS });
    expect(files).toContain("clients/python/tests/test_client.py");
    expect(failureOf("unittest", ...files.toSorted())).toBeNull();
  });
});
