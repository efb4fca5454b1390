/**
 * Leaders report the state of a program, as tenure-run does. No pod may attribute a run to the wrong pod, and once the
 * faults have ended, every pod must learn the state.
 */
import { EXIT_CAUSES, PROGRAM_STATES } from "../../../src/features/programs/api.ts";
import type { Environment } from "../engine/environment.ts";
import { longestLeaseMs, waitUntil } from "../invariants/liveness.ts";
import { check } from "../invariants/violation.ts";
import type { World } from "../engine/world.ts";
import { featuresOf } from "../engine/features.ts";

/** Allowance for connections that are retried after the fault phase. */
const SETTLE_MS = 20_000;

/** The state is for operators, so it is reported in the seeds that have one. */
const isEnabled = ({ swarm }: Environment): boolean => swarm.operatorEveryMs > 0;

export function scheduleProgramReports(env: Environment, owners = new Map<number, string>()): void {
  const { scheduler, prng, swarm, machines } = env;
  if (!isEnabled(env)) return;
  scheduler.after(prng.exponential(swarm.paceMs), () => {
    if (!env.isFaultPhase) return;
    scheduleProgramReports(env, owners);
    for (const { sidecar, paused, name } of machines) {
      if (sidecar === null || paused) continue;
      const run = featuresOf(sidecar.node).programs.runs.latest;
      check(
        run === null || owners.get(run.token) === run.pod,
        "announcement",
        () => `${name} knows ${JSON.stringify(run)}`,
      );
      const { token } = sidecar.application.status();
      if (token === null) continue;
      const state = prng.pick(PROGRAM_STATES);
      const exit = state === "exited" ? { status: prng.below(2), cause: prng.pick(EXIT_CAUSES) } : null;
      owners.set(token, name);
      featuresOf(sidecar.node).programs.reportProgram({ token, state, exit });
    }
  });
}

/** Call this when all pods are in one group and no fault is active. */
export function checkProgramReports(world: World): void {
  const { env, machines, scheduler, swarm } = world;
  if (!isEnabled(env)) return;
  const sidecars = () => machines.flatMap(({ sidecar }) => sidecar ?? []);
  const isKnown = (): boolean => {
    for (const machine of machines) machine.poll();
    const leader = sidecars().find(({ application }) => application.status().isLeader);
    const token = leader?.application.status().token ?? null;
    // A group of locks-only pods has no leader, and therefore no program.
    if (leader === undefined || token === null) return true;
    featuresOf(leader.node).programs.reportProgram({ token, state: "ready", exit: null });
    const state = featuresOf(leader.node).programs.runs.runOf(token)?.state;
    return sidecars().every(({ node }) => featuresOf(node).programs.runs.runOf(token)?.state === state);
  };
  const untilMs = scheduler.nowMs + 10 * longestLeaseMs(world) + SETTLE_MS;
  const missing = "the state of the leader's program in every pod";
  waitUntil(world, isKnown, { untilMs, stepMs: swarm.unitMs / 4, rule: "liveness", missing });
}
