/**
 * What operators and controllers do to the workload: delete pods, scale, roll out new settings, shut the group down and
 * reinstall it. They never repair a group.
 */
import { type Machine, MAX_SURVIVAL_MS } from "../engine/machine.ts";
import { settingsFrom } from "../configuration/scenario.ts";
import type { Environment } from "../engine/environment.ts";

export interface FaultScheduler {
  /** Undoes a fault after a random delay, at the latest when the fault phase ends. */
  undoLater(undo: () => void, meanUnits: number): true;
  restartLater(target: Machine): boolean;
}

/** The default termination grace period of a pod. */
export const GRACE_PERIOD_MS = 30_000;

export class Operators {
  readonly #env: Environment;
  readonly #faults: FaultScheduler;
  /** The replica count in the workload's spec. It takes effect only while the workload is installed. */
  #replicas: number;
  #template = 0;
  #isRollingOut = false;
  #isReinstalling = false;

  constructor(env: Environment, faults: FaultScheduler) {
    this.#env = env;
    this.#faults = faults;
    this.#replicas = env.swarm.replicas;
  }

  get isReinstalling(): boolean {
    return this.#isReinstalling;
  }

  /** Force-deletes pods with their disks, and schedules their replacements. */
  forceDelete(targets: readonly Machine[]): boolean {
    for (const target of targets) {
      target.deletePod();
      this.#faults.restartLater(target);
    }
    return true;
  }

  /** `kubectl scale` to a random size, including zero. */
  scale(): boolean {
    const { prng, machines } = this.#env;
    return this.#scaleTemporarily(prng.below(machines.length + 1), 40);
  }

  /** Adds one pod for a while. */
  scaleUp(): boolean {
    return this.#replicas < this.#env.machines.length && this.#scaleTemporarily(this.#replicas + 1, 20);
  }

