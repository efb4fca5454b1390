/**
 * Evaluates one mutant: copies the tree, applies the mutant, and runs the simulation and the directed tests. Each run
 * is a separate process group, so that a mutant that loops forever can be killed.
 */
import { spawn } from "node:child_process";
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import type { Rule } from "../simulation/invariants/violation.ts";
import { describeKiller, type Killer, type TestKiller } from "./killers.ts";
import type { Kill } from "./search.ts";
import { apply, type Mutant, type Patch } from "./mutant.ts";

export const ROOT = join(import.meta.dirname, "..", "..");

const COPIED = ["src", "test", "docs", "charts", "package.json", "tsconfig.json", "vitest.config.ts"] as const;
const CORE_TESTS = ["test/unit/core/lease", "test/unit/core/raft", "test/paper", "test/transcript"] as const;
/** The likely killers for each source directory. They are deterministic, so a failure is caused by the mutant. */
const DIRECTED_TESTS: Readonly<Record<string, readonly string[]>> = {
  "src/core/lease/": CORE_TESTS,
  "src/core/job-records/": ["test/unit/core/job-records", "test/integration/jobs", "test/integration/job-outcomes"],
  "src/core/raft/": [
    ...CORE_TESTS,
    "test/integration/jobs",
    "test/integration/stretching-lease",
    "test/integration/stretched-rollback",
    "test/integration/succession",
    "test/integration/takeover",
    "test/integration/handover-triggers",
    "test/integration/rollouts",
    "test/simulation/episodes/slow-episodes",
  ],
  "src/core/succession/": [
    "handover",
    "takeover",
    "transfer-target",
    "client-sessions",
    "library-leaders",
    "slow-disks",
    "rollouts",
  ].map((name) => `test/integration/${name}`),
  "src/adapters/storage/": ["test/unit/adapters/storage"],
  "src/features/locks/protocol/": [
    "test/unit/features/locks/protocol",
    "test/integration/lock-",
    "test/integration/stretching-lease",
  ],
  "src/features/rollouts/": ["test/unit/features/rollouts", "test/integration/rollouts", "test/simulation/rollouts"],
  "src/features/": ["test/unit/features", "test/contract/api-locks", "test/simulation/episodes/slow-episodes"],
  "src/node/": ["test/unit/node", "test/simulation/episodes/slow-episodes", "test/simulation/rollouts"],
  "src/cli/": [
    "test/unit/cli/recover",
    "test/unit/cli/status",
    "test/integration/total-loss",
    "test/integration/raise-tokens",
  ],
  "src/adapters/api/": ["test/contract/api-locks"],
  "src/adapters/group-lease-store/": [
    "test/contract/group-lease",
    "test/unit/adapters/group-lease-store",
    "test/process/group-file",
  ],
};
/** A mutant survives only if these tests pass too. */
const FALLBACK_TESTS = [
  "test/unit/node",
  "test/unit/features",
  "test/unit/adapters/transport/backpressure",
  "test/integration",
] as const;
const VITEST = "node_modules/vitest/vitest.mjs";
/** The parts whose tests can be killers. */
const PROJECTS = ["fast", "simulation", "fence", "sockets"].map((project) => `--project=${project}`);
/** The CPU time limit of one seed, several times that of the slowest. */
const SEED_CPU_SECONDS = 120;
/** The CPU time limit of Vitest and its workers, several times their normal usage. */
const DIRECTED_CPU_SECONDS = 1_200;
/** How many trailing characters of standard error a harness error quotes. */
const STDERR_KEPT = 2_000;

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
    child.stdout.setEncoding("utf8").on("data", (part: string) => (output += part));
    child.stderr.setEncoding("utf8").on("data", (part: string) => (stderr = (stderr + part).slice(-STDERR_KEPT)));
    child.once("close", (status) => {
      clearInterval(timer);
      groups.delete(pid);
      resolve({ output, stderr, succeeded: status === 0, timedOut });
    });
  });
}

