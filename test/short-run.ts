/** Selects the slow tests that `npm test` runs. `npm test -- --all` runs all of them. */

/** Process tests of the main guarantees, given as a file in test/process and a substring of the test's title. */
export const SHORT_RUN: readonly (readonly [file: string, title: string])[] = [
  // Failover with mutual exclusion, when the old leader has crashed or resumes too late.
  ["group", "replace a killed leader"],
  ["group", "replace a paused leader"],
  // Handover after SIGTERM, once the application has confirmed that it stopped.
  ["drain", "keeps the lease until the application confirms"],
  // Pods that restart, are replaced one by one, or are all lost simultaneously.
  ["restart", "restarts as the same group"],
  ["membership", "of 3 pods preserves the group"],
  ["membership", "all pods makes the new pods bootstrap"],
  // The example worker, through a drain, a crash and a step that outlasts its deadline.
  ["examples", "in python"],
];

/** The integration tests of `npm test`: leadership, named locks and jobs in a simulated group. */
export const QUICK_INTEGRATION: readonly string[] = ["application", "handover", "holder", "job-order", "shares"].map(
  (name) => `test/integration/${name}.test.ts`,
);

/** These tests use real sockets with timeouts of a second or less, which a busy machine cannot meet. */
export const SOCKETS: readonly string[] = [
  "test/unit/adapters/{discovery,kubernetes,ops,transport}/**/*.test.ts",
  "test/contract/{api-guard,api-session,discovery}.contract.ts",
];

/** These keep every core busy with compilers, which would delay the tests that measure time. */
const COMPILING = ["go", "fence/go", "openapi-generator", "python-checks"].map(
  (name) => `test/clients/${name}.test.ts`,
);

/** Like EXTENDED, but these measure no time and start no server with its own deadlines, so they may run slowly. */
export const BUILDING: readonly string[] = [
  "test/clients/{go-static,typescript-git}.test.ts",
  "test/process/package.test.ts",
  "test/chart/!(api-server*|inject-values).test.ts",
  "test/fuzz/{engine,group/state-machine}.test.ts",
  "test/mutants/mutants.test.ts",
  "test/{support,unit/playground}/**/*.test.ts",
  "test/tidy/{build,parts,purity}.test.ts",
];

/** The suites that need other tools, and the slow tests of the project's own tooling. */
export const EXTENDED: readonly string[] = [
  ...COMPILING,
  "test/release/*.test.ts",
  "test/chart/{api-server*,inject-values}.test.ts",
  "test/fuzz/fuzz.test.ts",
  "test/mutants/killers.test.ts",
  "test/tidy/{bootstrap,closing-line,retry,spawn}.test.ts",
  // This test replaces a module, so it needs its own process.
  "test/unit/adapters/group-lease-store/file-group-lease-pauses.test.ts",
];

/** CPU-bound tests in simulated time. A slow or busy machine does not change their results. */
export const COMPUTING: readonly string[] = ["test/{integration,model,simulation}/**/*.test.ts"];

/** The slowest files. They start first, so that none of them runs alone at the end. */
export const LONGEST: readonly string[] = [
  "test/simulation/sample.test.ts",
  "test/model/model.test.ts",
  "test/simulation/rollouts/random.test.ts",
  "test/integration/pollers.test.ts",
  "test/release/rehearsal.test.ts",
  ...COMPILING,
  "test/integration/rolling-update.test.ts",
  "test/clients/real-sidecars.test.ts",
  "test/clients/scenarios.test.ts",
  "test/clients/released.test.ts",
  "test/clients/released/suites.test.ts",
  "test/clients/pauses/pauses.test.ts",
  "test/cluster/rollouts.test.ts",
  "test/cluster/node-red.test.ts",
  "test/cluster/adoption.test.ts",
  "test/cluster/upgrade.test.ts",
  "test/chaos/sample.test.ts",
  "test/bank/bank.test.ts",
  "test/process/released.test.ts",
  "test/process/schedulers.test.ts",
  "test/process/routes/routes.test.ts",
];
