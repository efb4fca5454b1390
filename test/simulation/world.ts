/**
 * A group of shipped nodes in a simulated world; simulate.ts runs a seed in it. The seed repeats all of it
 * exactly, so nothing here may read a real clock or draw other random numbers.
 */
import "./probe.ts";
import { present } from "../../src/base/assert.ts";
import { logIndex, type Member, memberId, term } from "../../src/base/types.ts";
import type { Entry } from "../../src/raft/entry.ts";
import { MemoryGroupLease } from "./ports/memory-group-lease.ts";
import { Agenda } from "./scheduler.ts";
import { Chance } from "./prng.ts";
import { Checks } from "./invariants/checks.ts";
import { MachineClock } from "./clocks.ts";
import { addressAt, Directory } from "./directory.ts";
import { drawRate, type Faults } from "./faults.ts";
import { Machine } from "./machine.ts";
import { Members } from "./members.ts";
import { settle } from "./microtasks.ts";
import { Network } from "./network.ts";
import { LONGEST_DEFAULT_GROUP_LEASE_MS, settingsFrom } from "./scenario.ts";
import { NOBODY, type Spectator } from "./spectator.ts";
import type { Surroundings } from "./environment.ts";
import { drawSwarm, newTally, type Swarm, type Tally } from "./swarm.ts";
import { Transcript } from "./transcript.ts";
import { check } from "./violation.ts";

/** Far more than the busiest world has within a quarter of a lease duration, or of this where leases are longer. */
const BUSY_EVENTS = 100_000;
const BUSY_MS = 2_000;
const TOKEN_BASE = 1_000_000;

export class World {
  readonly agenda: Agenda;
  readonly transcript = new Transcript();
  readonly tally: Tally = newTally();
  readonly swarm: Swarm;
  readonly network: Network;
  readonly checks: Checks;
  readonly machines: readonly Machine[];
  readonly around: Surroundings;
  readonly #chance: Chance;
  /** Null where faults come only from a test or from the playground. */
  faults: Faults | null = null;
  #lookedAtMs = 0;
  #broken: { readonly error: unknown } | null = null;

