/**
 * A simulated group of production nodes; simulate.ts runs a seed in it. The seed determines the whole run, so no code
 * here may read a real clock or use another source of randomness.
 */
import "./probe.ts";
import { present } from "../../../src/base/assert.ts";
import { logIndex, type Member, memberId, term } from "../../../src/base/types.ts";
import { storedPodUid } from "../../../src/node/replica-manager.ts";
import type { Entry } from "../../../src/core/raft/entry.ts";
import type { GroupRecord } from "../../../src/ports/group-lease.ts";
import { MemoryGroupLease } from "./ports/memory-group-lease.ts";
import { Scheduler } from "./scheduler.ts";
import { Prng } from "./prng.ts";
import { InvariantChecker } from "../invariants/checks.ts";
import { MachineClock } from "./clocks.ts";
import { addressAt, SimulatedDns } from "./dns.ts";
import { drawRate, type FaultInjector } from "../faults/faults.ts";
import { Machine } from "./machine.ts";
import { IncarnationRegistry } from "./incarnations.ts";
import { drainMicrotasks } from "./microtasks.ts";
import { Network } from "./network.ts";
import { LONGEST_DEFAULT_GROUP_LEASE_MS, settingsFrom } from "../configuration/scenario.ts";
import { NO_SPECTATOR, type Spectator } from "./spectator.ts";
import type { Environment } from "./environment.ts";
import { drawSwarm, newCounters, type Swarm, type Counters } from "../configuration/swarm.ts";
import { Transcript } from "./transcript.ts";
import { check } from "../invariants/violation.ts";

/**
 * Livelock detection: the busiest run has far fewer events than this in a quarter of a lease duration, or in a quarter
 * of BUSY_MS if the lease is longer.
 */
const BUSY_EVENTS = 100_000;
const BUSY_MS = 2_000;
const TOKEN_BASE = 1_000_000;

function podName(position: number, replicaSets: number): string {
  if (replicaSets === 0) return `app-${position}`;
  return `app-657cdd9${4 + (position % replicaSets)}-${String(position).padStart(5, "0")}`;
}

export class World {
  readonly scheduler: Scheduler;
  readonly transcript = new Transcript();
  readonly counters: Counters = newCounters();
  readonly swarm: Swarm;
  readonly network: Network;
  readonly checks: InvariantChecker;
  readonly machines: readonly Machine[];
  readonly env: Environment;
  readonly #prng: Prng;
  /** Null where faults come only from a test or from the playground. */
  faults: FaultInjector | null = null;
  #lastRecord: GroupRecord | null = null;
  #progressCheckedAtMs = 0;
  #failure: { readonly error: unknown } | null = null;

