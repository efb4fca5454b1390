/** Tests scripts/test/spawn.ts: the output of concurrent steps is not interleaved, and a signal stops all steps. */
import { spawn } from "node:child_process";
import { readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { createTemporaryDirectory } from "../support/temporary-directory.ts";
import { ROOT } from "./support/tree.ts";

const POLL_OPTIONS = { timeout: 20_000 };

interface Runner {
  readonly output: string;
  readonly exited: Promise<number | null>;
  kill(signal: NodeJS.Signals): void;
}

/** Runs the shell scripts concurrently, as steps named "a" and "b". */
function runAll(...scripts: readonly string[]): Runner {
  const program = `
    import { run } from ${JSON.stringify(join(ROOT, "scripts", "test", "spawn.ts"))};
    const runs = ${JSON.stringify(scripts)}.map((script, at) => run({ name: "ab"[at], command: ["sh", "-c", script] }));
    const all = await Promise.all(runs);
    console.log("succeeded", ...all.map(({ succeeded }) => succeeded));`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const runner = {
    output: "",
    exited: new Promise<number | null>((resolve) => void child.once("close", resolve)),
    kill: (signal: NodeJS.Signals): void => void child.kill(signal),
  };
  child.stdout.setEncoding("utf8").on("data", (text: string) => (runner.output += text));
  return runner;
}

it("prints each step's output in one block, and lists the running steps", async () => {
  const { path, remove } = await createTemporaryDirectory();
  onTestFinished(remove);
  const wait = (name: string): string => `while test -d ${path} -a ! -e ${path}/${name}; do sleep 0.05; done`;
  const runner = runAll(`echo 1; ${wait("a")}; echo 2 >&2; exit 3`, `echo 3; ${wait("b")}; echo 4`);
  await expect.poll(() => runner.output, POLL_OPTIONS).toContain("running: a, b");
  writeFileSync(join(path, "a"), "");
  await expect.poll(() => runner.output, POLL_OPTIONS).toContain("running: b");
  writeFileSync(join(path, "b"), "");
  expect(await runner.exited).toBe(0);
  expect(runner.output.replaceAll(/\d+\.\d s/gu, "N s").split("\n")).toEqual([
    "",
    "== running: a, b",
    "",
    "== a",
    "1",
    "2",
    "== a: FAILED after N s",
    "",
    "== running: b",
    "",
    "== b",
    "3",
    "4",
    "== b: passed after N s",
    "succeeded false true",
    "",
  ]);
});

it.each([
  ["SIGTERM", 143],
  ["SIGINT", 130],
] as const)("stops all steps on %s, prints their output and does not continue", async (signal, status) => {
  const { path, remove } = await createTemporaryDirectory();
  onTestFinished(remove);
  const ready = (name: string): string => `echo ${name} is ready; touch ${path}/${name}`;
  const stubborn = "trap 'echo bye; exit' TERM INT";
  const runner = runAll(
    `${ready("a")}; exec sleep 30`,
    `${stubborn}; ${ready("b")}; while test -d ${path}; do sleep 0.1; done`,
  );
  await expect.poll(() => readdirSync(path), POLL_OPTIONS).toHaveLength(2);
  runner.kill(signal);
  expect(await runner.exited).toBe(status);
  expect(runner.output).toContain("== a\na is ready\n== a: FAILED");
  expect(runner.output).toContain("== b\nb is ready\nbye\n== b: passed");
  expect(runner.output).not.toContain("succeeded");
});