/** Calls `use` with a temporary copy of the tree that has the patches. */
async function inCopy<T>(patches: readonly Patch[], use: (root: string) => Promise<T>): Promise<T> {
  const root = mkdtempSync(join(tmpdir(), "tenure-mutant-"));
  try {
    for (const name of COPIED) cpSync(join(ROOT, name), join(root, name), { recursive: true });
    symlinkSync(join(ROOT, "node_modules"), join(root, "node_modules"));
    apply(root, { patches });
    return await use(root);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

/** Whether the killer's test or seed fails when the patches are applied. */
export function failsWith(patches: readonly Patch[], killer: Killer): Promise<boolean> {
  return inCopy(patches, async (root) => {
    if ("seed" in killer) return (await searchIn(root, 0, killer.seed)) !== null;
    const pattern = `^${killer.test.replaceAll(/[$()*+.?[\\\]^{|}]/gu, String.raw`\$&`)}$`;
    return (await testIn(root, [killer.file, `--testNamePattern=${pattern}`])) !== null;
  });
}

/**
 * Returns a test or seed that fails with the mutant and passes without it, or null if the mutant survives. The cheapest
 * candidates come first: the directed unit tests, then `seconds` of simulation, then the directed integration tests,
 * then all others.
 */
export async function findKiller({ patches }: Mutant, seconds: number): Promise<Killer | null> {
  const { quick = [], slow = [] } = Object.groupBy(new Set(patches.flatMap(testsOf)), (path) =>
    path.startsWith("test/integration") ? "slow" : "quick",
  );
  const killer = await inCopy(patches, async (root) => {
    const first = (await testIn(root, quick)) ?? (await searchIn(root, seconds, 1));
    if (first !== null) return "seed" in first ? { seed: first.seed } : first;
    return (await testIn(root, slow)) ?? testIn(root, FALLBACK_TESTS);
  });
  if (killer !== null && (await failsWith([], killer))) {
    throw new HarnessError(`this also fails on the unchanged source: ${describeKiller(killer)}`);
  }
  return killer;
}

/** Searches the simulation with all checks but one disabled. */
export function findViolation({ patches }: Mutant, seconds: number, only: Rule): Promise<Kill | null> {
  return inCopy(patches, (root) => searchIn(root, seconds, 1, only));
}

/** Runs the seed `first`, and the following ones for up to `seconds` of CPU time. */
async function searchIn(root: string, seconds: number, first: number, only?: Rule): Promise<Kill | null> {
  const args = ["test/mutants/search.ts", String(seconds), String(first), ...(only === undefined ? [] : [only])];
  const { output, stderr, timedOut } = await run(root, args, seconds + SEED_CPU_SECONDS);
  if (timedOut) throw new HarnessError("the simulation does not end");
  const line = output.trim().split("\n").at(-1) ?? "";
  if (!line.startsWith("{")) throw new HarnessError(`the simulation exited without a result\n${stderr}`);
  // The line comes from search.ts in the copied tree.
  return (JSON.parse(line) as { kill: Kill | null }).kill;
}

/** Throws for an unknown directory, because running unrelated tests would make the mutant look like a survivor. */
export function testsOf({ file }: Pick<Patch, "file">): readonly string[] {
  const [, tests] = Object.entries(DIRECTED_TESTS).find(([directory]) => file.startsWith(directory)) ?? [];
  if (tests !== undefined) return tests;
  throw new HarnessError(`no directed tests are known for ${file}; add its directory to DIRECTED_TESTS`);
}

/** Returns every test that can be a killer. The files are loaded, because many titles are computed. */
export async function listTests(): Promise<readonly TestKiller[]> {
  const args = [VITEST, "list", ...PROJECTS, "--staticParse=false", "--json"];
  const { output, stderr, succeeded } = await run(ROOT, args, DIRECTED_CPU_SECONDS);
  if (!succeeded) throw new HarnessError(`the tests cannot be listed\n${stderr}`);
  const tests = JSON.parse(output) as readonly { readonly file: string; readonly name: string }[];
  return tests.map(({ file, name }) => ({ file: relative(ROOT, file), test: name }));
}

/** Returns the first test that fails, or null if all pass. */
async function testIn(root: string, filters: readonly string[]): Promise<TestKiller | null> {
  if (filters.length === 0) return null;
  const args = [VITEST, "run", ...PROJECTS, "--reporter=./test/mutants/first-failure.ts", "--bail=1", "--maxWorkers=1"];
  const { output, stderr, succeeded } = await run(root, [...args, ...filters], DIRECTED_CPU_SECONDS);
  const line = /^\{"file":.*$/mu.exec(output)?.[0];
  // The line comes from first-failure.ts.
  if (line !== undefined) return JSON.parse(line) as TestKiller;
  if (succeeded) return null;
  throw new HarnessError(`the directed tests timed out, or failed outside of any test\n${stderr}`);
}
