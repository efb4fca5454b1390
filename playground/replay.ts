/** Runs a simulation to its end, and packs the recording for embedding in a page. */
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { outsideMicrotasks } from "../test/simulation/engine/microtasks.ts";
import { play } from "../test/simulation/engine/play.ts";
import type { Swarm } from "../test/simulation/configuration/swarm.ts";
import { Violation } from "../test/simulation/invariants/violation.ts";
import { World } from "../test/simulation/engine/world.ts";
import { emptyRecording } from "./recorded.ts";
import { Recording } from "./recording.ts";
import type { FinishedRun } from "./run.ts";

/**
 * The page receives the recording instead of the seed, because the simulator's random distributions use logarithms,
 * whose results differ slightly between browsers.
 */
export function replay(seed: number, swarm: Swarm): Promise<FinishedRun> {
  return outsideMicrotasks(() => {
    const recording = new Recording(emptyRecording(swarm.nodes.length));
    const world = new World(seed, () => swarm, recording);
    recording.watch(world);
    let violation: string | null = null;
    try {
      play(world);
    } catch (error) {
      if (!(error instanceof Violation)) throw error;
      violation = error.message;
    }
    const { nowMs } = world.scheduler;
    return { seed, violation, nowMs, leaseMs: swarm.unitMs, recorded: recording.recorded };
  });
}

export async function pack(run: FinishedRun): Promise<string> {
  const round = (_key: string, value: unknown): unknown =>
    typeof value === "number" ? Math.round(value * 100) / 100 : value;
  return (await promisify(gzip)(JSON.stringify(run, round))).toString("base64");
}
