/** Runs the sidecars of a rollout, either in the main simulator or beside the last release. */
import { present } from "../../../src/base/assert.ts";
import type { SidecarOptions } from "../engine/features.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { MachineClock } from "../engine/clocks.ts";
import { outsideMicrotasks } from "../engine/microtasks.ts";
import { type PodOptions, FeatureWorld } from "../engine/node-world.ts";
import type { Scheduler } from "../engine/scheduler.ts";
import { CURRENT, type Release } from "../upgrade/releases.ts";
import { createWorld } from "../upgrade/simulate.ts";
import type { BlackBoxWorld } from "../black-box/world.ts";
import type { ProgramReports } from "../../../src/features/programs/api.ts";

/** The sidecar container of one pod. */
export interface Host {
  readonly clock: MachineClock;
  /** Null while the sidecar is not running. */
  api(): NodeApplication | null;
  programs(): ProgramReports | null;
  isPaused(): boolean;
  start(): void;
  crash(): void;
  /** Sends SIGTERM. */
  leave(onExit: () => void): void;
  /** Deletes the pod with its disk. */
  remove(): void;
}

export interface Hosts {
  readonly slots: number;
  readonly scheduler: Scheduler;
  readonly events: readonly { readonly name: string; readonly event: NodeEvent }[];
  /** @param release defaults to the current source */
  create(slot: number, name: string, options: PodOptions, release?: Release): Host;
}

export async function advance({ scheduler }: Hosts, durationMs: number): Promise<void> {
  await outsideMicrotasks(() => scheduler.runUntil(scheduler.nowMs + durationMs));
}

/** The current source, with all checks and faults of the main simulator. */
export class CurrentHosts extends FeatureWorld implements Hosts {
  get slots(): number {
    return this.env.machines.length;
  }

  get scheduler(): Scheduler {
    return this.env.scheduler;
  }

  create(slot: number, name: string, options: PodOptions): Host {
    const machine = this.machine(slot);
    this.prepare(slot, options);
    machine.name = name;
    if (this.env.swarm.diskMs > 0) [machine.syncMs, machine.apiTiming] = [null, null];
    return {
      clock: machine.clock,
      api: () => machine.sidecar?.application ?? null,
      programs: () => machine.sidecar?.features?.programs ?? null,
      isPaused: () => machine.paused,
      start: () => machine.start(),
      crash: () => machine.crash(),
      leave: (onExit) => {
        const { sidecar } = machine;
        if (sidecar === null) return onExit();
        const leave = (): Promise<void> => this.leave(slot, 1_000).then(() => this.after(0, onExit));
        machine.whenAwake(sidecar, () => void leave().catch((error: unknown) => sidecar.fatal(error)));
      },
      remove: () => {
        machine.deletePod();
        machine.present = false;
      },
    };
  }
}

/** Any mix of versions, whose messages pass through each version's own encoder and schemas. */
export class MixedHosts implements Hosts {
  readonly slots = 8;
  readonly events: { readonly name: string; readonly event: NodeEvent }[] = [];
  readonly world: BlackBoxWorld;

  constructor(seed: number) {
    this.world = createWorld(seed, CURRENT, { replicas: this.slots - 1, groupLeaseMs: 60_000 });
    this.world.directory.faulty = false;
  }

  get scheduler(): Scheduler {
    return this.world.scheduler;
  }

  create(slot: number, name: string, options: PodOptions, release: Release = CURRENT): Host {
    const pod = present(this.world.machines[slot], "the pod must have a slot");
    const observer = { observe: (event: NodeEvent) => void this.events.push({ name, event }) };
    pod.image = release;
    pod.options = { ...options, observer } satisfies Partial<SidecarOptions>;
    pod.name = name;
    pod.hasApplication = false;
    this.world.directory.size = this.slots;
    return {
      clock: pod.clock,
      api: () => (pod.sidecar?.services.application ?? null) as NodeApplication | null,
      programs: () => pod.sidecar?.services.programs ?? null,
      isPaused: () => pod.paused,
      start: () => pod.start(),
      crash: () => pod.kill("kept"),
      leave: (onExit) => pod.terminate(onExit),
      remove: () => pod.kill("deleted"),
    };
  }
}
