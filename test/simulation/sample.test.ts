/** Runs a fixed sample of seeds. For a longer campaign, use `npm run verify -- simulate --minutes 5`. */
import { beforeAll, describe, expect, it } from "vitest";
import { addOutcome, newTotals, type Totals } from "./campaign.ts";
import { LIMIT_COUNTERS } from "./limits.ts";
import { outsideMicrotasks } from "./microtasks.ts";
import { type Alter, PROFILES, type ProfileName, withNodes } from "./profiles.ts";
import { type Outcome, simulate } from "./simulate.ts";
import { FAULT_COUNTERS, COVERAGE_COUNTERS } from "./swarm.ts";

/** Every profile runs this seed, except "years", which takes minutes when pods are unreachable for days. */
const COMMON_SEED = 7;
const { years: _, ...SHORT_PROFILES } = PROFILES;

/** The number of seeds for each profile and group size. */
const SAMPLE: readonly (readonly [name: ProfileName, seeds: number, nodes: number | null])[] = [
  ["swarm", 150, null],
  ["churn", 6, 3],
  ["churn", 3, 5],
  ["formation", 15, null],
  ["members", 15, null],
  ["members", 6, 7],
  ["scale", 10, null],
  ["healing", 12, null],
  ["recovery", 6, null],
  ["disk", 10, null],
  ["network", 10, null],
  ["clocks", 10, null],
  ["processes", 10, null],
  ["quiet", 3, null],
];

describe("the simulation sample", () => {
  const failures: string[] = [];
  const totalsByProfile = new Map<ProfileName, Totals>();
  const lockMovesBySize = new Map<number, number>();
  const votersSeen = new Map<number, number>();
  const commonFingerprints = new Set<string>();

  async function run(name: string, seed: number, alter: Alter): Promise<Outcome> {
    const outcome = await outsideMicrotasks(() => simulate(seed, alter));
    const { violation, transcript } = outcome;
    if (violation !== null) failures.push(`${name} ${seed}: ${violation.message}\n${transcript}`);
    return outcome;
  }

  for (const [name, seeds, nodes] of SAMPLE) {
    const totals = totalsByProfile.get(name) ?? newTotals();
    totalsByProfile.set(name, totals);
    const alter: Alter = (drawn) => PROFILES[name](nodes === null ? drawn : withNodes(drawn, nodes));
    // Each seed has its own hook, and therefore its own timeout.
    for (let seed = 1; seed <= seeds; seed += 1) {
      beforeAll(async () => {
        const outcome = await run(name, seed, alter);
        addOutcome(totals, outcome);
        const { fingerprint, swarm, tenures } = outcome;
        votersSeen.set(swarm.voters, (votersSeen.get(swarm.voters) ?? 0) + tenures);
        const { replicas } = swarm;
        if (name === "swarm") lockMovesBySize.set(replicas, (lockMovesBySize.get(replicas) ?? 0) + outcome.lockMoves);
        if (seed === COMMON_SEED && nodes === null) commonFingerprints.add(fingerprint);
      });
    }
  }

  for (const [name, alter] of Object.entries(SHORT_PROFILES)) {
    if (SAMPLE.some(([sampled, seeds, nodes]) => sampled === name && seeds >= COMMON_SEED && nodes === null)) continue;
    beforeAll(async () => {
      const { fingerprint } = await run(name, COMMON_SEED, alter);
      commonFingerprints.add(fingerprint);
    });
  }

  it("violates no invariant", () => {
    expect(failures).toEqual([]);
  });

  it("runs the same seed differently with each profile", () => {
    expect(commonFingerprints.size).toBe(Object.keys(SHORT_PROFILES).length);
  });

  it.each(FAULT_COUNTERS)("injects this fault: %s", (fault) => {
    expect([...totalsByProfile.values()].reduce((times, { counters }) => times + counters[fault], 0)).toBeGreaterThan(
      0,
    );
  });

  it.each(COVERAGE_COUNTERS)("exercises this feature with the default profile: %s", (feature) => {
    expect(totalsByProfile.get("swarm")?.counters[feature]).toBeGreaterThan(0);
  });

  it.each(LIMIT_COUNTERS)("reaches this limit with the default profile: %s", (event) => {
    expect(totalsByProfile.get("swarm")?.counters[event]).toBeGreaterThan(0);
  });

  it("grants named locks in groups of each size with the default profile", () => {
    for (const size of [1, 2, 3, 4, 5]) expect(lockMovesBySize.get(size) ?? 0, `${size} pods`).toBeGreaterThan(100);
  });

  it("changes the holder often in groups of each size", () => {
    for (const voters of [1, 2, 3, 4, 5]) expect(votersSeen.get(voters) ?? 0).toBeGreaterThan(20);
    expect(totalsByProfile.get("churn")?.elections).toBeGreaterThan(1_000);
  });
});
