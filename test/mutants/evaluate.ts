/**
 * Evaluates one mutant: copies the tree, applies the mutant, and runs the simulation and the directed tests. Each run
 * is a separate process group, so that a mutant that loops forever can be killed.
 */
import { spawn } from "node:child_process";
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Rule } from "../simulation/violation.ts";
import type { SearchResult } from "./search.ts";
import { apply, type Mutant, type Patch } from "./mutant.ts";

export const ROOT = join(import.meta.dirname, "..", "..");

/** The parts of the tree that the simulation needs, and the additional parts that the directed tests need. */
const FOR_SIMULATION = ["src", "test/simulation", "test/mutants", "test/support", "package.json"] as const;
const FOR_TESTS = ["test", "docs", "charts", "tsconfig.json", "vitest.config.ts"] as const;
/** The directed tests for each source directory. They are deterministic, so a failure is caused by the mutant. */
const CORE_TESTS = ["test/unit/lease", "test/unit/raft", "test/paper", "test/transcript"] as const;
const DIRECTED_TESTS: Readonly<Record<string, readonly string[]>> = {
  "src/lease/": CORE_TESTS,
  "src/job-records/": ["test/unit/job-records", "test/integration/jobs", "test/integration/job-outcomes"],
  "src/raft/": [
    ...CORE_TESTS,
    "test/integration/jobs",
    "test/integration/stretching-lease",
    "test/integration/stretched-rollback",
    "test/integration/succession",
    "test/integration/takeover",
  ],
  "src/storage/": ["test/unit/storage"],
  "src/transport/": ["test/unit/transport/retained-locks"],
  "src/lock-protocol/": [
    "test/unit/lock-protocol",
    "test/simulation/lock-protocol",
    "test/integration/lock-",
    "test/integration/stretching-lease",
  ],
  "src/node/": ["test/unit/node", "test/integration"],
  "src/cli/": ["test/integration/total-loss"],
  "src/api/": ["test/contract/api-locks"],
  "src/group-lease-store/": ["test/contract/group-lease", "test/unit/group-lease-store", "test/process/group-file"],
};
/** One failing test is enough. */
const BAIL = 1;
/** The fraction of the simulation time that is spent before the directed tests. Most mutants are killed within it. */
const FIRST_SEARCH_FRACTION = 0.4;
/** The CPU time limit of Vitest and its workers, several times their normal usage. */
const DIRECTED_CPU_SECONDS = 240;
/** How many trailing characters of standard error a harness error quotes. */
const STDERR_KEPT = 2_000;

export interface Verdict {
  readonly mutant: Mutant;
  readonly search: SearchResult;
  /** The names of the failed directed tests; null if they were not run. */
  readonly directed: readonly string[] | null;
}

/** The mutant or its tests could not be run, so the mutant is neither killed nor a survivor. */
export class HarnessError extends Error {
  override readonly name = "HarnessError";
}

interface Ended {
  readonly output: string;
  readonly stderr: string;
  readonly succeeded: boolean;
  readonly timedOut: boolean;
}

/** User and system time of all processes of a group, in seconds (proc(5): fields 5, 14 and 15, in 1/100 s). */
function cpuSecondsOf(group: number): number {
  const seconds = readdirSync("/proc").map((pid) => {
    if (!/^\d+$/u.test(pid)) return 0;
    try {
      const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1)?.split(" ") ?? [];
      return Number(fields[2]) === group ? (Number(fields[11]) + Number(fields[12])) / 100 : 0;
    } catch {
      return 0; // The process has exited.
    }
  });
  return seconds.reduce((sum, each) => sum + each, 0);
}

/** Running process groups. They are killed when this process exits, because a mutant may never terminate. */
const groups = new Set<number>();
process.once("exit", () => {
  for (const group of groups) endGroup(group);
});
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => process.exit(1));

function endGroup(group: number): void {
  try {
    process.kill(-group, "SIGKILL");
  } catch {
    // The process group has already exited.
  }
}

/** @param cpuSeconds the limit for the process and its children; wall time is meaningless on a busy machine */
function run(cwd: string, args: readonly string[], cpuSeconds: number): Promise<Ended> {
  return new Promise((resolve) => {
    let [output, stderr, timedOut] = ["", "", false];
    const child = spawn(process.execPath, args, { cwd, stdio: ["ignore", "pipe", "pipe"], detached: true });
    const { pid = 0 } = child;
    groups.add(pid);
    const timer = setInterval(() => {
      if (cpuSecondsOf(pid) < cpuSeconds) return;
      timedOut = true;
      endGroup(pid);
    }, 1_000);
    child.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
    child.stderr.on("data", (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-STDERR_KEPT)));
    child.once("close", (status) => {
      clearInterval(timer);
      groups.delete(pid);
      resolve({ output, stderr, succeeded: status === 0, timedOut });
    });
  });
}

