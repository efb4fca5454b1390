/** Runs .ci/run in a project that installs nothing, and whose parts have a stub each in place of their tests. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { beforeEach, describe, expect, it } from "vitest";
import { GATE, type Part, PARTS } from "../parts.ts";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { ROOT } from "./support/tree.ts";

const PASS = 'it("passes", () => {});';
/** The parent of a worker is the Vitest process of its part. */
const KILL = 'it("kills", () => { for (const pid of [process.ppid, process.pid]) process.kill(pid, "SIGKILL"); });';
const skip = (reason: string): string => `it("skips", (context) => context.skip("${reason}"));`;

/** With these shell functions, the script finds every program, and so installs none. */
const INSTALLED = 'command() { :; }; for tool in go python3 mvn javac; do eval "$tool() { echo 99; }"; done';
const CLUSTER = '#!/bin/sh\n[ "$1" = try ] || exit 0\nshift 2\nIN_CLUSTER=true exec "$@"\n';
const SCRIPTS = {
  test: "vitest run --no-cache",
  tools: "echo >>tools",
  build: "true",
  verify: "test ! -e failing-seed && true",
};

let project = "";

function write(path: string, contents: string): void {
  mkdirSync(dirname(join(project, path)), { recursive: true });
  writeFileSync(join(project, path), contents, { mode: 0o755 });
}

/** Each stub also records that it has run, and whether it had a cluster. */
function writeStub(part: Part, source: string): void {
  const record = `appendFileSync("ran", "${part} " + (process.env.IN_CLUSTER ?? false) + "\\n");`;
  write(`test/${part}/stub.test.mjs`, `import { appendFileSync } from "node:fs"; ${record} ${source}`);
}

function start(...args: readonly string[]): ChildProcess {
  const PATH = [dirname(process.execPath), process.env["PATH"]].join(delimiter);
  const env = { PATH, HOME: project, BASH_ENV: join(project, "installed.sh") };
  return spawn("bash", ["-c", 'exec .ci/run "$@" 2>&1', "bash", ...args], { cwd: project, env });
}

async function expectEnd(args: readonly string[], line: string): Promise<string> {
  const child = start(...args);
  const [output] = await Promise.all([child.stdout === null ? "" : text(child.stdout), once(child, "exit")]);
  const status = line.includes(" 0 failed") ? 0 : 1;
  expect([output.trimEnd().split("\n").at(-1), child.exitCode], output).toEqual([line, status]);
  return output;
}

function expectRan(parts: readonly Part[]): void {
  const expected = parts.map((part) => `${part} ${["installation", "cluster", "nodes", "ecosystem"].includes(part)}`);
  expect(readFileSync(join(project, "ran"), "utf8").trim().split("\n").toSorted()).toEqual(expected.toSorted());
}

