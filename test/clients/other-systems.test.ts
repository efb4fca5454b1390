/** Checks the libraries for macOS and Windows, as far as compilers and an imitation on Linux can. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { missingProgram } from "../support/example-worker.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { LEASE_MS } from "./fake-state.ts";
import { driverPath, LANGUAGES } from "./languages.ts";
import { play } from "./play.ts";
import { type Line, readScenarios } from "./scenario.ts";
import { ROOT } from "./static-checks.ts";

type Command = readonly string[];

const LIKE_MACOS = encodeURIComponent('Object.defineProperty(process, "platform", { value: "darwin" })');

/** Makes the driver of each library that can read the sidecar's clock see another system. */
const IMITATIONS: Readonly<Record<string, (command: Command) => Command>> = {
  typescript: (command) => command.toSpliced(1, 0, `--import=data:text/javascript,${LIKE_MACOS}`),
  // With the name of macOS or Windows, the JDK would load native code that it does not have.
  java: (command) => command.toSpliced(1, 0, "-Dos.name=Other"),
  python: (command) => command.toSpliced(-1, 0, driverPath("like_windows.py")),
};

/**
 * After a Mac has slept, the clock of Node.js is ahead of those of Python and Java. Here, a pause of the same length
 * makes the timestamp of the first grant plausible, although that grant has expired.
 */
const CLOCK_AHEAD: readonly Line[] = [
  { clockOffsetMs: LEASE_MS },
  { program: "runs" },
  { quiet: 500 },
  { signal: "SIGSTOP" },
  { quiet: 100 },
  { sidecar: "holds", token: 7 },
  { quiet: LEASE_MS + 200 },
  { sidecar: "is unreachable" },
  { signal: "SIGCONT" },
  { quiet: 1_000 },
  { sidecar: "holds", token: 8 },
  { sidecar: "recovers" },
  { seen: "held", token: 8 },
];

const SAMPLE = /^(?:mutex|function-returns|sidecar-crashes|try-runs)$/u;

describe.each(LANGUAGES.filter(({ name }) => name in IMITATIONS))("outside Linux, the client for $name", (language) => {
  const missing = missingProgram(language.needs);
  let driver: Command = [];
  beforeAll(async () => {
    const directory = await createTemporaryDirectory();
    if (missing === null) driver = IMITATIONS[language.name]?.(language.command(directory.path)) ?? [];
    return () => directory.remove();
  });

  it.concurrent("does not trust the sidecar's clock", async (context) => {
    context.skip(missing !== null, `needs ${missing}`);
    await play(CLOCK_AHEAD, driver);
  });

  const scenarios = readScenarios().filter(({ title }) => SAMPLE.test(title));
  it.concurrent.for(scenarios)("passes $title", async ({ lines }, context) => {
    context.skip(missing !== null, `needs ${missing}`);
    await play(lines, driver);
  });
});

describe.each(["darwin/arm64", "windows/amd64"])("for %s", (target) => {
  it.for([
    { module: ".", packages: [".", "./tenuretest", "./internal/backend", "./internal/sidecar"] },
    { module: "gocron", packages: ["."] },
  ])("the Go library in $module and its tests pass go vet", ({ module, packages }, context) => {
    const missing = missingProgram(["go"]);
    context.skip(missing !== null, `needs ${missing}`);
    const [GOOS, GOARCH] = target.split("/");
    const options = { cwd: join(ROOT, "clients", "go", module), env: { ...process.env, GOOS, GOARCH } };
    const { status, stderr } = spawnSync("go", ["vet", ...packages], options);
    expect(status, String(stderr)).toBe(0);
  });
});
