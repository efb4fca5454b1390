/**
 * The vitest projects. Run them with `npm test`, or select files with `npx vitest run FILTER`.
 *
 * Do not use vitest's `retry` option: it would retry safety assertions too. scripts/test/retry.ts has the retry policy.
 */
import { existsSync, globSync } from "node:fs";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { requireListed } from "./test/support/listed-files.ts";
import { BUILDING, COMPUTING, EXTENDED, LONGEST, QUICK_INTEGRATION, SOCKETS } from "./test/short-run.ts";

/** The rotation test is included because it waits in real time for certificates to expire. */
const PROCESS_TESTS = ["test/{process,chaos}/**/*.test.ts", "test/unit/adapters/transport/rotation.test.ts"];
const CLIENT_TESTS = ["test/{clients,bank}/**/*.test.ts"];
/**
 * Only tests at the lowest priority run beside these. Most keep two cores busy while they renew leases, the quick
 * start has the fixed waits of its page, and the routes run six groups with the default lease.
 */
const CAPACITY_TESTS = [
  "test/process/{bad-peers,capacity,limits,quick-start,routes/routes}.test.ts",
  "test/clients/pauses/pauses.test.ts",
];
const CLUSTER_TESTS = "test/cluster/**/*.test.ts";
/** The cluster tests that break or cordon nodes, and therefore cannot run alongside others. */
const BREAK_NODES = ["faults", "quorum-loss", "reboot", "restricted", "singleton", "workloads"].map(
  (name) => `test/cluster/${name}.test.ts`,
);

requireListed(import.meta.dirname, [
  ...[PROCESS_TESTS, CLIENT_TESTS, CAPACITY_TESTS, CLUSTER_TESTS, BREAK_NODES].flat(),
  ...[SOCKETS, BUILDING, COMPUTING, EXTENDED, LONGEST, QUICK_INTEGRATION].flat(),
]);

/** A contract file runs as a test unless a `.test.ts` file of the same name runs it against its implementations. */
const contracts = globSync("test/contract/**/*.contract.ts", { cwd: import.meta.dirname }).filter(
  (path) => !existsSync(`${import.meta.dirname}/${path.replace(/\.contract\.ts$/u, ".test.ts")}`),
);

const fastTests = globSync("test/**/*.test.ts", {
  cwd: import.meta.dirname,
  exclude: [PROCESS_TESTS, CLIENT_TESTS, CLUSTER_TESTS, EXTENDED, BUILDING, COMPUTING, "**/node_modules"].flat(),
});

/** Starts the slowest files first. Without cached timings, vitest would order files by size. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number =>
      [...LONGEST, ""].findIndex((path) => moduleId.endsWith(path));
    return (await super.sort(files)).toSorted((a, b) => rank(a) - rank(b));
  }
}

const SETTINGS = {
  pool: "forks",
  // By default vitest leaves one core idle, although many tests mostly wait.
  maxWorkers: "100%",
  // Generous enough that only a hung test reaches it, even on a busy machine.
  testTimeout: 60_000,
  hookTimeout: 60_000,
  expect: { poll: { timeout: 30_000 } },
  sequence: { groupOrder: 0 },
} as const;

/** Files share a process, so that the sources are loaded and optimized only once. This halves the CPU time. */
const SHARED_PROCESS = {
  ...SETTINGS,
  isolate: false,
  setupFiles: ["test/support/property-seed.ts", "test/support/restore-mocks.ts"],
  // Vite's module runner turns every use of an import into a property lookup, which slows the simulator down.
  experimental: { viteModuleRunner: false },
};

/** These tests run at the lowest priority, so they can take many times longer than on an idle machine. */
const BACKGROUND_TIMEOUT_MS = 3_600_000;

const BACKGROUND = {
  ...SHARED_PROCESS,
  setupFiles: [...SHARED_PROCESS.setupFiles, "test/support/lowest-priority.ts"],
  testTimeout: BACKGROUND_TIMEOUT_MS,
  hookTimeout: BACKGROUND_TIMEOUT_MS,
  // The simulator allocates many short-lived objects.
  execArgv: ["--min-semi-space-size=64", "--max-semi-space-size=64", "--single-threaded-gc"],
};

const REAL_PROCESSES = {
  exclude: [...CAPACITY_TESTS, ...EXTENDED, ...BUILDING],
  pool: "forks",
  // These tests mostly wait, but they also measure time. Four workers delay each other only briefly.
  maxWorkers: 4,
  // The client scenarios spend nearly all of their time waiting for deadlines.
  maxConcurrency: 12,
  testTimeout: 90_000,
  hookTimeout: 60_000,
  // See test/support/cached-start.mjs.
  env: { SIDECAR_CODE_CACHE: `${import.meta.dirname}/.cache/sidecar` },
  sequence: { groupOrder: 1 },
};

const CLUSTER = { pool: "forks", testTimeout: 400_000, hookTimeout: 300_000, sequence: { groupOrder: 2 } } as const;

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        test: {
          name: "fast",
          include: [...fastTests, ...QUICK_INTEGRATION, ...contracts],
          exclude: [...SOCKETS],
          ...SHARED_PROCESS,
        },
      },
      { test: { name: "sockets", include: [...SOCKETS], exclude: PROCESS_TESTS, ...SHARED_PROCESS } },
      {
        test: {
          name: "extended",
          include: [...EXTENDED],
          setupFiles: ["test/support/property-seed.ts"],
          ...SETTINGS,
          testTimeout: 180_000,
          hookTimeout: 180_000,
        },
      },
      { test: { name: "building", include: [...BUILDING], ...BACKGROUND } },
      { test: { name: "computing", include: [...COMPUTING], exclude: [...QUICK_INTEGRATION], ...BACKGROUND } },
      { test: { name: "process", include: PROCESS_TESTS, ...REAL_PROCESSES } },
      { test: { name: "clients", include: CLIENT_TESTS, ...REAL_PROCESSES } },
      // Starting pods keeps two cores busy. A third file would add little throughput, and would starve the others.
      { test: { name: "cluster", include: [CLUSTER_TESTS], exclude: [...BREAK_NODES], maxWorkers: 2, ...CLUSTER } },
      {
        test: {
          name: "nodes",
          include: [...BREAK_NODES],
          fileParallelism: false,
          ...CLUSTER,
          sequence: { groupOrder: 3 },
        },
      },
      {
        test: {
          name: "capacity",
          include: CAPACITY_TESTS,
          pool: "forks",
          fileParallelism: false,
          maxConcurrency: 12,
          testTimeout: 300_000,
          hookTimeout: 120_000,
          sequence: { groupOrder: 4 },
        },
      },
    ],
  },
});
