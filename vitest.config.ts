/**
 * One vitest project for each part in test/parts.ts. `npm test -- ARGUMENTS` builds, and passes its arguments to
 * vitest. Parts with different values of `groupOrder` take turns. No test is retried, because a retry would also hide a
 * rare violation of safety.
 */
import { defineConfig, type TestProjectInlineConfiguration } from "vitest/config";
import { filesOf, type Part, PARTS } from "./test/parts.ts";
import { HANG_TIMEOUT_MS, WAIT_TIMEOUT_MS } from "./test/support/timeout.ts";

type Settings = NonNullable<TestProjectInlineConfiguration["test"]>;

/** A test outlasts the limit of one of its steps, so that the step reports what it was waiting for. */
const UNTIMED: Settings = {
  // By default vitest leaves one core idle, although many tests mostly wait.
  maxWorkers: "100%",
  testTimeout: 2 * HANG_TIMEOUT_MS,
  hookTimeout: 2 * HANG_TIMEOUT_MS,
  expect: { poll: { timeout: HANG_TIMEOUT_MS } },
};

const TIMED: Settings = {
  maxWorkers: "100%",
  testTimeout: HANG_TIMEOUT_MS,
  hookTimeout: HANG_TIMEOUT_MS,
  expect: { poll: { timeout: WAIT_TIMEOUT_MS } },
};

/** Files share a process, so that the sources are loaded and optimized only once. This halves the CPU time. */
const SHARED_PROCESS: Settings = {
  isolate: false,
  setupFiles: ["test/support/property-seed.ts", "test/support/restore-mocks.ts"],
  // Vite's module runner turns every use of an import into a property lookup, which slows the simulator down.
  experimental: { viteModuleRunner: false },
};

const SIMULATED: Settings = {
  ...UNTIMED,
  ...SHARED_PROCESS,
  // The simulator allocates many short-lived objects.
  execArgv: ["--min-semi-space-size=64", "--max-semi-space-size=64", "--single-threaded-gc"],
};

const REAL_PROCESSES: Settings = {
  ...TIMED,
  // These tests mostly wait, but they also measure time. Four workers delay each other only briefly.
  maxWorkers: 4,
  // The client scenarios spend nearly all of their time waiting for deadlines.
  maxConcurrency: 12,
  // See test/support/cached-start.mjs.
  env: { SIDECAR_CODE_CACHE: `${import.meta.dirname}/.cache/sidecar` },
  sequence: { groupOrder: 3 },
};

const SETTINGS: Readonly<Record<Part, Settings>> = {
  fast: { ...UNTIMED, ...SHARED_PROCESS },
  "charts-and-tooling": { ...UNTIMED, ...SHARED_PROCESS },
  simulation: SIMULATED,
  fence: { ...UNTIMED, sequence: { groupOrder: 1 } },
  installation: UNTIMED,
  sockets: { ...TIMED, ...SHARED_PROCESS, sequence: { groupOrder: 2 } },
  process: REAL_PROCESSES,
  clients: REAL_PROCESSES,
  // Starting pods keeps two cores busy. A third file would add little throughput, and would starve the others.
  cluster: { ...TIMED, maxWorkers: 2, sequence: { groupOrder: 4 } },
  nodes: { ...TIMED, maxWorkers: 1, sequence: { groupOrder: 5 } },
  "api-server-and-builds": { ...TIMED, setupFiles: ["test/support/property-seed.ts"], sequence: { groupOrder: 6 } },
  capacity: { ...TIMED, maxWorkers: 1, maxConcurrency: 12, sequence: { groupOrder: 7 } },
  "searches-packaging-databases": { ...SIMULATED, isolate: true, sequence: { groupOrder: 8 } },
  // The files share the cluster's controllers and firewall, and their tests wait for the alerts' real durations.
  ecosystem: { ...TIMED, maxWorkers: 1, testTimeout: 2 * HANG_TIMEOUT_MS, sequence: { groupOrder: 9 } },
};

// Without this cache, every process that a test starts strips the types from its sources again.
process.env["NODE_COMPILE_CACHE"] ??= `${import.meta.dirname}/.cache/node`;
// Maven runs for only a few seconds, in which the JVM's optimizing compiler costs more than it gains.
process.env["MAVEN_OPTS"] = `${process.env["MAVEN_OPTS"] ?? ""} -XX:TieredStopAtLevel=1 -XX:+UseSerialGC`;

export default defineConfig({
  test: {
    reporters: ["default", "./scripts/test/reporter.ts"],
    projects: PARTS.map((name) => ({ test: { name, include: filesOf(name), pool: "forks", ...SETTINGS[name] } })),
  },
});
