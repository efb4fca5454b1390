/** Helpers for tests of recovery tickets, with the sidecar's default settings. */
import { NodeWorld, type PodOptions } from "../../simulation/engine/node-world.ts";
import type { RequestTiming } from "../../simulation/engine/ports/memory-group-lease.ts";

export const TIMING = { leaseDurationMs: 2_000, clockDrift: 0.1, heartbeatIntervalMs: 400, maxLeaseStretch: 4 };

export const published = ({ groupLease }: NodeWorld): readonly string[] => groupLease.object?.record?.tickets ?? [];

export function setApi(world: NodeWorld, timing: RequestTiming, pods = world.ordinals()): void {
  for (const pod of pods) world.setApiTiming(pod, timing);
}

/** A group whose tickets have been published. */
export async function settled(size: number, options: PodOptions = {}, World = NodeWorld): Promise<NodeWorld> {
  const world = await World.formed(size, { timing: TIMING, ...options });
  await world.run(15_000);
  return world;
}

export async function loseAllBut(world: NodeWorld, survivor: number): Promise<void> {
  for (const pod of world.ordinals()) if (pod !== survivor) await world.kill(pod, "lost");
}

/** Runs for the duration, and returns for how long of it no pod held the default lock. */
export async function leaderlessMs(world: NodeWorld, durationMs: number): Promise<number> {
  let totalMs = 0;
  for (let passedMs = 0; passedMs < durationMs; passedMs += 50) {
    await world.run(50);
    if (world.holders().length === 0) totalMs += 50;
  }
  return totalMs;
}