  /** @param alter changes what the seed has drawn; for worlds that no seed draws */
  constructor(seed: number, alter: (swarm: Swarm) => Swarm, spectator: Spectator = NOBODY) {
    const chance = new Chance(seed);
    const swarm = alter(drawSwarm(chance));
    const agenda = new Agenda(() => this.#afterEvent());
    const { transcript, tally } = this;
    const machines: Machine[] = [];
    const names = swarm.nodes.map((_, position) => `app-${position}`);
    const network = new Network(names.length, swarm.link, agenda, chance, tally);
    const members = new Members();
    const honest = swarm.rates !== "dishonest";
    const { honestDrift } = swarm;
    const checks = new Checks({ agenda, network, members, swarm, tally, transcript, machines, honestDrift, honest });
    this.around = {
      agenda,
      chance,
      swarm,
      tally,
      transcript,
      network,
      directory: new Directory(names.length, chance, swarm, tally),
      members,
      checks,
      machines,
      groupLease: new MemoryGroupLease((delayMs, action) => agenda.after(delayMs, action)),
      api: { isAway: false, cutOff: new Set() },
      listening: names.map(() => null),
      stormy: true,
      spectator,
      ended: (machine) => this.faults?.ended(machine),
      promoted: (machine) => this.faults?.promoted(machine),
      risky: (moment, machine) => this.faults?.risky(moment, machine),
      cutFromApi: (machine) => this.faults?.cutFromApi(machine),
      undoLater: (undo, meanUnits) => present(this.faults, "faults are being injected").undoLater(undo, meanUnits),
      broken: (error) => {
        this.#broken ??= { error };
      },
    };
    const [template] = swarm.templates;
    for (const [position, node] of swarm.nodes.entries()) {
      const settings = template === undefined ? node : settingsFrom(node, template);
      const clock = new MachineClock(0, chance.between(0, swarm.clockOffsetMs), drawRate(this.around));
      clock.wallErrorMs = chance.between(-swarm.wallErrorMs, swarm.wallErrorMs);
      machines.push(new Machine(position, names[position] ?? "", clock, settings, this.around));
    }
    if (swarm.start === "formed") this.#writeGroup(machines);
    this.#chance = chance;
    this.swarm = swarm;
    this.agenda = agenda;
    this.network = network;
    this.checks = checks;
    this.machines = machines;
    this.around.directory.isEnding = (position) => machines[position]?.running ?? false;
    this.around.directory.podAt = (position) => machines[position]?.pods ?? 1;
  }

  /** Plans the first events. Nothing has happened yet. */
  begin(): void {
    for (const machine of this.machines) {
      this.agenda.after(this.#chance.exponential(this.swarm.unitMs / 10), () => machine.start());
      this.#lookAgain(machine);
    }
    this.faults?.begin();
  }

  runUntil(untilMs: number): void {
    this.agenda.runUntil(untilMs);
  }

  throwIfBroken(): void {
    if (this.#broken !== null) throw this.#broken.error;
  }

  #afterEvent(): void {
    settle();
    const { agenda } = this;
    this.checks.groupLease(this.around.groupLease.object?.record ?? null);
    this.around.spectator.happened();
    if (agenda.events % BUSY_EVENTS === 0) {
      const passedMs = agenda.nowMs - this.#lookedAtMs;
      check(
        passedMs > Math.min(this.swarm.unitMs, BUSY_MS) / 4,
        "bounds",
        () => `${BUSY_EVENTS} events within ${passedMs} ms`,
      );
      this.#lookedAtMs = agenda.nowMs;
    }
    if (this.#broken !== null) throw this.#broken.error;
  }

  #lookAgain(machine: Machine): void {
    this.agenda.after(this.#chance.exponential(this.swarm.readEveryMs), () => {
      machine.look();
      this.checks.history.observe();
      this.#lookAgain(machine);
    });
  }

  /**
   * Disks as the first leader of a group may leave them: it appended much, and every other node has some beginning of
   * it. Whatever a majority has may have been committed; nobody here knows.
   */
  #writeGroup(machines: readonly Machine[]): void {
    const { chance, checks, groupLease, swarm, members } = this.around;
    const initial = machines.slice(0, swarm.replicas);
    const all = initial.map(({ name, position }): Member => ({
      name,
      id: idAt(position),
      address: addressAt(position, 1),
    }));
    const configuration = { voters: all.slice(0, swarm.voters), learners: all.slice(swarm.voters) };
    const leader = chance.below(swarm.voters);
    const start = { index: logIndex(0), term: term(0), tokenBase: TOKEN_BASE, removed: [], lock: [] };
    const snapshot = { ...start, groupId: idAt(0), configuration };
    checks.log.begin(snapshot);
    const holder = null;
    const record = { groupId: idAt(0), tokenBase: TOKEN_BASE, isReleased: false, leader: null, holder };
    const [{ groupLeaseMs } = swarm] = swarm.templates;
    // Without a ceiling, the record is one that a version before 0.6.0 has written.
    const ceiling = swarm.tokenHeadroom === 0 ? {} : { tokenCeiling: TOKEN_BASE + swarm.tokenHeadroom };
    groupLease.put({ ...record, ...ceiling, durationMs: groupLeaseMs ?? LONGEST_DEFAULT_GROUP_LEASE_MS });
    const entries = historyOf(swarm.history);
    for (const machine of initial) {
      const { disk, name, position, settings } = machine;
      disk.identity = { id: idAt(position), name, podUid: machine.uid };
      disk.snapshot = snapshot;
      members.born(machine, disk, idAt(position));
      if (swarm.history === 0) continue;
      const length = position === leader ? swarm.history : chance.below(swarm.history + 1);
      const votedFor = position === leader || chance.happens(0.5) ? idAt(leader) : null;
      const largestPromiseMs = length === 0 ? 0 : settings.timing.leaseDurationMs;
      disk.hardState = { term: term(1), votedFor, largestPromiseMs };
      disk.entries.push(...entries.slice(0, length));
    }
  }
}

function historyOf(length: number): readonly Entry[] {
  return Array.from({ length }, (_, position) => ({ kind: "noop", index: logIndex(position + 1), term: term(1) }));
}

function idAt(position: number): Member["id"] {
  return memberId(String(position).padStart(32, "0"));
}
