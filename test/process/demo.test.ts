/** Runs the demo as a user does, and checks its verdict and its cleanup on every exit path. */
import { spawn } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from "vitest";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { expectNoViolation } from "../support/violation.ts";

const DEMO = join(import.meta.dirname, "..", "..", "demo", "main.ts");
/** A line of the verdict that demo/check.ts has found. The other lines report steps that timed out. */
const VIOLATION = /^ {2}- (?:two holders |a token |\S+ with token \d+: )/u;

interface Run {
  /** The lines of stdout and stderr. Their order across the two streams is arbitrary. */
  readonly lines: string[];
  readonly errorLines: string[];
  readonly status: number | null;
}

describe("demo", () => {
  let temporary: TemporaryDirectory;

  beforeEach(async () => {
    temporary = await createTemporaryDirectory();
  });

  afterEach(async () => {
    await temporary.remove();
  });

  /** Runs the demo until it exits, and calls `onLine` for each line of output. */
  function run(args: readonly string[], onLine: (line: string, pid: number) => void = () => undefined): Promise<Run> {
    const env = { ...process.env, TMPDIR: temporary.path };
    const child = spawn(process.execPath, [DEMO, ...args], { env, stdio: ["ignore", "pipe", "pipe"] });
    // SIGTERM lets the demo stop its own processes.
    onTestFinished(() => void child.kill("SIGTERM"));
    const lines: string[] = [];
    const errorLines: string[] = [];
    const record = (line: string): void => {
      lines.push(line);
      if (child.pid !== undefined) onLine(line, child.pid);
    };
    createInterface({ input: child.stdout }).on("line", record);
    createInterface({ input: child.stderr })
      .on("line", record)
      .on("line", (line) => errorLines.push(line));
    return new Promise((resolve, reject) => {
      child.once("error", reject);
      child.once("close", (status) => resolve({ lines, errorLines, status }));
    });
  }

  /** Finds the processes whose TMPDIR is this test's directory (see proc_pid_environ(5)). */
  function demoProcesses(): readonly string[] {
    return readdirSync("/proc").filter((name) => {
      if (!/^\d+$/u.test(name)) return false;
      try {
        return readFileSync(join("/proc", name, "environ"), "utf8").includes(`TMPDIR=${temporary.path}`);
      } catch {
        return false;
      }
    });
  }

  it("passes its scripted faults and leaves nothing behind", async () => {
    const { lines, status } = await run([]);
    expectNoViolation(lines.filter((line) => VIOLATION.test(line)));
    const text = lines.join("\n");
    expect(text).toMatch(/^PASSED: \d+ tenures/mu);
    expect(text).toMatch(/rejected: [1-9]\d* \(stale token\)$/mu);
    expect(lines[0]).toContain("starting three sidecars");
    expect(status).toBe(0);
    expect(readdirSync(temporary.path)).toEqual([]);
    expect(demoProcesses()).toEqual([]);
  });

  it.each(["SIGINT", "SIGTERM", "SIGHUP"] as const)("leaves nothing behind after %s", async (signal) => {
    let running: readonly string[] = [];
    let isSent = false;
    const { errorLines, status } = await run([], (line, pid) => {
      if (isSent || !line.includes("started writing")) return;
      isSent = true;
      running = demoProcesses();
      process.kill(pid, signal);
    });
    // Confirm that the search works: it must find the demo, three sidecars and at least the writing worker.
    expect(running.length).toBeGreaterThanOrEqual(5);
    expect(errorLines.at(-1)).toBe(`demo: interrupted by ${signal}`);
    expect(status).toBe({ SIGINT: 130, SIGTERM: 143, SIGHUP: 129 }[signal]);
    expect(readdirSync(temporary.path)).toEqual([]);
    expect(demoProcesses()).toEqual([]);
  });

  it("keeps its directory and the ledger with --keep", async () => {
    // The first worker can start before the other sidecars have created their directories, but the second cannot.
    let starts = 0;
    const { lines } = await run(["--keep"], (line, pid) => {
      if (line.includes("started writing") && ++starts === 2) process.kill(pid, "SIGTERM");
    });
    const directory = lines.find((line) => line.startsWith("kept: "))?.slice("kept: ".length) ?? "";
    expect(readdirSync(directory)).toEqual(expect.arrayContaining(["app-0", "app-1", "app-2", "ledger.jsonl"]));
  });

  it("starts nothing for --help or an unknown option", async () => {
    const [help, bogus] = await Promise.all([run(["--help"]), run(["--bogus"])]);
    expect([help.status, bogus.status]).toEqual([0, 2]);
    expect(help.lines.join("\n")).toContain("--script");
    expect(bogus.lines[0]).toContain("--bogus");
    expect(readdirSync(temporary.path)).toEqual([]);
  });
});
