/**
 * How the tests run: `npm test`, or `npx vitest run <part of a path>` for some of them.
 *
 * Do not use vitest's `retry` option: it would retry safety assertions too. scripts/test/retry.ts has the retry policy.
 */
import { existsSync, globSync } from "node:fs";
import { defineConfig } from "vitest/config";
import { BaseSequencer, type TestSpecification } from "vitest/node";
import { COMPUTING, LONGEST } from "./test/short-run.ts";

/** The last one waits for certificates to end. */
const PROCESS_TESTS = ["test/{process,chaos,clients}/**/*.test.ts", "test/unit/transport/rotation.test.ts"];
const CLUSTER_TESTS = "test/cluster/**/*.test.ts";
/** Those that break nodes or close them. */
const BREAK_NODES = ["faults", "singleton", "strict"].map((name) => `test/cluster/${name}.test.ts`);

/** A contract is a test of its own, or a suite that the `.test.ts` of the same name calls with its implementations. */
const contracts = globSync("test/contract/**/*.contract.ts", { cwd: import.meta.dirname }).filter(
  (path) => !existsSync(`${import.meta.dirname}/${path.replace(/\.contract\.ts$/u, ".test.ts")}`),
);

/** Vitest begins with the largest files, as long as it has measured none. */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isShort = ({ moduleId }: TestSpecification): number =>
      Number(!LONGEST.some((path) => moduleId.endsWith(path)));
    return (await super.sort(files)).toSorted((a, b) => isShort(a) - isShort(b));
  }
}

const SETTINGS = {
  pool: "forks",
  // Many tests wait; by default one core stays idle.
  maxWorkers: "100%",
  // Only a test that hangs meets it, however busy the machine is.
  testTimeout: 60_000,
  hookTimeout: 60_000,
  sequence: { groupOrder: 0 },
} as const;

const CLUSTER = { pool: "forks", testTimeout: 400_000, hookTimeout: 300_000, sequence: { groupOrder: 2 } } as const;

export default defineConfig({
  test: {
    sequence: { sequencer: LongestFirst },
    projects: [
      {
        test: {
          name: "fast",
          include: ["test/**/*.test.ts", ...contracts],
          exclude: [...PROCESS_TESTS, CLUSTER_TESTS, ...COMPUTING],
          ...SETTINGS,
        },
      },
      { test: { name: "computing", include: [...COMPUTING], ...SETTINGS } },
      {
        test: {
          name: "process",
          include: PROCESS_TESTS,
          pool: "forks",
          // They wait most of the time, and measure it: three keep each other waiting for moments only.
          maxWorkers: 3,
          testTimeout: 90_000,
          hookTimeout: 60_000,
          sequence: { groupOrder: 1 },
        },
      },
      // They mostly wait, so that two cores run several.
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
    ],
  },
});
