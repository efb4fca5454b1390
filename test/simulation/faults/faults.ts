/**
 * Injects the faults of the fault phase and undoes each one, at the latest when that phase ends. Faults may overlap.
 * Only faults that the design must survive are injected: for example, a lost disk always means a new incarnation.
 */
import { unreachable } from "../../../src/base/assert.ts";
import { namedLockTtlMs } from "../../../src/core/lease/timing.ts";
import { LinkFaults } from "./link-faults.ts";
import { sharing } from "../engine/locations.ts";
import type { Machine } from "../engine/machine.ts";
import { Operators } from "./operators.ts";
import { ticketOwners } from "../invariants/liveness.ts";
import type { Environment } from "../engine/environment.ts";
import { injectSlowFault } from "./slow-faults.ts";
import { drawTiming, type RiskyMoment, type FaultKind, FAULT_KINDS } from "../configuration/swarm.ts";

interface Burst {
  /** A burst draws at most one fault from each list. Several pod losses at once would merely stop the group. */
  readonly stages: readonly (readonly FaultKind[])[];
  /** The mean pause before the next burst for this kind of moment, in multiples of `paceMs`. */
  readonly pausePaces: number;
}

const POD_LOSS: readonly FaultKind[] = ["crash", "rebirth", "isolate"];

const BURSTS: Readonly<Record<RiskyMoment, Burst>> = {
  // Another pod may act on the new record before its writer does.
  bootstrapWrite: { stages: [["scaleUp", "scaleUp", "scaleUp", "crash"]], pausePaces: 1 },
  // Old and new settings coexist, and grants made under the old ones are still valid.
  rolloutStep: { stages: [POD_LOSS, ["transfer", "shutdown"]], pausePaces: 0.2 },
  shutdown: { stages: [POD_LOSS], pausePaces: 1 },
  lockGrant: { stages: [POD_LOSS, ["transfer", "terminate", "rollout"]], pausePaces: 25 },
  // A leader that is elected now accumulates requests that it may not grant.
  groupLeaseLapse: { stages: [["crash", "crash", "partition"]], pausePaces: 2 },
  // The command's write, each demotion, the wait for the last deadline, and the release.
  tokenRaise: { stages: [[...POD_LOSS, "terminate", "transfer", "pause", "partition", "apiCut"]], pausePaces: 0 },
};

export class FaultInjector {
  readonly #env: Environment;
  readonly #links: LinkFaults;
  readonly #operators: Operators;
  /** The undo actions of the active faults. */
  readonly #active = new Set<() => void>();
  /** When each kind of moment may next trigger a burst, so that bursts do not feed on each other. */
  readonly #nextBurstMs = new Map<RiskyMoment, number>();
  /** When the latest quorum loss ends. Most that overlapped it would only prolong the outage. */
  #quorumLostUntilMs = 0;