describe.skipIf(process.platform !== "linux")(".ci/run (needs Linux)", () => {
  beforeEach(async () => {
    const { path, remove } = await createTemporaryDirectory();
    project = path;
    for (const name of [".ci", "scripts/test"]) cpSync(join(ROOT, name), join(project, name), { recursive: true });
    symlinkSync(join(ROOT, "node_modules"), join(project, "node_modules"));
    write("installed.sh", INSTALLED);
    write("test/cluster/machine/cluster", CLUSTER);
    write("package.json", JSON.stringify({ type: "module", scripts: SCRIPTS }));

    const projects = PARTS.map((name) => ({ test: { name, globals: true, include: [`test/${name}/*.test.mjs`] } }));
    write("vitest.config.mjs", `export default ${JSON.stringify({ test: { projects } })};`);
    for (const part of PARTS) writeStub(part, PASS);
    return remove;
  });

  it("runs each part of the gate once, and accepts a skip for which the host is the reason", async () => {
    writeStub("installation", skip("needs a cluster: only root can start one"));
    await expectEnd([], `${GATE.length - 1} passed, 0 failed, 1 skipped`);
    expectRan(GATE);
  });

  it("runs every part once in the full run, and fails for a fresh seed", async () => {
    write("failing-seed", "");
    expect(await expectEnd(["full"], `${PARTS.length} passed, 1 failed`)).toMatch(
      /FAILED: npm run verify .*--first=\d/u,
    );
    expectRan(PARTS);
  });

  it("continues a full run with the steps that have not passed on that commit, and counts them all", async () => {
    write("installed.sh", `${INSTALLED}; git() { [ "$1" != rev-parse ] || echo 0123abcd; }`);
    writeStub("nodes", KILL);
    await expectEnd(["full"], `${PARTS.length - 1} passed, 1 failed`);

    write("ran", "");
    writeStub("nodes", PASS);
    expect(await expectEnd(["full"], `${PARTS.length} passed, 0 failed`)).toContain("passed earlier: capacity");
    expectRan(["nodes"]);
    expect(readdirSync(join(project, ".cache", "full-run"))).toEqual([]);
  });

  it.for([
    [[], false],
    [["changed", "main"], false],
    [["nodes"], false],
    [["ecosystem"], true],
    [["full"], true],
  ] as const)(
    "decides for the arguments %j that installing the ecosystem's programs is %s",
    async ([args, isInstalled]) => {
      write("installed.sh", `${INSTALLED}; git() { :; }`);
      write("package.json", JSON.stringify({ scripts: { ...SCRIPTS, build: "false" } }));
      await expectEnd(args, "0 passed, 1 failed");
      expect(readFileSync(join(project, "tools"), "utf8").includes("--ecosystem")).toBe(isInstalled);
    },
  );

  it("fails the gate if one Vitest process is killed", async () => {
    writeStub("fence", KILL);
    expect(await expectEnd([], `${GATE.length - 1} passed, 1 failed`)).toContain("FAILED: fence");
  });

  it.for([
    ["a test fails", `${PASS} it("fails", () => expect(1).toBe(2));`, "1 passed, 1 failed"],
    [
      "a failure has a long message",
      `${PASS} it("fails", () => expect.fail("line\\n".repeat(1e5)));`,
      "1 passed, 1 failed",
    ],
    ["a skip is forbidden", PASS + skip("needs helm"), "1 passed, 1 failed, 1 skipped"],
    ["every test is skipped", skip("needs root and cgroup v1"), "0 passed, 1 failed, 1 skipped"],
    ["the only Vitest process is killed", KILL, "0 passed, 1 failed"],
  ] as const)("fails a part if %s", async ([, source, line]) => {
    writeStub("fast", source);
    await expectEnd(["fast"], line);
    expectRan(["fast"]);
  });

  it("fails if the build fails", async () => {
    write("package.json", JSON.stringify({ scripts: { ...SCRIPTS, build: "false" } }));
    expect(await expectEnd([], "0 passed, 1 failed")).toContain("could not build");
  });

  it.for([
    [["test/process/stub.test.mjs"], "1 passed, 0 failed"],
    [["test/typo.test.mjs"], "0 passed, 1 failed"],
    [[], "0 passed, 0 failed"],
  ] as const)("runs only %j for a change", async ([files, line]) => {
    write("installed.sh", `${INSTALLED}; git() { :; }`);
    write("scripts/test/areas.ts", `console.log("${files.join("")}");`);
    await expectEnd(["changed", "main"], line);
  });

  it("stops its tests at SIGTERM", async () => {
    const pidFile = join(project, "pid");
    writeStub("fast", 'it("hangs", () => new Promise(() => appendFileSync("pid", String(process.ppid))), 0);');
    const child = start("fast");
    await expect.poll(() => existsSync(pidFile) && readFileSync(pidFile, "utf8")).toMatch(/^\d+$/u);

    child.kill("SIGTERM");
    expect(await once(child, "exit")).toEqual([143, null]);
    expect(existsSync(`/proc/${readFileSync(pidFile, "utf8")}`)).toBe(false);
  });
});