  /** @param alter transforms the configuration that the seed has drawn */
  constructor(seed: number, alter: (swarm: Swarm) => Swarm, spectator: Spectator = NO_SPECTATOR) {
    const prng = new Prng(seed);
    const swarm = alter(drawSwarm(prng));
    const scheduler = new Scheduler(() => this.#afterEvent());
    const { transcript, counters } = this;
    const machines: Machine[] = [];
    const names = swarm.nodes.map((_, position) => podName(position, swarm.replicaSets));
    const network = new Network(names.length, swarm.link, scheduler, prng, counters);
    const members = new IncarnationRegistry();
    const clocksInBound = swarm.rates !== "dishonest";
    const { driftBound } = swarm;
    const checks = new InvariantChecker({
      scheduler,
      network,
      members,
      swarm,
      counters,
      transcript,
      machines,
      driftBound,
      clocksInBound,
    });
    this.env = {
      scheduler,
      prng,
      swarm,
      counters,
      transcript,
      network,
      directory: new SimulatedDns(names.length, prng, swarm, counters),
      members,
      checks,
      machines,
      groupLease: new MemoryGroupLease((delayMs, action) => scheduler.after(delayMs, action)),
      api: { isAway: false, cutOff: new Set(), timing: null },
      listeners: names.map(() => null),
      isFaultPhase: true,
      spectator,
      onExit: (machine) => this.faults?.onExit(machine),
      onPromotion: (machine) => this.faults?.onPromotion(machine),
      onRiskyMoment: (moment, machine) => this.faults?.onRiskyMoment(moment, machine),
      cutFromApi: (machine) => this.faults?.cutFromApi(machine),
      undoLater: (undo, meanUnits) => present(this.faults, "faults are being injected").undoLater(undo, meanUnits),
      fail: (error) => {
        this.#failure ??= { error };
      },
    };
    const [template] = swarm.templates;
    for (const [position, node] of swarm.nodes.entries()) {
      const settings = template === undefined ? node : settingsFrom(node, template);
      const clock = new MachineClock(0, prng.between(0, swarm.clockOffsetMs), drawRate(this.env));
      clock.wallErrorMs = prng.between(-swarm.wallErrorMs, swarm.wallErrorMs);
      machines.push(new Machine(position, names[position] ?? "", clock, settings, this.env));
    }
    if (swarm.start === "formed") this.#writeGroup(machines);
    this.#prng = prng;
    this.swarm = swarm;
    this.scheduler = scheduler;
    this.network = network;
    this.checks = checks;
    this.machines = machines;
    this.env.directory.isTerminating = (position) => machines[position]?.running ?? false;
    this.env.directory.podAt = (position) => machines[position]?.addresses ?? 1;
  }

  /** Schedules the initial events without running them. */
  begin(): void {
    for (const machine of this.machines) {
      this.scheduler.after(this.#prng.exponential(this.swarm.unitMs / 10), () => machine.start());
      this.#schedulePoll(machine);
    }
    this.faults?.begin();
  }

  runUntil(untilMs: number): void {
    this.scheduler.runUntil(untilMs);
  }

  throwIfFailed(): void {
    if (this.#failure !== null) throw this.#failure.error;
  }

  #afterEvent(): void {
    drainMicrotasks();
    const { scheduler } = this;
    const record = this.env.groupLease.object?.record ?? null;
    this.checks.onGroupLease(record);
    if (record !== this.#lastRecord) this.env.scheduleWatcher?.onGroupLease(record);
    this.#lastRecord = record;
    this.checks.monitoring.afterEvent();
    this.env.spectator.afterEvent();
    if (scheduler.events % BUSY_EVENTS === 0) {
      const passedMs = scheduler.nowMs - this.#progressCheckedAtMs;
      check(
        passedMs > Math.min(this.swarm.unitMs, BUSY_MS) / 4,
        "bounds",
        () => `${BUSY_EVENTS} events within ${passedMs} ms`,
      );
      this.#progressCheckedAtMs = scheduler.nowMs;
    }
    if (this.#failure !== null) throw this.#failure.error;
  }

  #schedulePoll(machine: Machine): void {
    this.scheduler.after(this.#prng.exponential(this.swarm.readEveryMs), () => {
      machine.poll();
      this.checks.history.observe();
      this.#schedulePoll(machine);
    });
  }

  /**
   * Initializes the disks as a group's first leader may have left them: the leader has appended many entries, and each
   * other node has a prefix. Entries on a majority may or may not have been committed.
   */
  #writeGroup(machines: readonly Machine[]): void {
    const { prng, checks, groupLease, swarm, members } = this.env;
    const initial = machines.slice(0, swarm.replicas);
    const all = initial.map(({ name, position }): Member => ({
      name,
      id: idAt(position),
      address: addressAt(position, 1),
    }));
    const configuration = { voters: all.slice(0, swarm.voters), learners: all.slice(swarm.voters) };
    const leader = prng.below(swarm.voters);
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
      const isLegacy = swarm.legacyMember > 0 && prng.happens(swarm.legacyMember);
      disk.identity = { id: idAt(position), name, podUid: isLegacy ? machine.uid : storedPodUid(machine.uid) };
      disk.snapshot = snapshot;
      members.register(machine, disk, idAt(position));
      if (swarm.history === 0) continue;
      const length = position === leader ? swarm.history : prng.below(swarm.history + 1);
      const votedFor = position === leader || prng.happens(0.5) ? idAt(leader) : null;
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
