/** Tests the help and the usage errors of the programs that use options.ts. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { describe, expect, it } from "vitest";

const TEST = join(import.meta.dirname, "..");

interface Ended {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

function run(program: string, ...args: readonly string[]): Ended {
  return spawnSync(process.execPath, [join(TEST, program, "main.ts"), ...args], { encoding: "utf8" });
}

describe.each([
  ["fuzz", ["--target NAME", "--seconds S", "default: 30", "--replay FILE"], ["--target", "moon"]],
  ["mutants", ["--workers N", "default: 2", "--checks"], ["--workers", "0.5"]],
  ["simulation", ["--profile NAME", "default: swarm", "churn, processes"], ["--minutes", "ten"]],
  ["simulation/sweep", ["--history NAMES", "five-election", "slow-sync"], ["--history", "moon"]],
])("test/%s/main.ts", (program, expected, invalidArgs) => {
  const help = run(program, "--help");

  it("prints its options and their defaults", () => {
    expect(help).toMatchObject({ status: 0, stderr: "" });
    for (const text of [...expected, "--help", "Exit status: 0 "]) expect(help.stdout).toContain(text);
    expect(help.stdout.split("\n").filter((line) => line.length > 120)).toEqual([]);
  });

  it.each([["--nonsense"], ["word"], invalidArgs])("rejects %s %s and prints the help", (...args) => {
    const { status, stdout, stderr } = run(program, ...args);
    expect({ status, stdout }).toEqual({ status: 2, stdout: "" });
    expect(stderr).toContain(args.at(-1));
    expect(stderr).toContain(help.stdout);
  });
});
