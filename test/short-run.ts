/** What `npm test` runs of the tests that take long. `npm test -- --all` runs all. */

/**
 * Of the tests that start real processes, one for each promise: a file of test/process, and words from the title of the
 * test.
 */
export const SHORT_RUN: readonly (readonly [file: string, title: string])[] = [
  // Failover, and two holders never at once: the old one is dead, or wakes up too late.
  ["group", "replace a killed holder"],
  ["group", "replace a paused holder"],
  // Handover: at a SIGTERM, when the application has said that it stopped.
  ["drain", "keeps the lease until the application confirms"],
  // Pods that come back, are replaced one by one, or are all lost at once.
  ["restart", "comes back as the same group"],
  ["membership", "of 3 pods keeps a holder"],
  ["membership", "of everybody: the pods of today"],
  // Pods of the first released version, which this one cannot talk to, are replaced.
  ["released", "which has been here before"],
  // Strangers do not keep a peer out.
  ["bad-peers", "are a thousand and idle"],
  // The worker of the README, through a drain, a crash and a step that takes too long.
  ["examples", "in python"],
];

/** Tests that compute for minutes, and wait for nothing. */
export const COMPUTING: readonly string[] = ["test/model/model.test.ts", "test/simulation/sample.test.ts"];

/** The slowest files. They start first, so that none of them runs alone at the end. */
export const LONGEST: readonly string[] = [
  ...COMPUTING,
  "test/clients/packages.test.ts",
  "test/clients/real-sidecars.test.ts",
  "test/clients/scenarios.test.ts",
  "test/cluster/upgrade.test.ts",
  "test/chaos/sample.test.ts",
  "test/process/released.test.ts",
  "test/process/schedulers.test.ts",
];
