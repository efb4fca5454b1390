/** Faults that make a component slow instead of stopping it. */
import type { Environment } from "./environment.ts";
import type { Machine } from "./machine.ts";

/**
 * Slows down the disk of one machine or of all. The syncs last for several heartbeats, so that other faults meet a core
 * that is ahead of its disk. A few last long enough to count as stalled.
 */
export function slowDownDisks({ prng, machines, swarm, undoLater }: Environment, target: Machine): boolean {
  const slowed = prng.happens(0.5) ? [target] : machines;
  const meanMs = swarm.unitMs * prng.logUniform(0.1, 1);
  const syncMs = (): number => (prng.happens(0.02) ? 4 * swarm.unitMs : meanMs * prng.between(0.5, 1.5));
  for (const machine of slowed) machine.syncMs = syncMs;
  undoLater(() => {
    for (const machine of slowed) if (machine.syncMs === syncMs) machine.syncMs = null;
  }, 10);
  return true;
}