  constructor(env: Environment) {
    this.#env = env;
    this.#links = new LinkFaults(env);
    this.#operators = new Operators(env, {
      undoLater: (undo, meanUnits) => this.undoLater(undo, meanUnits),
      restartLater: (target) => this.#restartLater(target),
    });
  }

  get isReinstalling(): boolean {
    return this.#operators.isReinstalling;
  }

  begin(): void {
    for (const fault of FAULT_KINDS) this.#schedule(fault);
  }

  /** Restores all pods and undoes all active faults. */
  end(): void {
    this.#operators.resize(this.#env.machines.length);
    // The iteration also visits undo actions that are added while it runs.
    for (const undo of this.#active) {
      this.#active.delete(undo);
      undo();
    }
  }

  /** May inject a fault shortly after an election or a new tenure, when the protocol is most vulnerable. */
  onPromotion(machine: Machine): void {
    const { scheduler, prng, swarm, isFaultPhase, counters, machines } = this.#env;
    if (!isFaultPhase || !prng.happens(swarm.followUpFault)) return;
    scheduler.after(prng.exponential(swarm.followUpFaultMs), () => {
      if (!this.#env.isFaultPhase) return;
      const target = prng.happens(0.7) ? machine : prng.pick(machines);
      // A resignation during or just after the new leader's wait is the hardest test of handovers.
      const drawn = prng.happens(0.3) ? "resign" : prng.pick(FAULT_KINDS);
      const fault = swarm.every[drawn] === undefined && endsIncarnations(drawn) ? "resign" : drawn;
      if (this.#inject(fault, target)) counters.followUpFault += 1;
    });
  }

  /** May inject a few random faults shortly after the moment, aimed at the machine involved or at any other. */
  onRiskyMoment(moment: RiskyMoment, machine: Machine): void {
    const { scheduler, prng, swarm, isFaultPhase, counters } = this.#env;
    if (!isFaultPhase || !swarm.riskyMoments.includes(moment)) return;
    if (scheduler.nowMs < (this.#nextBurstMs.get(moment) ?? 0)) return;
    const { stages, pausePaces } = BURSTS[moment];
    this.#nextBurstMs.set(moment, scheduler.nowMs + prng.exponential(pausePaces * swarm.paceMs));
    // The steps of a raise follow each other closely, and most should be reached.
    if (moment === "tokenRaise" && prng.happens(0.6)) return;
    counters.burst += 1;
    let delayMs = 0;
    for (const faults of stages.filter(() => prng.happens(0.8))) {
      delayMs += prng.exponential(swarm.unitMs * prng.pick([0.02, 0.5, 1, 2]));
      scheduler.after(delayMs, () => {
        if (!this.#env.isFaultPhase) return;
        const fault = prng.pick(faults);
        if (this.#inject(fault, this.#burstTarget(fault, machine))) counters[fault] += 1;
      });
    }
  }

  /**
   * Loses or splits the group around a due time. The owner of a ticket is cut off just before it, so that it misses the
   * claim (J18). All pods are lost on either side of it, so that the Lease may lack a run that has started (J19).
   */
  beforeDueTime(dueInMs: number): void {
    const { scheduler, prng, swarm, counters, machines, transcript } = this.#env;
    // A total loss is the rarer fault, because a group needs a while to publish its tickets again.
    const isSplit = prng.happens(0.75);
    const offsetMs = swarm.unitMs * (isSplit ? prng.between(-0.3, 0.03) : prng.between(-0.2, 0.6));
    const aheadMs = Math.max(...machines.map(({ clock }) => clock.wallErrorMs));
    scheduler.after(Math.max(0, dueInMs - aheadMs + offsetMs), () => {
      if (!this.#env.isFaultPhase || !machines.some(({ holds }) => holds)) return;
      transcript.add(scheduler.nowMs, -1, Number(isSplit), () => `fault ${isSplit ? "quorumLoss" : "totalLoss"}`);
      if (isSplit) counters.ticketOwnerCutAtDueTime += Number(this.#separateFollower());
      else counters.groupLostAtDueTime += Number(this.#operators.forceDelete(machines));
    });
  }

  /** Lasts as long as the group lease on average, or twice as long. */
  cutFromApi({ position }: Machine): boolean {
    const { api } = this.#env;
    api.cutOff.add(position);
    return this.undoLater(() => api.cutOff.delete(position), this.#env.prng.pick([1, 2]) * this.#groupLeaseUnits());
  }

  /** Schedules the restart of a sidecar that has exited on its own. */
  onExit(machine: Machine): void {
    this.#restartLater(machine);
  }

  #schedule(fault: FaultKind): void {
    const { scheduler, prng, swarm } = this.#env;
    const everyMs = swarm.every[fault];
    if (everyMs === undefined) return;
    scheduler.after(prng.exponential(everyMs), () => {
      if (!this.#env.isFaultPhase) return;
      const isSkipped = prng.happens(swarm.awaitRecovery) && !this.#hasRecovered();
      if (!isSkipped && this.#inject(fault, this.#target())) this.#env.counters[fault] += 1;
      this.#schedule(fault);
    });
  }

  /** Whether any lock is in use. Without one, a further fault has little to break and only prolongs the outage. */
  #hasRecovered(): boolean {
    const { checks, machines, swarm } = this.#env;
    if (!machines.some((machine) => machine.holds)) return false;
    return swarm.namedLocks === 0 || checks.namedLocks.isAnyActive;
  }

  /** Returns false if the fault is not applicable in the current state. */
  #inject(fault: FaultKind, target: Machine): boolean {
    const { scheduler, prng, transcript } = this.#env;
    transcript.add(scheduler.nowMs, -1, fault.length, () => `fault ${fault}, aimed at n${target.position}`);
    switch (fault) {
      case "crash":
        return target.running && this.#crash(target);
      case "applicationCrash":
        return this.#crashApplication(target);
      case "restartAll":
        return this.#restartAllBut(target);
      case "terminate":
        return this.#terminate(target);
      case "rebirth":
        return this.#operators.forceDelete([target]);
      case "totalLoss":
        return this.#operators.forceDelete(this.#env.machines);
      case "damage":
        return this.#corruptDisk(target);
      case "pause":
        target.pause();
        return this.undoLater(() => target.resume(), 0.5);
      case "suspend":
        return !target.clock.suspended && this.#suspend(target);
      case "cutOneWay":
        return this.#links.cut([[target.position, this.#other(target)]], 1.5);
      case "partition":
        return this.#links.cut(this.#links.partition(target), 2);
      case "clog":
        return this.#links.clog(this.#links.partition(target));
      case "resign":
      case "resignTo":
        return this.#resign(target, fault === "resignTo" ? this.#other(target) : null);
      case "resignWaiting":
        return this.#resignWaiting(target);
      case "transfer":
        return this.#transfer(target, prng.happens(0.5) ? null : this.#other(target));
      case "ineligible":
        return target.running && this.#makeIneligible(target);
      case "apiAway":
        return this.#startApiOutage();
      case "apiCut":
        return this.cutFromApi(target);
      case "scale":
        return this.#operators.scale();
      case "isolate":
        return this.#isolate(target);
      case "quorumLoss":
        return this.#loseQuorum();
      case "nodeLoss":
      case "zoneLoss":
        return this.#loseTogether(sharing(fault, target, this.#env.machines));
      case "slowDisks":
      case "slowApi":
      case "starvation":
        return injectSlowFault(this.#env, fault, target);
      case "scaleUp":
      case "rollout":
      case "shutdown":
      case "reinstall":
        return this.#operators[fault]();
      case "rateChange":
        target.clock.setRate(drawRate(this.#env), scheduler.nowMs);
        target.clockChanged();
        return true;
      case "wallStep":
        return this.#stepWallClock(target);
      default:
        return unreachable(fault);
    }
  }

  #startApiOutage(): boolean {
    const { api, prng, swarm } = this.#env;
    if (api.isAway) return false;
    api.isAway = true;
    const restore = (): void => {
      api.isAway = false;
    };
    if (prng.happens(0.5)) return this.undoLater(restore, this.#groupLeaseUnits());
    // An outage that certainly outlasts the group lease.
    return this.#undoAfter(restore, this.#groupLeaseUnits() * swarm.repairMs + prng.exponential(10 * swarm.paceMs));
  }

  /** The machine loses its whole network. Its routes to the peers and to the API server recover independently. */
  #isolate(target: Machine): boolean {
    const { prng, swarm } = this.#env;
    const leaseUnits = target.settings.timing.leaseDurationMs / swarm.unitMs;
    this.#links.cut(this.#links.isolation(target), prng.pick([2, 3 * leaseUnits]));
    return this.cutFromApi(target);
  }

  /**
   * One voter with a recovery ticket loses all other pods. They either fail, or keep running behind a partition,
   * usually without the access to the API server that they need to revoke the ticket.
   */
  #loseQuorum(): boolean {
    const { prng, machines, swarm, scheduler } = this.#env;
    if (scheduler.nowMs < this.#quorumLostUntilMs && prng.happens(0.98)) return false;
    const owners = ticketOwners(this.#env);
    const survivor = prng.pickOrUndefined(owners);
    // A group that is still growing would nearly always be hit while it has two voters.
    if (survivor === undefined || (owners.length < Math.min(3, swarm.replicas) && prng.happens(0.9))) return false;
    const others = machines.filter((machine) => machine !== survivor && machine.running);
    // The fault ends at about the time of the bootstrap, when the old group can still interfere with it.
    const pledgeMs = owners.length > 2 ? Math.max(swarm.minPledgeMs, 4 * swarm.unitMs) : swarm.unitMs;
    const durationMs = pledgeMs * prng.between(0.8, 1.3) + prng.exponential(swarm.unitMs / 2);
    this.#quorumLostUntilMs = scheduler.nowMs + durationMs;
    const undoLater = (undo: () => void): true => this.#undoAfter(undo, durationMs + prng.exponential(pledgeMs / 10));
    if (prng.happens(0.35)) {
      for (const machine of others) {
        if (prng.happens(0.5)) machine.crash();
        else machine.deletePod();
        undoLater(() => machine.start());
      }
      return true;
    }
    return this.#separate(survivor, undoLater);
  }

  /** Separates a follower that has a ticket, until its own group can grant named locks without the others' records. */
  #separateFollower(): boolean {
    const { prng, swarm } = this.#env;
    const survivor = prng.pickOrUndefined(ticketOwners(this.#env).filter(({ leads }) => !leads));
    if (survivor === undefined) return false;
    const timings = [survivor.settings, survivor.sidecar?.node.options ?? survivor.settings];
    const longestMs = Math.max(...timings.map(({ timing }) => timing.leaseDurationMs));
    const leaseMs = longestMs * Math.max(1, swarm.maxLeaseStretch);
    const durationMs = (Math.max(swarm.minPledgeMs, leaseMs) + 2 * namedLockTtlMs(leaseMs)) * prng.between(1, 1.5);
    return this.#separate(survivor, (undo) => this.#undoAfter(undo, durationMs));
  }

  #separate(survivor: Machine, undoLater: (undo: () => void) => true): boolean {
    const { prng, machines, api } = this.#env;
    const others = machines.filter((machine) => machine !== survivor && machine.running);
    for (const { position } of others.filter(() => prng.happens(0.95))) {
      api.cutOff.add(position);
      undoLater(() => api.cutOff.delete(position));
    }
    return new LinkFaults({ ...this.#env, undoLater }).cut(this.#links.isolation(survivor), 0);
  }

  /** A node or zone falls silent. Its pods keep running without a network, or restart, or are replaced elsewhere. */
  #loseTogether(pods: readonly Machine[]): boolean {
    const fate = this.#env.prng.pick(["running", "restarted", "replaced"]);
    this.#links.cut(this.#links.boundary(pods), 3);
    for (const pod of pods) {
      if (fate === "running") this.cutFromApi(pod);
      else if (fate === "replaced") this.#operators.forceDelete([pod]);
      else if (pod.running) this.#crash(pod);
    }
    return true;
  }

  /** The duration that the Lease currently specifies, in units. */
  #groupLeaseUnits(): number {
    const { groupLease, swarm } = this.#env;
    return (groupLease.object?.record?.durationMs ?? swarm.groupLeaseMs) / swarm.unitMs;
  }

  #crash(target: Machine): boolean {
    target.crash();
    return this.#restartLater(target);
  }

  /** The application crashes while its sidecar keeps running, and receives no requests until the restart. */
  #crashApplication(target: Machine): boolean {
    const { application } = target;
    if (application.ended) return false;
    if (application.name === null) application.end();
    else application.kill();
    return this.undoLater(() => target.startApplication(), 2);
  }

  /** Restarts all other sidecars while the target is isolated and cannot notice. */
  #restartAllBut(target: Machine): boolean {
    const others = this.#env.machines.filter((machine) => machine !== target && machine.running);
    for (const machine of others) this.#crash(machine);
    return others.length > 0 && this.#links.cut(this.#links.isolation(target), 1.5);
  }

  #restartLater(target: Machine): boolean {
    const { prng, swarm, counters } = this.#env;
    return this.undoLater(
      () => {
        if (target.running) return;
        counters.restart += 1;
        target.disk.damaged = false;
        if (prng.happens(swarm.reconfigure)) {
          counters.reconfigure += 1;
          target.settings = { ...target.settings, timing: drawTiming(prng, swarm.driftBound) };
        }
        target.start();
      },
      prng.pick([0.05, 0.5, 2]),
    );
  }

  /** Sends SIGTERM, and deletes the pod if it is still running when the grace period ends. */
  #terminate(target: Machine): boolean {
    const { prng } = this.#env;
    if (!target.running || target.sidecar?.leaving === true) return false;
    const { sidecar } = target;
    target.terminate(prng.happens(0.5) ? 0 : this.#env.swarm.drainTimeoutMs);
    return this.undoLater(() => {
      if (sidecar === null || target.sidecar !== sidecar) return;
      this.#operators.forceDelete([target]);
    }, 3);
  }

  /** Corrupts a disk. The next process that reads it must exit. The disk is repaired later. */
  #corruptDisk(target: Machine): boolean {
    if (target.disk.identity === null) return false;
    target.disk.damaged = true;
    this.undoLater(() => {
      target.disk.damaged = false;
    }, 4);
    target.crash();
    return this.undoLater(() => target.start(), 0.3);
  }

  #suspend(target: Machine): boolean {
    const { scheduler } = this.#env;
    target.pause();
    target.clock.setSuspended(true, scheduler.nowMs);
    return this.undoLater(() => {
      target.clock.setSuspended(false, scheduler.nowMs);
      target.resume();
    }, 1);
  }

  #resign(target: Machine, to: number | null): boolean {
    if (target.paused || target.sidecar?.lastView?.held === null || target.sidecar?.lastView === null || !target.leads)
      return false;
    const { machines } = this.#env;
    target.requests.resign(to === null ? null : (machines[to]?.name ?? null));
    return true;
  }

  /** An operator transfers the lock without the application's involvement, or the application reports a failure. */
  #transfer(target: Machine, to: number | null): boolean {
    if (target.paused || !target.leads || target.sidecar?.lastView?.held === null) return false;
    if (to === null && target.variant % 3 !== 1) target.requests.fail();
    else target.requests.transfer(to === null ? null : (this.#env.machines[to]?.name ?? null));
    return true;
  }

  /** A leader that is not yet the holder resigns, as on SIGTERM. It must not hand over before its wait ends. */
  #resignWaiting(target: Machine): boolean {
    if (target.paused || !target.leads || target.sidecar?.lastView?.held !== null) return false;
    return target.sidecar.node.replica?.offer({ kind: "resign", to: null, stopped: false }) ?? false;
  }

  #makeIneligible(target: Machine): boolean {
    const { prng } = this.#env;
    if (target.paused) return false;
    const { sidecar } = target;
    const held = sidecar?.lastView?.held !== null;
    // Every other pod loses its promotion instead, and so keeps its mutexes and its running jobs.
    const change = target.position % 2 === 0 ? "setEligible" : "setPromoted";
    target.requests[change](false);
    // The draining application may finish its work and resign, or may never confirm.
    if (held && prng.happens(0.5)) {
      this.undoLater(() => {
        if (target.sidecar === sidecar && !target.paused && sidecar?.node.replica?.lock.draining === true)
          target.requests.resign(null);
      }, 0.3);
    }
    return this.undoLater(() => target.requests[change](true), 3);
  }

  #stepWallClock(target: Machine): boolean {
    const { prng, swarm } = this.#env;
    target.clock.wallErrorMs = prng.between(-swarm.wallErrorMs, swarm.wallErrorMs);
    return swarm.wallErrorMs > 0;
  }

  #burstTarget(fault: FaultKind, involved: Machine): Machine {
    const { prng, machines } = this.#env;
    const leader = machines.find((machine) => machine.leads) ?? involved;
    const random = prng.pickOrUndefined(machines.filter((machine) => machine.running)) ?? involved;
    return fault === "transfer" ? leader : prng.pick([leader, random]);
  }

  /** Picks a random machine, with a bias toward the holder or, failing that, a leader. */
  #target(): Machine {
    const { prng, swarm } = this.#env;
    if (!prng.happens(swarm.atHolder)) return prng.pick(this.#env.machines);
    const holder = this.#env.machines.find((machine) => machine.holds);
    return holder ?? this.#env.machines.find((machine) => machine.leads) ?? prng.pick(this.#env.machines);
  }

  #other(target: Machine): number {
    const { prng } = this.#env;
    const count = this.#env.machines.length;
    return count === 1 ? 0 : (target.position + 1 + prng.below(count - 1)) % count;
  }

  undoLater(undo: () => void, meanUnits: number): true {
    const { prng, swarm } = this.#env;
    return this.#undoAfter(undo, prng.exponential(meanUnits * swarm.repairMs));
  }

  #undoAfter(undo: () => void, delayMs: number): true {
    this.#active.add(undo);
    this.#env.scheduler.after(delayMs, () => {
      if (this.#active.delete(undo)) undo();
    });
    return true;
  }
}

/** These faults end incarnations, so they are injected only in seeds that have enabled them. */
function endsIncarnations(fault: FaultKind): boolean {
  return [
    "rebirth",
    "totalLoss",
    "damage",
    "scale",
    "scaleUp",
    "rollout",
    "shutdown",
    "reinstall",
    "quorumLoss",
    "nodeLoss",
    "zoneLoss",
  ].includes(fault);
}

export function drawRate({ prng, swarm }: Pick<Environment, "prng" | "swarm">): number {
  switch (swarm.rates) {
    case "exact":
      return 1;
    case "extreme":
      return prng.pick([1 - swarm.driftBound, 1 + swarm.driftBound]);
    case "random":
      return prng.between(1 - swarm.driftBound, 1 + swarm.driftBound);
    case "dishonest":
      return prng.pick([1 / 3, 3]);
    default:
      return unreachable(swarm.rates);
  }
}
