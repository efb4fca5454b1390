/** CPU starvation in a simulated group. */
import { Prng } from "../../simulation/engine/prng.ts";
import type { NodeWorld } from "../../simulation/engine/node-world.ts";

export interface Starvation {
  readonly durationMs: number;
  readonly longestStallMs: number;
  /** The time in which the longest possible stall grows to `longestStallMs`. */
  readonly onsetMs: number;
  readonly seed: number;
}

/** Every pod alternates between a stall and 20 to 200 ms of progress. Resolves to the time without a holder. */
export async function starve(world: NodeWorld, starvation: Starvation): Promise<number> {
  const { durationMs, longestStallMs, onsetMs, seed } = starvation;
  const prng = new Prng(seed);
  const startMs = world.clock.nowMs;
  const stall = (pod: number): void => {
    const elapsedMs = world.clock.nowMs - startMs;
    if (elapsedMs >= durationMs) return;
    world.pause(pod);
    world.after(prng.between(0.05, 1) * longestStallMs * Math.min(1, (elapsedMs + 1) / (onsetMs + 1)), () => {
      world.resume(pod);
      world.after(prng.between(20, 200), () => stall(pod));
    });
  };
  for (const pod of world.ordinals()) stall(pod);
  let withoutHolderMs = 0;
  while (world.clock.nowMs < startMs + durationMs + longestStallMs) {
    await world.run(10);
    if (world.holders().length === 0) withoutHolderMs += 10;
  }
  return withoutHolderMs;
}
