/** Compiles the Java sources with all lint warnings as errors, and runs their JUnit tests. */
import { execFile } from "node:child_process";
import { existsSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";

const ROOT = join(import.meta.dirname, "..", "..");
const TIMEOUT_MS = 240_000;
const COPY_DEPENDENCIES = "org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies";
const DEPENDENCIES = [
  ["net.javacrumbs.shedlock", "shedlock-core", "7.9.0"],
  ["org.springframework", "spring-context", "7.0.8"],
  ["org.junit.platform", "junit-platform-console-standalone", "1.12.2"],
] as const;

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

describe.skipIf(missingProgram(["javac", "mvn"]) !== null)("the Java sources (needs javac and mvn)", () => {
  let directory: TemporaryDirectory;
  let classPath = "";
  let hasDependencies = false;
  const compile = (options: readonly string[], files: readonly string[]): ReturnType<typeof execute> =>
    execute("javac", ["--release", "17", "-cp", classPath, "-d", directory.path, ...options, ...files]);

  beforeAll(async () => {
    directory = await createTemporaryDirectory();
    classPath = [directory.path, join(directory.path, "lib", "*")].join(delimiter);
    const dependencies = DEPENDENCIES.map(([group, artifact, version]) => {
      const coordinates = `<groupId>${group}</groupId><artifactId>${artifact}</artifactId>`;
      return `<dependency>${coordinates}<version>${version}</version></dependency>`;
    });
    const pom = join(directory.path, "pom.xml");
    writeFileSync(
      pom,
      `<project><modelVersion>4.0.0</modelVersion><groupId>app</groupId><artifactId>app</artifactId>
<version>1</version><dependencies>${dependencies.join("")}</dependencies></project>`,
    );
    hasDependencies = (await execute("mvn", ["-B", "-q", "-f", pom, COPY_DEPENDENCIES, "-DoutputDirectory=lib"])).ok;
    if (hasDependencies) expect(await compile([], sources)).toMatchObject({ ok: true });
  }, TIMEOUT_MS);
  afterAll(() => directory.remove());

  it("exempts only files that exist", () => {
    expect(exempt.filter((path) => !existsSync(join(ROOT, path)))).toEqual([]);
  });

  it("have no lint warnings", { timeout: TIMEOUT_MS }, async (context) => {
    context.skip(!hasDependencies, "Maven could not download the dependencies");
    expect(await compile(["-Xlint:all", "-Werror"], checked)).toEqual({ ok: true, output: "" });
  });

  it.for(["FakeSidecarTest", "ShedLockTest"])("pass %s", { timeout: TIMEOUT_MS }, async (testClass, context) => {
    context.skip(!hasDependencies, "Maven could not download the dependencies");
    const launcher = ["-XX:TieredStopAtLevel=1", "-cp", classPath, "org.junit.platform.console.ConsoleLauncher"];
    const options = ["--select-class", testClass, "--fail-if-no-tests", "--disable-ansi-colors", "--disable-banner"];
    const { ok, output } = await execute("java", [...launcher, "execute", ...options]);
    expect(ok, output).toBe(true);
  });
});
