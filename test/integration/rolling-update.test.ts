/**
 * Rolling updates between released versions and the current one, under faults and in simulated time. For a longer
 * campaign, use `npm run verify -- simulate --profile upgrade --minutes 5`.
 */
import { beforeAll, describe, expect, it } from "vitest";
import { capabilitiesOf } from "../../src/ports/capabilities.ts";
import { TenureNode } from "../../src/node/node.ts";
import { addOutcome, newTotals } from "../simulation/engine/campaign.ts";
import { outsideMicrotasks } from "../simulation/engine/microtasks.ts";
import { UPGRADE_COUNTERS } from "../simulation/configuration/swarm.ts";
import { UPGRADE_FAULTS } from "../simulation/upgrade/faults.ts";
import { CURRENT, type Release, releaseOfSeed, RELEASES } from "../simulation/upgrade/releases.ts";
import { createWorld, runUntil, simulateUpgrade } from "../simulation/upgrade/simulate.ts";
import { CrashDisk } from "../support/crash-files.ts";
import { IS_FULL_SIZE } from "../support/full-size.ts";
import { NO_OBSERVER } from "../support/memory-storage.ts";
import { EMPTY_STATE } from "../support/storage-model.ts";
import { IDENTITY, RELEASE } from "../support/storage-sequences.ts";

const SEEDS = 15 * RELEASES.length;
/** The later seeds of a release run only until every group size, fault and kind of rollout has occurred. */
const REQUIRED_SEEDS = IS_FULL_SIZE ? SEEDS : SEEDS / 3;
const SIZES = [2, 3, 5];

describe.each(RELEASES)("a group that rolls from $version", (release) => {
  const seeds = Array.from({ length: SEEDS }, (_, index) => index + 1).filter(
    (seed) => releaseOfSeed(seed) === release,
  );
  const totals = newTotals();
  const sizes = new Set<number>();
  const failures: string[] = [];
  // Only versions without tickets record a pair.
  const impossible = !capabilitiesOf(release.revision).has("tickets") ? [] : ["upgradeWithPair"];
  const missing = (): string[] =>
    [...UPGRADE_FAULTS, ...UPGRADE_COUNTERS].filter((name) => totals.counters[name] === 0);

  beforeAll(async () => {
    for (const [index, seed] of seeds.entries()) {
      if (seed > REQUIRED_SEEDS && sizes.size === SIZES.length && missing().length === impossible.length) break;
      const size = SIZES[index % SIZES.length] ?? null;
      const outcome = await outsideMicrotasks(() => simulateUpgrade(seed, size));
      addOutcome(totals, outcome);
      sizes.add(outcome.swarm.replicas);
      if (outcome.violation !== null) failures.push(`seed ${seed} with ${size} pods: ${outcome.violation.message}`);
    }
  });

  it("keeps locks exclusive and tokens rising, and recovers after the faults", () => {
    expect(failures).toEqual([]);
  });

  it("exercises every group size, fault and kind of rollout", () => {
    expect(sizes).toEqual(new Set(SIZES));
    expect(missing()).toEqual(impossible);
  });

  it("is deterministic", async () => {
    const run = async (): Promise<string> =>
      (await outsideMicrotasks(() => simulateUpgrade(seeds[0] ?? 1, 2))).fingerprint;
    expect(await run()).toBe(await run());
  });
});

// Version 0.9.0 reads the release too.
it.each(RELEASES.filter(({ revision }) => revision < 7))(
  "$version opens a directory with a stored release as that of a pod without a group",
  async (older) => {
    const disk = new CrashDisk();
    const open = ({ DiskStorage }: Release) => new DiskStorage(disk.open(), NO_OBSERVER, () => Promise.resolve());
    const storage = open(CURRENT);
    await storage.load();
    await storage.saveIdentity(IDENTITY, RELEASE);
    await storage.close();
    expect(await open(older).load()).toEqual({ ...EMPTY_STATE, identity: IDENTITY });
  },
);

// Few random seeds turn a wrongly kept ticket into two holders, so the rule is also tested directly.
it.each(RELEASES)(
  "a group that admits a pod of $version keeps tickets only if the pod supports them",
  async (release) => {
    const [before, after] = await outsideMicrotasks(() => {
      const world = createWorld(1, release, { replicas: 3, fastRecovery: true });
      const startPods = (): boolean => {
        for (const pod of world.pods) pod.start();
        expect(runUntil(world, 60_000, () => world.pods.every(({ isReady }) => isReady))).toBe(true);
        runUntil(world, 30_000, () => false);
        // The Lease can still list discarded tickets, so only those that a process owns count.
        const published = world.lease.annotations["tenure/tickets"]?.split(" ") ?? [];
        const nodes = world.pods.map(({ sidecar }) => sidecar?.services.node);
        return nodes.some(
          (node) => node instanceof TenureNode && published.includes(node.replica?.core.ticket.id ?? ""),
        );
      };
      for (const pod of world.pods) pod.image = CURRENT;
      const hadTickets = startPods();
      world.directory.size += 1;
      return [hadTickets, startPods()];
    });
    expect({ before, after }).toEqual({ before: true, after: capabilitiesOf(release.revision).has("tickets") });
  },
);
