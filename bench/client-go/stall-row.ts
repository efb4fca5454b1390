/** The row for the longest stall of the leader's pod after which the same program is still running. */
import { setTimeout as delay } from "node:timers/promises";
import { freeze, nowMs, processesOf } from "./cluster.ts";
import { type Election, type System, SYSTEMS } from "./election.ts";
import { install } from "./installation.ts";
import type { Lines } from "./measure.ts";

const LEASE_MS: Readonly<Record<System, number>> = {
  worker: 5_000,
  tenure: 2_000,
  spot: 2_000,
  default: 15_000,
  tuned: 2_000,
};
/** The search covers these multiples of the lease, and ends with a resolution of a tenth. */
const SHORTEST = 0.4;
const LONGEST = 1.2;
const STEPS = 3;
/** Long enough for a program to be stopped, or for a successor to begin. */
const OBSERVATION_MS = 5_000;

async function outlasts(election: Election, stallMs: number): Promise<boolean> {
  const leader = await election.leaderPod();
  // The result depends on the time since the last renewal.
  await delay(Math.random() * 2_000);

  const startMs = nowMs();
  await freeze(processesOf(leader), stallMs);
  await delay(OBSERVATION_MS);
  return election.leader() !== null && new Set(election.beatsSince(startMs).map(({ termMs }) => termMs)).size === 1;
}

/** A bisection. Each step has new pods, because a stall stretches tenure's lease, and the next one would be easier. */
export async function longestStall(): Promise<Lines> {
  const survived = new Map<System, number>();
  for (let step = 1; step <= STEPS; step += 1) {
    const trials = (await install()).map(async (election) => {
      const share = (survived.get(election.system) ?? SHORTEST) + (LONGEST - SHORTEST) / 2 ** step;
      if (await outlasts(election, share * LEASE_MS[election.system])) survived.set(election.system, share);
    });
    await Promise.all(trials);
  }

  const cells = SYSTEMS.map((system) => {
    const value = (survived.get(system) ?? SHORTEST) * LEASE_MS[system];
    return { value, text: survived.has(system) ? `${(value / 1_000).toFixed(1)} s` : "under half a lease" };
  });
  return { "": cells };
}
