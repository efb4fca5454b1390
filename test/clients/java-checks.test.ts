/** Compiles the Java sources with all lint warnings as errors, and runs their JUnit tests and a Spring Boot server. */
import { execFile, spawn } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";
import { beforeAll, describe, expect, it, onTestFailed, onTestFinished } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { startGroup } from "../support/process-test.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { waitFor } from "../support/timeout.ts";
import { assertSafety } from "../support/violation.ts";
import { compileTests, downloadJars, JAVAC_OPTIONS, JVM_OPTIONS, OPTIONAL_SPRING, SPRING_AND_JUNIT } from "./java.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const JUNIT_TESTS = [
  "BurstTest",
  "EndingsTest",
  "FakeSidecarTest",
  "InterruptTest",
  "LateTimerTest",
  "ScheduleTest",
  "TenureLockTest",
  "ShedLockTest",
  "SpringTest",
];
const MODES = ["PROXY_METHOD", "PROXY_SCHEDULER"];

/** These files predate the lint check. */
const exempt = readFileSync(join(import.meta.dirname, "java-exempt.txt"), "utf8")
  .split("\n")
  .filter(Boolean);
const sources = globSync(["clients/java/**/src/**/*.java", "test/clients/drivers/*.java"], { cwd: ROOT });
const checked = sources.filter((path) => !exempt.includes(path));

/** Resolves to whether the program succeeded, and to everything that it printed. */
async function execute(program: string, args: readonly string[]): Promise<{ ok: boolean; output: string }> {
  const result = await promisify(execFile)(program, args, { cwd: ROOT }).catch((error: unknown) => error);
  const { stdout, stderr } = result as { stdout: string; stderr: string };
  return { ok: !(result instanceof Error), output: stdout + stderr };
}

interface BootApp {
  readonly lines: readonly string[];
  /** Waits for a line that consists of the event and a number, and returns the number. */
  readonly seen: (event: string) => Promise<number>;
  readonly post: (path: string) => Promise<string>;
  readonly stop: () => void;
}

function startBootApp(classPath: string, mode: string, url: string): BootApp {
  const settings = [`--spring.profiles.active=${mode}`, "--server.address=127.0.0.1", "--server.port=0"];
  const child = spawn("java", [...JVM_OPTIONS, "-cp", classPath, "BootApp", ...settings], {
    env: { ...process.env, TENURE_URL: url },
    stdio: ["ignore", "pipe", "inherit"],
  });
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  onTestFinished(() => void child.kill("SIGKILL"));
  onTestFailed(() => console.error(lines.join("\n")));
  const seen = (event: string): Promise<number> =>
    waitFor(() => {
      const line = lines.find((each) => each.startsWith(`${event} `));
      if (line === undefined) throw new Error(`the application in ${mode} mode has not printed "${event}"`);
      return Number(line.slice(event.length));
    });
  const post = async (path: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${await seen("listening")}${path}`, { method: "POST" })).text();
  return { lines, seen, post, stop: () => void child.kill("SIGTERM") };
}

async function expectBootAppsToWork(start: (mode: string) => BootApp): Promise<void> {
  const first = start("PROXY_METHOD");
  const firstTerm = await first.seen("elected");
  const second = start("PROXY_SCHEDULER");
  await Promise.all([first.seen("reported"), second.seen("reported"), second.seen("listening")]);

  const held = first.post("/hold");
  const token = await first.seen("holding");
  expect(await second.post("/try")).toContain('timed out waiting for the lock "orders/7"');
  await first.post("/release");
  expect(await held).toBe("released");
  await second.post("/release");
  expect(await second.post("/hold")).toBe("released");
  const secondToken = await second.seen("holding");
  assertSafety(() => expect(secondToken).toBeGreaterThan(token));

  expect(second.lines.filter((line) => line.startsWith("elected"))).toEqual([]);
  first.stop();
  const secondTerm = await second.seen("elected");
  assertSafety(() => expect(secondTerm).toBeGreaterThan(firstTerm));
  await waitFor(() => expect(first.lines).toContain("revoked"));
  expect([...first.lines, ...second.lines]).not.toContain("unlocked");
}

describe.skipIf(missingProgram(["javac", "mvn"]) !== null)("the Java sources (needs javac and mvn)", () => {
  let classPath = "";
  let hasDependencies = false;

  beforeAll(async () => {
    const jars = await downloadJars(SPRING_AND_JUNIT).catch(() => null);
    if (jars === null) return;
    hasDependencies = true;
    classPath = (await compileTests(jars)).join(delimiter);
  });

  it("exempts only files that exist", () => {
    expect(exempt.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });

  it("have no lint warnings", async (context) => {
    context.skip(!hasDependencies, "Maven could not download the dependencies");
    const directory = await createTemporaryDirectory();
    onTestFinished(directory.remove);
    const fullPath = [classPath, await downloadJars(OPTIONAL_SPRING)].join(delimiter);
    const options = [...JAVAC_OPTIONS, "-Xlint:all", "-Werror", "-cp", fullPath, "-d", directory.path];
    expect(await execute("javac", [...options, ...checked])).toEqual({ ok: true, output: "" });
  });

  it.for(JUNIT_TESTS)("pass %s", async (testClass, context) => {
    context.skip(!hasDependencies, "Maven could not download the dependencies");
    const launcher = [...JVM_OPTIONS, "-cp", classPath, "org.junit.platform.console.ConsoleLauncher"];
    const options = ["--select-class", testClass, "--fail-if-no-tests", "--disable-ansi-colors", "--disable-banner"];
    const { ok, output } = await execute("java", [...launcher, "execute", ...options]);
    expect(ok, output).toBe(true);
  });

  it("work in Spring Boot, in both ShedLock modes", async (context) => {
    context.skip(!hasDependencies, "Maven could not download the dependencies");
    // Starting two JVMs can stall a small machine, and the test must not lose its leader because of that.
    const group = await startGroup({ size: 1, leaseDuration: "10s", heartbeatInterval: "500ms" });
    const sidecar = await group.untilFormed();
    await expectBootAppsToWork((mode) => startBootApp(classPath, mode, `http://127.0.0.1:${sidecar.ports.api}`));
    const { text } = await sidecar.request("GET", "/jobs");
    const records = MODES.map((mode): unknown =>
      expect.objectContaining({ name: `report/${mode}`, dueAt: expect.any(Number) as unknown }),
    );
    expect(JSON.parse(text)).toMatchObject({ jobs: expect.arrayContaining(records) as unknown });
  });
});
