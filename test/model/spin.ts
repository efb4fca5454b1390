/**
 * Runs one case: Spin generates a verifier in C, which is then compiled and run.
 *
 * `holds` requires an exhaustive search with every state stored in full; running out of time or memory is an error. The
 * counterexample of a `refuted` case is a shortest one.
 */
import { spawn, spawnSync } from "node:child_process";
import { copyFile, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Case, Verdict } from "./case.ts";

export interface Finding {
  readonly verdict: Verdict;
  readonly states: number;
  readonly seconds: number;
  /** The shortest counterexample, one line per step; empty if the rule holds. */
  readonly steps: readonly string[];
}

/** Commands that test whether each tool is usable. A C compiler without the C library headers is not. */
const PROBES: readonly (readonly [program: string, ...args: readonly string[]])[] = [
  ["spin", "-V"],
  ["gcc", "-E", "-include", "stdio.h", "-x", "c", "/dev/null"],
];
/** Checks only assertions. Partial-order reduction is off, because every variable is shared. */
const SEARCH = ["-w", "-DSAFETY", "-DNOREDUCE", "-DMEMLIM=8000", "-DVECTORSZ=512"];
/** The steps are large functions: `-O2` takes longer to compile than it saves. */
const TO_THE_END = [...SEARCH, "-O1"];
/** Lossless state compression costs time, and the cases of the sample fit in memory without it. */
const COMPRESSED = [...TO_THE_END, "-DCOLLAPSE"];
const SHORTEST = [...SEARCH, "-O0", "-DBFS"];
/** The initial hash table size as a power of 2, and the maximum search depth. */
const LIMITS = ["-w22", "-m1000000"];

/** Describes the missing tools, or returns null if all are available. */
export function missingTool(): string | null {
  const works = ([program, ...args]: (typeof PROBES)[number]): boolean =>
    spawnSync(program, args, { stdio: "ignore" }).status === 0;
  const missing = PROBES.filter((probe) => !works(probe)).map(([program]) => program);
  return missing.length === 0 ? null : `needs ${missing.join(" and ")}`;
}

interface Ran {
  readonly status: number | null;
  readonly output: string;
}

function run(program: string, args: readonly string[], cwd: string): Promise<Ran> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { cwd, stdio: ["ignore", "pipe", "pipe"] });
    const chunks: Buffer[] = [];
    const keep = (chunk: Buffer): void => void chunks.push(chunk);
    child.stdout.on("data", keep);
    child.stderr.on("data", keep);
    const stop = (): void => void child.kill("SIGKILL");
    process.once("exit", stop);
    child.once("error", reject);
    child.once("close", (status) => {
      process.off("exit", stop);
      resolve({ status, output: Buffer.concat(chunks).toString("utf8") });
    });
  });
}

async function mustRun(program: string, args: readonly string[], cwd: string): Promise<string> {
  const { status, output } = await run(program, args, cwd);
  if (status !== 0) throw new Error(`${program} exited with ${status}:\n${output.slice(-2_000)}`);
  return output;
}

/** Parses the verifier's output. Throws unless it shows a failed assertion or an exhaustive search. */
export function readReport(output: string): { readonly verdict: Verdict; readonly states: number } {
  const errors = Number(/errors: (?<count>\d+)/u.exec(output)?.groups?.["count"] ?? Number.NaN);
  const states = Number(/(?<count>[\d.e+]+) states, stored/u.exec(output)?.groups?.["count"] ?? Number.NaN);
  const tail = output.slice(-2_000);
  if (Number.isNaN(errors) || Number.isNaN(states)) throw new Error(`the checker did not finish:\n${tail}`);
  if (errors > 0 && !output.includes("assertion violated")) throw new Error(`not a broken rule:\n${tail}`);
  const complete = !/Search not completed|max search depth too small|out of memory|memory limit/u.test(output);
  if (errors === 0 && !complete) throw new Error(`the search is not complete:\n${tail}`);
  return { verdict: errors > 0 ? "refuted" : "holds", states };
}

/** The lines that the model printed before the failed assertion. */
function stepsOf(replay: string): readonly string[] {
  const end = replay.search(/^spin: .*assertion violated/mu);
  return replay
    .slice(0, Math.max(end, 0))
    .split("\n")
    .filter((line) => line.trim() !== "" && !line.startsWith("spin: warning"));
}

export async function check(one: Case): Promise<Finding> {
  const directory = await mkdtemp(join(tmpdir(), "tenure-model-"));
  const startedAt = performance.now();
  try {
    await copyFile(join(import.meta.dirname, `${one.model}.pml`), join(directory, "model.pml"));
    const switches = one.switches.map((name) => `-D${name}`);
    await mustRun("spin", [...switches, "-a", "model.pml"], directory);
    const exhaustive = one.sample === true ? TO_THE_END : COMPRESSED;
    const options = one.expected === "holds" ? exhaustive : SHORTEST;
    await mustRun("gcc", [...options, "-o", "pan", "pan.c"], directory);
    const { output } = await run(join(directory, "pan"), ["-n", ...LIMITS], directory);
    const { verdict, states } = readReport(output);
    const replayed =
      verdict === "refuted" ? await run("spin", ["-T", "-B", "-t", ...switches, "model.pml"], directory) : null;
    const steps = replayed === null ? [] : stepsOf(replayed.output);
    return { verdict, states, seconds: (performance.now() - startedAt) / 1_000, steps };
  } finally {
    await rm(directory, { recursive: true });
  }
}
