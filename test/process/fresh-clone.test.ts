/**
 * Runs the README's commands as a developer would on a Mac: in a fresh clone, without root, with only Node.js and npm,
 * and in a path with a space and an accent. macOS is only imitated; see test/support/like-macos.mjs.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { createTemporaryDirectory, type TemporaryDirectory } from "../support/temporary-directory.ts";
import { HANG_TIMEOUT_MS } from "../support/timeout.ts";
import { readTree, ROOT } from "../tidy/support/tree.ts";

const NOBODY = 65_534;
const USER = process.getuid?.() === 0 ? { uid: NOBODY, gid: NOBODY } : {};
/** A Mac has placeholders for the first three, which fail until the tools are installed. Go must not be called. */
const FAILING_PROGRAMS = ["git", "java", "python3", "go"];
/** The length of TMPDIR on macOS, which leaves little room for the path of a socket. */
const TMPDIR_LENGTH = 48;
const TEST_TIMEOUT_MS = 30 * 60_000;

let directory: TemporaryDirectory;
const pathOf = (...parts: readonly string[]): string => join(directory.path, ...parts);
const clone = (...parts: readonly string[]): string => pathOf("My Projects", "café", ...parts);
const temporaryDirectory = (): string => pathOf("tmp").padEnd(TMPDIR_LENGTH, "x");
const shell = (command: string): string => execFileSync("sh", ["-c", command], { encoding: "utf8" }).trim();

function copyProject(): void {
  for (const path of readTree().keys()) {
    cpSync(join(ROOT, path), clone(path));
    // The Finder leaves this file in the folders that it has shown.
    if (path.split("/").length <= 3) writeFileSync(clone(dirname(path), ".DS_Store"), "\0\0\0\u0001Bud1");
  }
}

/** The programs are copied, because they may be in a home directory that the user cannot read. */
function installPrograms(): void {
  const npm = pathOf("lib", "node_modules", "npm");
  cpSync(dirname(dirname(realpathSync(shell("command -v npm")))), npm, { recursive: true });
  cpSync(realpathSync(process.execPath), pathOf("bin", "node"));
  symlinkSync(join(npm, "bin", "npm-cli.js"), pathOf("bin", "npm"));
  symlinkSync("/bin/sh", pathOf("bin", "sh"));
  for (const name of FAILING_PROGRAMS) writeFileSync(pathOf("bin", name), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
}

function start(program: string, ...args: readonly string[]): { child: ChildProcess; output: () => string } {
  const env = {
    PATH: pathOf("bin"),
    HOME: pathOf("home"),
    TMPDIR: temporaryDirectory(),
    NO_COLOR: "1",
    NODE_OPTIONS: `--import=${pathToFileURL(clone("test", "support", "like-macos.mjs")).href}`,
    NODE_EXTRA_CA_CERTS: process.env["NODE_EXTRA_CA_CERTS"],
    npm_config_update_notifier: "false",
  };
  const child = spawn(program, args, { ...USER, cwd: clone(), env, detached: true, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding("utf8").on("data", (part: string) => (output += part));
  onTestFinished(async () => {
    if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
    process.kill(-child.pid, "SIGTERM");
    await once(child, "close");
  });
  return { child, output: () => output };
}

/** Returns the output of a command that has to succeed. */
async function run(program: string, ...args: readonly string[]): Promise<string> {
  const { child, output } = start(program, ...args);
  await once(child, "close");
  expect(child.exitCode, output().slice(-20_000)).toBe(0);
  return output();
}

beforeAll(async () => {
  directory = await createTemporaryDirectory();
  copyProject();
  installPrograms();
  // On macOS, the temporary directory is behind a symbolic link.
  for (const name of ["home", "private"]) mkdirSync(pathOf(name));
  symlinkSync(pathOf("private"), temporaryDirectory());
  if (USER.uid !== undefined) execFileSync("chown", ["-hR", `${NOBODY}:${NOBODY}`, directory.path]);
});
afterAll(() => directory.remove());

it("the imitation reaches a child process with NODE_OPTIONS of its own", async () => {
  const program = `
    console.log(process.platform, process.getuid() === 0, fs.existsSync("/proc/uptime"));
    for (const where of [{ path: "\\0tenure" }, { path: "s".repeat(104) }, { host: "127.0.0.2", port: 0 }]) {
      net.createServer().listen(where).unref().on("error", ({ code }) => console.log(code));
    }`;
  const parent = 'child_process.spawn(process.execPath, process.argv.slice(1), { env: {}, stdio: "inherit" })';
  const output = await run("node", "-e", parent, "--", "-e", program);
  expect(output).toBe("darwin false false\nEINVAL\nEINVAL\nEADDRNOTAVAIL\n");
});

it("npm run demo announces each step, and passes", { timeout: TEST_TIMEOUT_MS }, async () => {
  const output = await run("npm", "run", "demo");
  expect(output).toMatch(/installing dependencies.*building the sidecar.*starting three sidecars/su);
});

it("npm run dev elects a leader", async () => {
  const { child, output } = start("npm", "run", "dev", "--", "--replicas=3", "--port=0");
  const isSettled = (): boolean => child.exitCode !== null || output().includes("Ready.");
  await expect.poll(isSettled, { timeout: HANG_TIMEOUT_MS }).toBe(true);
  expect(output()).toContain("For development only");
  const [url = ""] = /http:\/\/127\.0\.0\.1:\d+\//u.exec(output()) ?? [];
  await expect.poll(async () => (await fetch(`${url}leader`)).json()).toMatchObject({ isLeader: true });
});

it("npm test passes", { timeout: TEST_TIMEOUT_MS }, async () => {
  expect(await run("npm", "test")).toMatch(/^\d{4,} passed, 0 failed(?:, \d{1,2} skipped)?\n$/mu);
});