  /**
   * Stops all pods and starts them again, as the Recreate strategy does, possibly with new settings. Sometimes the pods
   * are force-deleted, and sometimes their nodes are rebooted instead.
   */
  shutdown(): boolean {
    const { prng, swarm } = this.#env;
    if (this.#replicas === 0) return false;
    if (prng.happens(0.4)) return this.#reboot();
    if (!this.#isRollingOut && prng.happens(0.5)) this.#nextTemplate();
    this.#env.onRiskyMoment("shutdown", prng.pick(this.#env.machines));
    this.resize(0);
    if (prng.happens(0.15)) for (const machine of this.#env.machines) this.#cutShutdownShort(machine);
    this.#when(
      () => this.#replicas > 0 || this.#areAllGone(),
      () => {
        if (this.#replicas === 0) this.resize(swarm.replicas);
      },
    );
    return true;
  }

  /** Replaces the pods one at a time with pods of the next template, optionally with one surge pod. */
  rollout(): boolean {
    const { prng, machines, swarm, counters } = this.#env;
    if (this.#isRollingOut || this.#isReinstalling || this.#replicas === 0) return false;
    this.#isRollingOut = true;
    this.#nextTemplate();
    const pending = machines.filter(({ present }) => present).map((machine) => ({ machine, pod: machine.pods }));
    const hasSurge = this.#replicas < machines.length && prng.happens(0.3);
    if (hasSurge) this.resize(this.#replicas + 1);
    const isCanary = prng.happens(0.2);
    const step = (): void => {
      const [next] = pending.splice(prng.below(pending.length), 1);
      if (next === undefined || !this.#env.isFaultPhase) {
        this.#isRollingOut = false;
        if (!this.#env.isFaultPhase) return;
        counters.rolloutCompleted += 1;
        if (hasSurge) this.resize(swarm.replicas);
        return;
      }
      const { machine, pod } = next;
      if (machine.pods !== pod || !machine.present) return step();
      const { sidecar } = machine;
      this.#replace(machine);
      const giveUpAtMs = this.#env.scheduler.nowMs + 20 * swarm.paceMs;
      const isReady = (): boolean => machine.sidecar !== sidecar && machine.sidecar?.core?.isMember === true;
      this.#when(
        () => isReady() || this.#env.scheduler.nowMs > giveUpAtMs,
        () => {
          if (pending.length === 0 || prng.happens(0.15)) this.#env.onRiskyMoment("rolloutStep", machine);
          // A canary rollout pauses, so that pods with old and new settings coexist for long.
          this.#env.scheduler.after(isCanary ? prng.exponential(10 * swarm.paceMs) : 0, step);
        },
      );
    };
    step();
    return true;
  }

  /**
   * Removes all pods and the Lease, and installs the workload again. The checks keep the tokens seen so far, as a
   * fenced store does. Only the wall clock orders the new tokens, so the pause is the shortest for which they are
   * guaranteed to rise, plus a random amount.
   */
  reinstall(): boolean {
    const { scheduler, prng, checks, groupLease, machines, swarm, counters } = this.#env;
    if (this.#isReinstalling) return false;
    this.#isReinstalling = true;
    this.#reconcile();
    if (prng.happens(0.3)) this.forceDelete(machines);
    const install = (): void => {
      this.#isReinstalling = false;
      counters.reinstallCompleted += 1;
      if (this.#env.isFaultPhase && prng.happens(0.5)) this.#nextTemplate();
      this.#reconcile();
    };
    this.#when(
      () => this.#areAllGone(),
      () => {
        groupLease.uninstall();
        checks.namedLocks.stopAll();
        const clockMs = 2 * swarm.wallErrorMs + checks.groups.tokenLeadMs();
        checks.groups.onUninstall();
        scheduler.after(Math.max(MAX_SURVIVAL_MS, clockMs) + prng.exponential(swarm.unitMs / 10), install);
      },
    );
    return true;
  }

  /** The pods return with their disks, often at new addresses. The API server may stop while they shut down. */
  #reboot(): boolean {
    const { scheduler, prng, swarm, machines, cutFromApi } = this.#env;
    const apiStopsInMs = prng.pick([0, prng.exponential(swarm.unitMs), null]);
    for (const machine of machines) {
      const { sidecar } = machine;
      if (sidecar === null || sidecar.leaving) continue;
      machine.stopKeepingDisk(prng.happens(0.5) ? 0 : swarm.drainTimeoutMs);
      if (prng.happens(0.5)) machine.addresses += 1;
      if (apiStopsInMs !== null) scheduler.after(apiStopsInMs, () => this.#env.isFaultPhase && cutFromApi(machine));
      const kill = (): void => {
        if (machine.sidecar === sidecar) machine.onExit();
      };
      this.#faults.undoLater(kill, prng.pick([3, GRACE_PERIOD_MS / swarm.unitMs]));
    }
    return true;
  }

  resize(size: number): void {
    this.#replicas = size;
    this.#reconcile();
  }

  #scaleTemporarily(size: number, meanUnits: number): boolean {
    if (size === this.#replicas) return false;
    this.resize(size);
    return this.#faults.undoLater(() => {
      if (this.#env.isFaultPhase) this.resize(this.#env.swarm.replicas);
    }, meanUnits);
  }

  #reconcile(): void {
    const { directory, machines } = this.#env;
    const size = this.#isReinstalling ? 0 : this.#replicas;
    directory.size = size;
    for (const machine of machines) {
      const isPresent = machine.position < size;
      if (machine.present === isPresent) continue;
      if (isPresent) {
        machine.present = true;
        machine.start();
      } else {
        this.#delete(machine);
        machine.present = false;
      }
    }
  }

  /** Pods that are created from now on get the settings of the next template. */
  #nextTemplate(): void {
    const { machines, swarm, counters } = this.#env;
    const previous = swarm.templates[this.#template];
    this.#template = (this.#template + 1) % Math.max(1, swarm.templates.length);
    const next = swarm.templates[this.#template];
    if (previous === undefined || next === undefined) return;
    if (next.leaseFactor < previous.leaseFactor) counters.leaseShortened += 1;
    if (next.leaseFactor > previous.leaseFactor) counters.leaseLengthened += 1;
    if (next.groupLeaseMs !== previous.groupLeaseMs) counters.groupLeaseChanged += 1;
    for (const machine of machines) {
      const node = swarm.nodes[machine.position];
      if (node === undefined) continue;
      machine.nextSettings = settingsFrom(node, next);
      if (!machine.present && !machine.running) machine.settings = machine.nextSettings;
    }
  }

  /** A pod is usually deleted gracefully. It may also be force-deleted, or restarted in place with its disk. */
  #replace(machine: Machine): void {
    const { prng } = this.#env;
    if (prng.happens(0.8)) return this.#delete(machine);
    if (prng.happens(0.5)) return void this.forceDelete([machine]);
    machine.crash();
    machine.settings = machine.nextSettings ?? machine.settings;
    this.#faults.restartLater(machine);
  }

  /** SIGTERM, and SIGKILL when the grace period is over. */
  #delete(machine: Machine): void {
    const { prng, swarm } = this.#env;
    const { sidecar } = machine;
    machine.terminate(prng.happens(0.5) ? 0 : swarm.drainTimeoutMs);
    const gracePeriodMs = Math.max(GRACE_PERIOD_MS, 5 * machine.settings.timing.leaseDurationMs);
    const kill = (): void => {
      if (machine.sidecar === sidecar) this.forceDelete([machine]);
    };
    if (sidecar === null) kill();
    else this.#faults.undoLater(kill, prng.happens(0.15) ? 3 : gracePeriodMs / swarm.unitMs);
  }

  /** A force-deleted pod is killed soon after SIGTERM, and its token may become invalid before that. */
  #cutShutdownShort(machine: Machine): void {
    const { scheduler, prng, api } = this.#env;
    const { sidecar, position } = machine;
    if (sidecar === null) return;
    const tokenMs = prng.between(0, 2 * MAX_SURVIVAL_MS);
    let isRejected = false;
    scheduler.after(tokenMs, () => {
      isRejected = tokenMs < MAX_SURVIVAL_MS && machine.sidecar === sidecar && !api.cutOff.has(position);
      if (isRejected) api.cutOff.add(position);
    });
    scheduler.after(MAX_SURVIVAL_MS, () => {
      if (isRejected) api.cutOff.delete(position);
      if (this.#env.isFaultPhase && machine.sidecar === sidecar) this.forceDelete([machine]);
    });
  }

  #areAllGone(): boolean {
    return this.#env.machines.every(({ running }) => !running);
  }

  /** Polls, as a controller would, and runs `action` once the condition holds. */
  #when(condition: () => boolean, action: () => void): void {
    const { scheduler, prng, swarm } = this.#env;
    scheduler.after(prng.exponential(swarm.repairMs / 4), () =>
      condition() ? action() : this.#when(condition, action),
    );
  }
}
