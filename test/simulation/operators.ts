/**
 * What operators and controllers do to the workload: delete pods, scale, roll out new settings, shut the group down and
 * reinstall it. They never repair a group.
 */
import { type Machine, MAX_SURVIVAL_MS } from "./machine.ts";
import { settingsFrom } from "./scenario.ts";
import type { Surroundings } from "./environment.ts";

export interface Help {
  /** After a random time, at the latest when the calm begins. */
  undoLater(undo: () => void, meanUnits: number): true;
  restartLater(target: Machine): boolean;
}

/** The default termination grace period of a pod. */
const GRACE_PERIOD_MS = 30_000;

export class Operators {
  readonly #around: Surroundings;
  readonly #help: Help;
  /** The replica count in the workload's spec. It takes effect only while the workload is installed. */
  #replicas: number;
  #template = 0;
  #isRollingOut = false;
  #isReinstalling = false;

  constructor(around: Surroundings, help: Help) {
    this.#around = around;
    this.#help = help;
    this.#replicas = around.swarm.replicas;
  }

  get isReinstalling(): boolean {
    return this.#isReinstalling;
  }

  /** Pods that are deleted with their disks. */
  lose(targets: readonly Machine[]): boolean {
    for (const target of targets) {
      target.die();
      this.#help.restartLater(target);
    }
    return true;
  }

  /** `kubectl scale` to a random size, including zero. */
  scale(): boolean {
    const { chance, machines } = this.#around;
    return this.#scaleTemporarily(chance.below(machines.length + 1), 40);
  }

  /** Adds one pod for a while. */
  scaleUp(): boolean {
    return this.#replicas < this.#around.machines.length && this.#scaleTemporarily(this.#replicas + 1, 20);
  }

  /** Stops all pods gracefully and starts them again, as the Recreate strategy does, possibly with new settings. */
  shutdown(): boolean {
    const { chance, swarm } = this.#around;
    if (this.#replicas === 0) return false;
    if (!this.#isRollingOut && chance.happens(0.5)) this.#nextTemplate();
    this.#around.risky("shutdown", chance.pick(this.#around.machines));
    this.resize(0);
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
    const { chance, machines, swarm, tally } = this.#around;
    if (this.#isRollingOut || this.#isReinstalling || this.#replicas === 0) return false;
    this.#isRollingOut = true;
    this.#nextTemplate();
    const pending = machines.filter(({ present }) => present).map((machine) => ({ machine, pod: machine.pods }));
    const hasSurge = this.#replicas < machines.length && chance.happens(0.3);
    if (hasSurge) this.resize(this.#replicas + 1);
    const isCanary = chance.happens(0.2);
    const step = (): void => {
      const [next] = pending.splice(chance.below(pending.length), 1);
      if (next === undefined || !this.#around.stormy) {
        this.#isRollingOut = false;
        if (!this.#around.stormy) return;
        tally.rolloutCompleted += 1;
        if (hasSurge) this.resize(swarm.replicas);
        return;
      }
      const { machine, pod } = next;
      if (machine.pods !== pod || !machine.present) return step();
      const { life } = machine;
      this.#replace(machine);
      const giveUpAtMs = this.#around.agenda.nowMs + 20 * swarm.paceMs;
      const isReady = (): boolean => machine.life !== life && machine.life?.core?.isMember === true;
      this.#when(
        () => isReady() || this.#around.agenda.nowMs > giveUpAtMs,
        () => {
          if (pending.length === 0 || chance.happens(0.15)) this.#around.risky("rolloutStep", machine);
          // A canary rollout pauses, so that pods with old and new settings coexist for long.
          this.#around.agenda.after(isCanary ? chance.exponential(10 * swarm.paceMs) : 0, step);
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
    const { agenda, chance, checks, groupLease, machines, swarm, tally } = this.#around;
    if (this.#isReinstalling) return false;
    this.#isReinstalling = true;
    this.#reconcile();
    if (chance.happens(0.3)) this.lose(machines);
    const install = (): void => {
      this.#isReinstalling = false;
      tally.reinstallCompleted += 1;
      if (this.#around.stormy && chance.happens(0.5)) this.#nextTemplate();
      this.#reconcile();
    };
    this.#when(
      () => this.#areAllGone(),
      () => {
        groupLease.uninstall();
        checks.namedLocks.stopAll();
        const clockMs = 2 * swarm.wallErrorMs + checks.groups.tokenLeadMs();
        checks.groups.uninstalled();
        agenda.after(Math.max(MAX_SURVIVAL_MS, clockMs) + chance.exponential(swarm.unitMs / 10), install);
      },
    );
    return true;
  }

  resize(size: number): void {
    this.#replicas = size;
    this.#reconcile();
  }

  #scaleTemporarily(size: number, meanUnits: number): boolean {
    if (size === this.#replicas) return false;
    this.resize(size);
    return this.#help.undoLater(() => {
      if (this.#around.stormy) this.resize(this.#around.swarm.replicas);
    }, meanUnits);
  }

  #reconcile(): void {
    const { directory, machines } = this.#around;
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
    const { machines, swarm, tally } = this.#around;
    const previous = swarm.templates[this.#template];
    this.#template = (this.#template + 1) % Math.max(1, swarm.templates.length);
    const next = swarm.templates[this.#template];
    if (previous === undefined || next === undefined) return;
    if (next.leaseFactor < previous.leaseFactor) tally.leaseShortened += 1;
    if (next.leaseFactor > previous.leaseFactor) tally.leaseLengthened += 1;
    if (next.groupLeaseMs !== previous.groupLeaseMs) tally.groupLeaseChanged += 1;
    for (const machine of machines) {
      const node = swarm.nodes[machine.position];
      if (node === undefined) continue;
      machine.nextSettings = settingsFrom(node, next);
      if (!machine.present && !machine.running) machine.settings = machine.nextSettings;
    }
  }

  /** A pod is usually deleted gracefully. It may also be force-deleted, or restarted in place with its disk. */
  #replace(machine: Machine): void {
    const { chance } = this.#around;
    if (chance.happens(0.8)) return this.#delete(machine);
    if (chance.happens(0.5)) return void this.lose([machine]);
    machine.crash();
    machine.settings = machine.nextSettings ?? machine.settings;
    this.#help.restartLater(machine);
  }

  /** SIGTERM, and SIGKILL when the grace period is over. */
  #delete(machine: Machine): void {
    const { chance, swarm } = this.#around;
    const { life } = machine;
    machine.terminate(chance.happens(0.5) ? 0 : swarm.drainTimeoutMs);
    const gracePeriodMs = Math.max(GRACE_PERIOD_MS, 5 * machine.settings.timing.leaseDurationMs);
    const kill = (): void => {
      if (machine.life === life) this.lose([machine]);
    };
    if (life === null) kill();
    else this.#help.undoLater(kill, chance.happens(0.15) ? 3 : gracePeriodMs / swarm.unitMs);
  }

  #areAllGone(): boolean {
    return this.#around.machines.every(({ running }) => !running);
  }

  /** Polls, as a controller would, and runs `action` once the condition holds. */
  #when(condition: () => boolean, action: () => void): void {
    const { agenda, chance, swarm } = this.#around;
    agenda.after(chance.exponential(swarm.repairMs / 4), () =>
      condition() ? action() : this.#when(condition, action),
    );
  }
}
