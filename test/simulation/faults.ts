/**
 * The faults of the storm, and how each is undone, at the latest when the calm begins. They may overlap. There are only
 * faults that the design must survive: a lost disk always means a new incarnation.
 */
import { unreachable } from "../../src/base/assert.ts";
import { LinkFaults } from "./link-faults.ts";
import type { Machine } from "./machine.ts";
import { Operators } from "./operators.ts";
import type { Surroundings } from "./environment.ts";
import { drawTiming, type RiskyMoment, type Strike, STRIKES } from "./swarm.ts";

interface Burst {
  /** A burst draws at most one fault from each list. Several pod losses at once would merely stop the group. */
  readonly stages: readonly (readonly Strike[])[];
  /** The mean pause before the next burst for this kind of moment, in multiples of `paceMs`. */
  readonly pausePaces: number;
}

const LOSS_OF_A_POD: readonly Strike[] = ["crash", "rebirth", "isolate"];

const BURSTS: Readonly<Record<RiskyMoment, Burst>> = {
  // Another pod may act on the new record before its writer does.
  bootstrapWrite: { stages: [["scaleUp", "scaleUp", "scaleUp", "crash"]], pausePaces: 1 },
  // Old and new settings coexist, and grants made under the old ones are still valid.
  rolloutStep: { stages: [LOSS_OF_A_POD, ["transfer", "shutdown"]], pausePaces: 0.2 },
  shutdown: { stages: [LOSS_OF_A_POD], pausePaces: 1 },
  lockGrant: { stages: [LOSS_OF_A_POD, ["transfer", "terminate", "rollout"]], pausePaces: 25 },
  // A leader that is elected now accumulates requests that it may not answer.
  groupLeaseLapse: { stages: [["crash", "crash", "partition"]], pausePaces: 2 },
};

export class Faults {
  readonly #around: Surroundings;
  readonly #links: LinkFaults;
  readonly #operators: Operators;
  /** How to undo what is in force. */
  readonly #open = new Set<() => void>();
  /** When each kind of moment may next trigger a burst, so that bursts do not feed on each other. */
  readonly #nextBurstMs = new Map<RiskyMoment, number>();

