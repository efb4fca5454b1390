/** All named-lock clients of a seed: the steady clients of each pod, and the load of its workload. */
import { drawStallMs, stall, startHandovers } from "../faults/disturbances.ts";
import type { Environment } from "../engine/environment.ts";
import { LockLoad } from "./lock-load.ts";
import { LockUser } from "./lock-user.ts";
import type { Machine } from "../engine/machine.ts";
import { ShareUser } from "./share-user.ts";

/** The part of the fault phase that has the load, in multiples of `paceMs`. The load would dominate a seed's cost. */
const LOADED_PACES = 20;

export class LockClients {
  readonly shareUsers: readonly ShareUser[];
  readonly load: LockLoad;
  readonly #steadyUsers: readonly LockUser[];
  readonly #env: Environment;

  constructor(env: Environment) {
    const { machines, swarm } = env;
    const inEachPod = <T>(count: number, create: (machine: Machine, id: string) => T): readonly T[] =>
      machines.flatMap((machine) =>
        Array.from({ length: count }, (_, nth) => create(machine, `${machine.position}-${nth}`)),
      );
    this.#steadyUsers = inEachPod(swarm.lockClients, (machine, id) => new LockUser(machine, env, `lock-client-${id}`));
    this.shareUsers = inEachPod(swarm.shareClients, (machine, id) => new ShareUser(machine, env, `share-client-${id}`));
    this.load = new LockLoad(env);
    this.#env = env;
  }

  get lockUsers(): readonly LockUser[] {
    return [...this.#steadyUsers, ...this.load.users];
  }

  /** Starts the steady clients, and schedules the load and the disturbances of the fault phase. */
  start(): void {
    const env = this.#env;
    const { scheduler, prng, swarm, machines } = env;
    for (const client of [...this.#steadyUsers, ...this.shareUsers]) client.start();
    if (swarm.namedLocks === 0) return;
    const durationMs = Math.min(LOADED_PACES * swarm.paceMs, swarm.faultPhaseMs);
    const fromMs = prng.between(0, swarm.faultPhaseMs - durationMs);
    const untilMs = Math.min(fromMs + durationMs, swarm.faultPhaseMs);
    scheduler.at(fromMs, () => this.load.start());
    scheduler.at(untilMs, () => this.load.stop());
    if (!swarm.workload.disturbsFaultPhase) return;
    scheduler.at(fromMs, () => scheduler.at(untilMs, startHandovers(env)));
    scheduler.at(prng.between(fromMs, untilMs), () => {
      scheduler.at(Math.min(scheduler.nowMs + drawStallMs(env), swarm.faultPhaseMs), stall(env, prng.pick(machines)));
    });
  }

  /** Ends the current session of each steady client gracefully. */
  finishSessions(): void {
    for (const client of [...this.#steadyUsers, ...this.shareUsers])
      this.#env.scheduler.after(0, () => client.finish());
  }

  /** Ends all sessions gracefully, and starts no others. */
  stop(): void {
    const { scheduler } = this.#env;
    scheduler.after(0, () => this.load.stop());
    for (const client of [...this.#steadyUsers, ...this.shareUsers]) scheduler.after(0, () => client.stop());
  }
}