/**
 * @param kills the number of seeds that must fail
 * @param seconds the CPU time allowed for finding them
 * @param only the only rule to check, in which case no directed tests are run
 */
export async function evaluate(mutant: Mutant, kills: number, seconds: number, only?: Rule): Promise<Verdict> {
  const root = mkdtempSync(join(tmpdir(), "tenure-mutant-"));
  try {
    copy(FOR_SIMULATION, root);
    symlinkSync(join(ROOT, "node_modules"), join(root, "node_modules"));
    apply(root, mutant);
    if (only !== undefined) return { mutant, search: await searchIn(root, kills, seconds, only), directed: null };
    const search = await searchIn(root, kills, FIRST_SEARCH_FRACTION * seconds);
    if (search.kills.length >= kills) return { mutant, search, directed: null };
    const directed = await directedIn(root, mutant);
    return { mutant, search: directed.length > 0 ? search : await searchIn(root, kills, seconds), directed };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function copy(names: readonly string[], root: string): void {
  for (const name of names) cpSync(join(ROOT, name), join(root, name), { recursive: true });
}

async function searchIn(root: string, kills: number, seconds: number, only?: Rule): Promise<SearchResult> {
  const args = ["test/mutants/search.ts", String(seconds), String(kills), ...(only === undefined ? [] : [only])];
  const { output, stderr, timedOut } = await run(root, args, 3 * seconds + 20);
  const line = output.trim().split("\n").at(-1) ?? "";
  // The line comes from search.ts in the copied tree.
  if (!timedOut && line.startsWith("{")) return JSON.parse(line) as SearchResult;
  if (!timedOut) throw new HarnessError(`the simulation exited without a result\n${stderr}`);
  const kill = { seed: 0, profile: "", rule: "never ends", afterEvents: 0, afterSeconds: seconds };
  // A seed that hangs does so deterministically, so it counts as the required number of kills.
  return { seeds: 1, kills: Array.from({ length: kills }, () => kill) };
}

/** Throws for an unknown directory, because running unrelated tests would make the mutant look like a survivor. */
export function testsOf({ file }: Pick<Patch, "file">): readonly string[] {
  const [, tests] = Object.entries(DIRECTED_TESTS).find(([directory]) => file.startsWith(directory)) ?? [];
  if (tests !== undefined) return tests;
  throw new HarnessError(`no directed tests are known for ${file}; add its directory to DIRECTED_TESTS`);
}

async function directedIn(root: string, { patches }: Mutant): Promise<readonly string[]> {
  // The unchanged source must pass all directed tests.
  const tests = new Set(patches.length === 0 ? Object.values(DIRECTED_TESTS).flat() : patches.flatMap(testsOf));
  copy(FOR_TESTS, root);
  const report = join(root, "directed.json");
  const args = [
    "node_modules/vitest/vitest.mjs",
    "run",
    "--project=fast",
    "--project=extended",
    "--project=computing",
    "--reporter=json",
    `--outputFile=${report}`,
    `--bail=${BAIL}`,
  ];
  const { stderr, succeeded, timedOut } = await run(root, [...args, ...tests], DIRECTED_CPU_SECONDS);
  if (timedOut) return ["(the tests never end)"];
  if (!existsSync(report)) throw new HarnessError(`the directed tests did not start\n${stderr}`);
  // The format of Vitest's JSON reporter.
  const { testResults } = JSON.parse(readFileSync(report, "utf8")) as {
    testResults: { name: string; message: string; assertionResults: { status: string; fullName: string }[] }[];
  };
  const names = testResults.flatMap(({ assertionResults }) =>
    assertionResults.filter(({ status }) => status === "failed").map(({ fullName }) => fullName),
  );
  const unloaded = testResults.find(({ message }) => message !== "");
  if (names.length === 0 && unloaded !== undefined) {
    throw new HarnessError(`${unloaded.name} failed outside of its tests: ${unloaded.message}`);
  }
  if (testResults.length === 0) throw new HarnessError(`no directed test was found\n${stderr}`);
  // With --bail, Vitest may exit before the failure is written to the report.
  return names.length === 0 && !succeeded ? ["(a test that is missing from the report)"] : names;
}