  constructor(around: Surroundings) {
    this.#around = around;
    this.#links = new LinkFaults(around);
    this.#operators = new Operators(around, {
      undoLater: (undo, meanUnits) => this.undoLater(undo, meanUnits),
      restartLater: (target) => this.#restartLater(target),
    });
  }

  get isReinstalling(): boolean {
    return this.#operators.isReinstalling;
  }

  begin(): void {
    for (const strike of STRIKES) this.#plan(strike);
  }

  /** Undoes everything. */
  end(): void {
    this.#operators.resize(this.#around.machines.length);
    // Also what one of them sets off.
    for (const undo of this.#open) {
      this.#open.delete(undo);
      undo();
    }
  }

  /** Faults often hurt most just after something has changed. */
  promoted(machine: Machine): void {
    const { agenda, chance, swarm, stormy, tally, machines } = this.#around;
    if (!stormy || !chance.happens(swarm.ambush)) return;
    agenda.after(chance.exponential(swarm.ambushMs), () => {
      if (!this.#around.stormy) return;
      const target = chance.happens(0.7) ? machine : chance.pick(machines);
      // A leader that resigns inside its wait, or just after it, is the hardest test of handovers.
      const usual = chance.happens(0.3) ? "resign" : chance.pick(STRIKES);
      const strike = swarm.every[usual] === undefined && isGrave(usual) ? "resign" : usual;
      if (this.#strike(strike, target)) tally.ambush += 1;
    });
  }

  /** May inject a few random faults shortly after the moment, aimed at the machine involved or at any other. */
  risky(moment: RiskyMoment, machine: Machine): void {
    const { agenda, chance, swarm, stormy, tally } = this.#around;
    if (!stormy || !swarm.riskyMoments.includes(moment)) return;
    if (agenda.nowMs < (this.#nextBurstMs.get(moment) ?? 0)) return;
    const { stages, pausePaces } = BURSTS[moment];
    this.#nextBurstMs.set(moment, agenda.nowMs + chance.exponential(pausePaces * swarm.paceMs));
    tally.burst += 1;
    let delayMs = 0;
    for (const strikes of stages.filter(() => chance.happens(0.8))) {
      delayMs += chance.exponential(swarm.unitMs * chance.pick([0.02, 0.5, 1, 2]));
      agenda.after(delayMs, () => {
        if (!this.#around.stormy) return;
        const strike = chance.pick(strikes);
        if (this.#strike(strike, this.#burstTarget(strike, machine))) tally[strike] += 1;
      });
    }
  }

  /** Lasts as long as the group lease on average, or twice as long. */
  cutFromApi({ position }: Machine): boolean {
    const { api } = this.#around;
    api.cutOff.add(position);
    return this.undoLater(
      () => api.cutOff.delete(position),
      this.#around.chance.pick([1, 2]) * this.#groupLeaseUnits(),
    );
  }

  /** A process that has ended by itself. */
  ended(machine: Machine): void {
    this.#restartLater(machine);
  }

  #plan(strike: Strike): void {
    const { agenda, chance, swarm } = this.#around;
    const everyMs = swarm.every[strike];
    if (everyMs === undefined) return;
    agenda.after(chance.exponential(everyMs), () => {
      if (!this.#around.stormy) return;
      const isSkipped = chance.happens(swarm.awaitRecovery) && !this.#hasRecovered();
      if (!isSkipped && this.#strike(strike, this.#target())) this.#around.tally[strike] += 1;
      this.#plan(strike);
    });
  }

  /** Whether any lock is in use. Without one, a further fault has little to break and only prolongs the outage. */
  #hasRecovered(): boolean {
    const { checks, machines, swarm } = this.#around;
    if (!machines.some((machine) => machine.holds)) return false;
    return swarm.namedLocks === 0 || checks.namedLocks.isAnyActive;
  }

  /** False where there is nothing to strike. */
  #strike(strike: Strike, target: Machine): boolean {
    const { agenda, chance, transcript } = this.#around;
    transcript.add(agenda.nowMs, -1, strike.length, () => `fault ${strike}, aimed at n${target.position}`);
    switch (strike) {
      case "crash":
        return target.running && this.#crash(target);
      case "applicationCrash":
        return this.#crashApplication(target);
      case "restartAll":
        return this.#restartAllBut(target);
      case "terminate":
        return this.#terminate(target);
      case "rebirth":
        return this.#operators.lose([target]);
      case "totalLoss":
        return this.#operators.lose(this.#around.machines);
      case "damage":
        return this.#damage(target);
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
        return this.#resign(target, strike === "resignTo" ? this.#other(target) : null);
      case "resignWaiting":
        return this.#resignWaiting(target);
      case "transfer":
        return this.#transfer(target, chance.happens(0.5) ? null : this.#other(target));
      case "ineligible":
        return target.running && this.#makeIneligible(target);
      case "apiAway":
        return this.#loseApi();
      case "apiCut":
        return this.cutFromApi(target);
      case "scale":
        return this.#operators.scale();
      case "isolate":
        return this.#isolate(target);
      case "scaleUp":
      case "rollout":
      case "shutdown":
      case "reinstall":
        return this.#operators[strike]();
      case "rateChange":
        target.clock.setRate(drawRate(this.#around), agenda.nowMs);
        target.clockChanged();
        return true;
      case "wallStep":
        return this.#stepWallClock(target);
      default:
        return unreachable(strike);
    }
  }

  #loseApi(): boolean {
    const { api, chance, swarm } = this.#around;
    if (api.isAway) return false;
    api.isAway = true;
    const restore = (): void => {
      api.isAway = false;
    };
    if (chance.happens(0.5)) return this.undoLater(restore, this.#groupLeaseUnits());
    // An outage that certainly outlasts the group lease.
    return this.#undoAfter(restore, this.#groupLeaseUnits() * swarm.repairMs + chance.exponential(10 * swarm.paceMs));
  }

  /** The machine loses its whole network. Its routes to the peers and to the API server recover independently. */
  #isolate(target: Machine): boolean {
    const { chance, swarm } = this.#around;
    const leaseUnits = target.settings.timing.leaseDurationMs / swarm.unitMs;
    this.#links.cut(this.#links.isolation(target), chance.pick([2, 3 * leaseUnits]));
    return this.cutFromApi(target);
  }

  /** The duration that the Lease currently specifies, in units. */
  #groupLeaseUnits(): number {
    const { groupLease, swarm } = this.#around;
    return (groupLease.object?.record?.durationMs ?? swarm.groupLeaseMs) / swarm.unitMs;
  }

  #crash(target: Machine): boolean {
    target.crash();
    return this.#restartLater(target);
  }

  /** The application dies, and its node lives on: nobody asks it until there is another one. */
  #crashApplication(target: Machine): boolean {
    const { application } = target;
    if (application.ended) return false;
    if (application.name === null) application.end();
    else application.kill();
    return this.undoLater(() => target.startApplication(), 2);
  }

  /** All others restart; the target is cut off and does not notice. */
  #restartAllBut(target: Machine): boolean {
    const others = this.#around.machines.filter((machine) => machine !== target && machine.running);
    for (const machine of others) this.#crash(machine);
    return others.length > 0 && this.#links.cut(this.#links.isolation(target), 1.5);
  }

  #restartLater(target: Machine): boolean {
    const { chance, swarm, tally } = this.#around;
    return this.undoLater(
      () => {
        if (target.running) return;
        tally.restart += 1;
        target.disk.damaged = false;
        if (chance.happens(swarm.reconfigure)) {
          tally.reconfigure += 1;
          target.settings = { ...target.settings, timing: drawTiming(chance, swarm.honestDrift) };
        }
        target.start();
      },
      chance.pick([0.05, 0.5, 2]),
    );
  }

  /** SIGTERM; and at the end of its patience the kubelet kills. */
  #terminate(target: Machine): boolean {
    const { chance } = this.#around;
    if (!target.running || target.life?.leaving === true) return false;
    const { life } = target;
    target.terminate(chance.happens(0.5) ? 0 : this.#around.swarm.drainTimeoutMs);
    return this.undoLater(() => {
      if (life === null || target.life !== life) return;
      this.#operators.lose([target]);
    }, 3);
  }

  /** A bit flips on a disk. Its next reader must stop; later somebody repairs it. */
  #damage(target: Machine): boolean {
    if (target.disk.identity === null) return false;
    target.disk.damaged = true;
    this.undoLater(() => {
      target.disk.damaged = false;
    }, 4);
    target.crash();
    return this.undoLater(() => target.start(), 0.3);
  }

  #suspend(target: Machine): boolean {
    const { agenda } = this.#around;
    target.pause();
    target.clock.setSuspended(true, agenda.nowMs);
    return this.undoLater(() => {
      target.clock.setSuspended(false, agenda.nowMs);
      target.resume();
    }, 1);
  }

  #resign(target: Machine, to: number | null): boolean {
    if (target.paused || target.life?.seen?.held === null || target.life?.seen === null || !target.leads) return false;
    const { machines } = this.#around;
    target.requests.resign(to === null ? null : (machines[to]?.name ?? null));
    return true;
  }

  /** A person moves the lock; the application is not asked. */
  #transfer(target: Machine, to: number | null): boolean {
    if (target.paused || !target.leads || target.life?.seen?.held === null) return false;
    target.requests.transfer(to === null ? null : (this.#around.machines[to]?.name ?? null));
    return true;
  }

  /** A leader that does not hold yet gives up, as on SIGTERM: it hands over when its wait is over, not before. */
  #resignWaiting(target: Machine): boolean {
    if (target.paused || !target.leads || target.life?.seen?.held !== null) return false;
    return target.life.node.replica?.offer({ kind: "resign", to: null, stopped: false }) ?? false;
  }

  #makeIneligible(target: Machine): boolean {
    const { chance } = this.#around;
    if (target.paused) return false;
    const { life } = target;
    const held = life?.seen?.held !== null;
    target.requests.setEligible(false);
    // It has been told to stop, finishes its work and says so; or it never does.
    if (held && chance.happens(0.5)) {
      this.undoLater(() => {
        if (target.life === life && !target.paused && life?.node.replica?.lock.draining === true)
          target.requests.resign(null);
      }, 0.3);
    }
    return this.undoLater(() => target.requests.setEligible(true), 3);
  }

  #stepWallClock(target: Machine): boolean {
    const { chance, swarm } = this.#around;
    target.clock.wallErrorMs = chance.between(-swarm.wallErrorMs, swarm.wallErrorMs);
    return swarm.wallErrorMs > 0;
  }

  #burstTarget(strike: Strike, involved: Machine): Machine {
    const { chance, machines } = this.#around;
    const leader = machines.find((machine) => machine.leads) ?? involved;
    const random = chance.maybe(machines.filter((machine) => machine.running)) ?? involved;
    return strike === "transfer" ? leader : chance.pick([leader, random]);
  }

  /** Any node; often the one that holds, or else one that leads. */
  #target(): Machine {
    const { chance, swarm } = this.#around;
    if (!chance.happens(swarm.atHolder)) return chance.pick(this.#around.machines);
    const holder = this.#around.machines.find((machine) => machine.holds);
    return holder ?? this.#around.machines.find((machine) => machine.leads) ?? chance.pick(this.#around.machines);
  }

  #other(target: Machine): number {
    const { chance } = this.#around;
    const count = this.#around.machines.length;
    return count === 1 ? 0 : (target.position + 1 + chance.below(count - 1)) % count;
  }

  undoLater(undo: () => void, meanUnits: number): true {
    const { chance, swarm } = this.#around;
    return this.#undoAfter(undo, chance.exponential(meanUnits * swarm.repairMs));
  }

  #undoAfter(undo: () => void, delayMs: number): true {
    this.#open.add(undo);
    this.#around.agenda.after(delayMs, () => {
      if (this.#open.delete(undo)) undo();
    });
    return true;
  }
}

/** Only for seeds that have drawn it, because it ends incarnations. */
function isGrave(strike: Strike): boolean {
  return ["rebirth", "totalLoss", "damage", "scale", "scaleUp", "rollout", "shutdown", "reinstall"].includes(strike);
}

export function drawRate({ chance, swarm }: Pick<Surroundings, "chance" | "swarm">): number {
  switch (swarm.rates) {
    case "exact":
      return 1;
    case "extreme":
      return chance.pick([1 - swarm.honestDrift, 1 + swarm.honestDrift]);
    case "random":
      return chance.between(1 - swarm.honestDrift, 1 + swarm.honestDrift);
    case "dishonest":
      return chance.pick([1 / 3, 3]);
    default:
      return unreachable(swarm.rates);
  }
}
