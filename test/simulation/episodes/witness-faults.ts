/** A group with witnesses under overlapping random faults, with all invariants checked. */
import { FeatureWorld } from "../engine/node-world.ts";
import { DEFAULT_TIMING } from "../configuration/scenario.ts";
import type { Counters, Swarm } from "../configuration/swarm.ts";

const INSTALLATION_MS = 10_000;
const FAULTS_MS = 90_000;
const OPTIONS = { timing: DEFAULT_TIMING, applicationTimeoutMs: 20_000 };
const SWARM: Partial<Swarm> = {
  // Each pod has an application that acts on its deadlines, which the safety checks compare.
  processes: 1,
  readEveryMs: DEFAULT_TIMING.heartbeatIntervalMs,
  // Faults last about as long as the witnesses take to release a group.
  every: { crash: 20_000, terminate: 30_000, pause: 15_000, partition: 15_000, clog: 30_000, isolate: 40_000 },
  repairMs: 7_000,
  atHolder: 0.7,
  apiFault: 0.05,
  crashInStep: 0.001,
};

/** Throws a `Violation`. Must be called outside of microtasks. */
export function injectWitnessFaults(seed: number, pods: number, witnesses: number, counters: Counters): void {
  const world = new FeatureWorld(pods + witnesses, seed, () => SWARM);
  const { scheduler, machines, prng } = world.env;
  // The Service does not list the witnesses.
  world.directory.isTerminating = (position) => position < pods && world.machine(position).running;
  for (const machine of machines) {
    const witness = machine.position >= pods;
    machine.role = witness ? "web" : "worker";
    world.prepare(machine.position, { ...OPTIONS, witness });
    machine.apiTiming = null;
    scheduler.after(0, () => machine.start());
  }
  world.syncMs = () => prng.exponential(20);
  scheduler.runUntil(scheduler.nowMs + INSTALLATION_MS);
  world.injectFaults(FAULTS_MS);
  scheduler.runUntil(scheduler.nowMs + FAULTS_MS);
  counters.groupDeserted += world.events.filter(({ event }) => event.kind === "groupDeserted").length;
}
