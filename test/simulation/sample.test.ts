/**
 * Runs a few seeds of each profile, and then further ones for as long as a fault or a feature has not occurred. For
 * a longer campaign, use `npm run verify -- simulate --minutes 5`.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { IS_FULL_SIZE } from "../support/full-size.ts";
import { addOutcome, newTotals, type Totals } from "./engine/campaign.ts";
import { LIMIT_COUNTERS } from "./configuration/limits.ts";
import { outsideMicrotasks } from "./engine/microtasks.ts";
import { type Alter, profileOfSize, PROFILES, type ProfileName } from "./configuration/profiles.ts";
import { type Outcome, simulate } from "./engine/simulate.ts";
import { FAULT_COUNTERS, COVERAGE_COUNTERS } from "./configuration/swarm.ts";

/** Every profile runs this seed, except "years", which takes minutes when pods are unreachable for days. */
const COMMON_SEED = 7;
const { years: _, ...SHORT_PROFILES } = PROFILES;

/**
 * For each profile and group size, the full number of seeds, and those that always run. The latter are short, and reach
 * every counter between them. If a change alters their runs, the test only takes longer.
 */
const SAMPLE: readonly (readonly [name: ProfileName, nodes: number | null, seeds: number, required: number[]])[] = [
  ["swarm", null, 150, [4, 5, 7, 10, 14, 15, 17, 19, 22, 24, 29, 30, 31, 34, 38, 39, 43, 65]],
  ["churn", null, 9, [1, 2, 3, 6, 7]],
  ["churn", 5, 3, [3]],
  ["formation", null, 15, [2, 4]],
  ["members", null, 15, [2, 4]],
  ["members", 7, 6, [2]],
  ["scale", null, 10, [2, 4]],
  ["healing", null, 12, [2, 4]],
  ["recovery", null, 6, [2]],
  ["disk", null, 10, [2, 4]],
  ["network", null, 10, [2, 4]],
  ["clocks", null, 10, [2, 4]],
  ["processes", null, 10, [2, 4]],
  ["quiet", null, 3, []],
];

const SIZES = [1, 2, 3, 4, 5];
const MIN_LOCK_MOVES = 100;
const MIN_TENURES = 20;
const MIN_CHURN_ELECTIONS = 1_000;

const RUNS = SAMPLE.flatMap(([name, nodes, seeds, required]) =>
  Array.from({ length: seeds }, (_value, index) => ({
    name,
    nodes,
    seed: index + 1,
    isRequired: IS_FULL_SIZE || required.includes(index + 1),
  })),
);

describe("the simulation sample", () => {
  const failures: string[] = [];
  const totalsByProfile = new Map<ProfileName, Totals>();
  const lockMovesBySize = new Map<number, number>();
  const votersSeen = new Map<number, number>();
  const commonFingerprints = new Map<string, string>();

  async function run(name: string, seed: number, alter: Alter): Promise<Outcome> {
    const outcome = await outsideMicrotasks(() => simulate(seed, alter));
    const { violation, transcript } = outcome;
    if (violation !== null) failures.push(`${name} ${seed}: ${violation.message}\n${transcript}`);
    return outcome;
  }

  const timesOf = (fault: (typeof FAULT_COUNTERS)[number]): number =>
    [...totalsByProfile.values()].reduce((times, { counters }) => times + counters[fault], 0);

  /** Whether a test below would fail for lack of something that this profile can contribute. */
  function needsMore(name: ProfileName, { counters, elections }: Totals): boolean {
    const lacksFeature = [...COVERAGE_COUNTERS, ...LIMIT_COUNTERS].some((feature) => counters[feature] === 0);
    const lacksLockMoves = SIZES.some((size) => (lockMovesBySize.get(size) ?? 0) <= MIN_LOCK_MOVES);
    return (
      (name === "swarm" && (lacksFeature || lacksLockMoves)) ||
      (name === "churn" && elections <= MIN_CHURN_ELECTIONS) ||
      FAULT_COUNTERS.some((fault) => timesOf(fault) === 0) ||
      SIZES.some((voters) => (votersSeen.get(voters) ?? 0) <= MIN_TENURES)
    );
  }

  for (const { name, nodes, seed, isRequired } of RUNS.toSorted(
    (a, b) => Number(b.isRequired) - Number(a.isRequired),
  )) {
    const totals = totalsByProfile.get(name) ?? newTotals();
    totalsByProfile.set(name, totals);
    const alter = profileOfSize(name, nodes);
    // Each seed has its own hook, and therefore its own timeout.
    beforeAll(async () => {
      if (!isRequired && !needsMore(name, totals)) return;
      const outcome = await run(name, seed, alter);
      addOutcome(totals, outcome);
      const { fingerprint, swarm, tenures } = outcome;
      votersSeen.set(swarm.voters, (votersSeen.get(swarm.voters) ?? 0) + tenures);
      const { replicas } = swarm;
      if (name === "swarm") lockMovesBySize.set(replicas, (lockMovesBySize.get(replicas) ?? 0) + outcome.lockMoves);
      if (seed === COMMON_SEED && nodes === null) commonFingerprints.set(name, fingerprint);
    });
  }

  for (const [name, alter] of Object.entries(SHORT_PROFILES)) {
    beforeAll(async () => {
      if (!commonFingerprints.has(name))
        commonFingerprints.set(name, (await run(name, COMMON_SEED, alter)).fingerprint);
    });
  }

  it("violates no invariant", () => {
    expect(failures).toEqual([]);
  });

  it("runs the same seed differently with each profile", () => {
    expect(new Set(commonFingerprints.values()).size).toBe(Object.keys(SHORT_PROFILES).length);
  });

  it.each(FAULT_COUNTERS)("injects this fault: %s", (fault) => {
    expect(timesOf(fault)).toBeGreaterThan(0);
  });

  it.each(COVERAGE_COUNTERS)("exercises this feature with the default profile: %s", (feature) => {
    expect(totalsByProfile.get("swarm")?.counters[feature]).toBeGreaterThan(0);
  });

  it.each(LIMIT_COUNTERS)("reaches this limit with the default profile: %s", (event) => {
    expect(totalsByProfile.get("swarm")?.counters[event]).toBeGreaterThan(0);
  });

  it("grants named locks in groups of each size with the default profile", () => {
    for (const size of SIZES) expect(lockMovesBySize.get(size) ?? 0, `${size} pods`).toBeGreaterThan(MIN_LOCK_MOVES);
  });

  it("changes the holder often in groups of each size", () => {
    for (const voters of SIZES) expect(votersSeen.get(voters) ?? 0).toBeGreaterThan(MIN_TENURES);
    expect(totalsByProfile.get("churn")?.elections).toBeGreaterThan(MIN_CHURN_ELECTIONS);
  });
});
