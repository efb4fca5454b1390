/**
 * One pod: its clocks, its disk, its application, and the process that runs now. A crash may fall between any two
 * effects, and a restart sees the disk and nothing else. A pause delays what comes next, never what was read before.
 */
import { type HolderMs, holderMs } from "../../src/base/types.ts";
import type { Application } from "./application.ts";
import type { MachineClock } from "./clocks.ts";
import { addressAt } from "./directory.ts";
import { Life } from "./node-process.ts";
import { Processes } from "./processes.ts";
import type { Journey } from "./ports/memory-group-lease.ts";
import { settle } from "./microtasks.ts";
import { Requests } from "./requests.ts";
import { Disk } from "./ports/storage-port.ts";
import type { Surroundings } from "./environment.ts";
import type { Fault, NodeSettings } from "./swarm.ts";

const NS_PER_MS = 1e6;
/** What a kubelet leaves to containers whose grace period is over. */
export const MAX_SURVIVAL_MS = 2_000;

export class Machine {
  readonly position: number;
  readonly name: string;
  readonly clock: MachineClock;
  readonly #processes: Processes;
  readonly requests: Requests;
  disk = new Disk();
  settings: NodeSettings;
  /** The settings of its next pod, if a rollout has changed them. */
  nextSettings: NodeSettings | null = null;
  /** The longest lease duration with which it has ever run. */
  longestLeaseMs = 0;
  life: Life | null = null;
  /** How long its disk takes for a sync, and what happens to its requests to the API server; null: as the dice say. */
  syncMs: (() => number) | null = null;
  journey: Journey | null = null;
  /** Whether the set is large enough to have this pod. */
  present: boolean;
  /** Whether this incarnation was ever told to go: then it may ask to be removed. */
  wasToldToGo = false;
  /** Incarnations so far. */
  births = 1;
  #pods = 1;
  readonly #around: Surroundings;
  #downSinceMs: number | null = 0;
  #pausedSinceMs: number | null = null;
  #pauses = 0;
  /** What a pause has kept from going on. */
  #held: { readonly life: Life; readonly action: () => void }[] = [];

  constructor(position: number, name: string, clock: MachineClock, settings: NodeSettings, around: Surroundings) {
    this.position = position;
    this.name = name;
    this.clock = clock;
    this.settings = settings;
    this.present = position < around.swarm.replicas;
    this.#around = around;
    this.requests = new Requests(this, around);
    this.#processes = new Processes(around.swarm.processes);
  }

  /** The process that has the lock, or else any. */
  get application(): Application {
    return this.#processes.at(this.holderNow());
  }

  get running(): boolean {
    return this.life !== null;
  }

  get leads(): boolean {
    return this.life?.seen?.role === "leader";
  }

  get holds(): boolean {
    return this.running && this.application.actsAt(this.holderNow());
  }

  get paused(): boolean {
    return this.#pauses > 0;
  }

  /** Since when it has been down or paused, in true time; null while it runs. */
  get silentSinceMs(): number | null {
    const [down, paused] = [this.#downSinceMs, this.#pausedSinceMs];
    return down === null || paused === null ? (down ?? paused) : Math.min(down, paused);
  }

  /** Everyone who may act on this machine. */
  get applications(): readonly Application[] {
    return this.#processes.all;
  }

  /** How many pods it has had. */
  get pods(): number {
    return this.#pods;
  }

  get address(): string {
    return addressAt(this.position, this.#pods);
  }

  /** Of the pod: a directory of another one is nobody's. */
  get uid(): string {
    return `${this.name} ${this.#pods}`;
  }

  holderNow(): HolderMs {
    return this.clock.holder(this.#around.agenda.nowMs);
  }

  /** @param before is called with the new process before it does anything */
  start(before?: (life: Life) => void): void {
    if (this.life !== null || !this.present) return;
    const { timing } = this.settings;
    this.#note(1, () => `starts with D ${timing.leaseDurationMs}`);
    this.#downSinceMs = null;
    this.longestLeaseMs = Math.max(this.longestLeaseMs, timing.leaseDurationMs);
    this.requests.nodeStarted();
    this.startApplication();
    this.life = new Life(this, this.#around);
    before?.(this.life);
    this.life.start();
  }

  crash(): void {
    const { agenda, chance, tally } = this.#around;
    if (this.life === null) return;
    this.#note(2, () => "crashes");
    this.life.end();
    this.life = null;
    this.#held = [];
    this.#downSinceMs = agenda.nowMs;
    const { underWay } = this.disk;
    if (underWay === null) return;
    this.disk.underWay = null;
    const kept = chance.happens(0.5);
    tally[kept ? "unsyncedKept" : "unsyncedLost"] += 1;
    if (kept) underWay();
  }

  restart(): void {
    this.crash();
    this.start();
  }

  /** The process has ended by itself; the kubelet starts it again, in another pod if this one was to go. */
  exits(): void {
    if (this.life?.leaving === true) this.die();
    else this.crash();
    this.#around.ended(this);
  }

  /**
   * SIGTERM. A container that is restarted alone has an application that lives on; that of a pod that is deleted ends
   * before, with or after its node, and may say so.
   */
  terminate(drainTimeoutMs: number): void {
    if (this.life === null || this.life.leaving) return;
    const { life } = this;
    const processes = this.#processes.here;
    const { agenda, chance } = this.#around;
    this.wasToldToGo = true;
    const confirms = chance.happens(0.5);
    agenda.after(chance.pick([0, chance.between(0, MAX_SURVIVAL_MS)]), () => {
      if (confirms && this.life === life && !this.paused) this.requests.resign(null);
      for (const process of processes) process.end();
      if (this.life !== life) this.startApplication();
    });
    this.whenAwake(life, () => {
      // Signals that came during a pause are one.
      if (life.leaving) return;
      this.#note(8, () => `is told to go within ${drainTimeoutMs} ms`);
      void life.leave(drainTimeoutMs);
    });
  }

  /** The pod is deleted, its directory with it; what comes back under its name is somebody else. */
  die(): void {
    const { agenda, chance } = this.#around;
    this.crash();
    this.#note(9, () => "is gone with its disk");
    this.#pods += 1;
    this.settings = this.nextSettings ?? this.settings;
    agenda.after(chance.between(0, MAX_SURVIVAL_MS), this.#processes.replace());
    this.wipe();
  }

  /** Those of its processes that have ended begin again. */
  startApplication(): void {
    this.#processes.restart(this.holderNow());
  }

  /** Its incarnation is dead from here on; the next one gets a disk of its own. */
  wipe(): Disk {
    const { agenda, members } = this.#around;
    if (this.disk.identity !== null) members.died(this.disk.identity.id, agenda.nowMs);
    this.disk = new Disk();
    this.births += 1;
    this.wasToldToGo = false;
    return this.disk;
  }

  pause(): void {
    this.#pauses += 1;
    this.#pausedSinceMs ??= this.#around.agenda.nowMs;
    this.#note(3, () => "pauses");
  }

  /** Never called by the process itself, so promises may be run in between. */
  resume(): void {
    const { chance, tally } = this.#around;
    this.#note(4, () => "goes on");
    this.#pauses -= 1;
    if (this.paused) return;
    this.#pausedSinceMs = null;
    // The application may be quicker than everything that has piled up meanwhile; and timers may be.
    if (this.running && chance.happens(0.5)) {
      tally.readAfterPause += 1;
      this.look();
    }
    if (chance.happens(0.5)) this.life?.clock.ring();
    const held = this.#held;
    this.#held = [];
    const together = chance.happens(0.5);
    if (together && held.length > 1) tally.batch += 1;
    for (const { life, action } of held) {
      this.whenAwake(life, action);
      if (!together) settle();
    }
    this.life?.clock.planAgain();
  }

  /** Timers are planned in true time, so they must be planned again. */
  clockChanged(): void {
    this.life?.clock.planAgain();
  }

  /** The application asks its node. */
  look(): void {
    const { life } = this;
    if (life === null || this.paused) return;
    const { checks } = this.#around;
    try {
      if (life.core !== null) {
        const view = life.core.view(life.clock.now());
        checks.looked(life, life.seen, view);
        life.seen = view;
      }
      if (this.#around.swarm.readEveryMs === 0) return;
      for (const process of this.#processes.here) if (!process.ended) this.#ask(life, process);
      // A health check, which gives no name and does nothing.
      if (this.application.name !== null) life.application.leader();
    } catch (error) {
      this.#around.broken(error);
    }
  }

  #ask(life: Life, process: Application): void {
    const { checks } = this.#around;
    process.connect(life.application);
    const { isLeader, token, deadlineMonotonicNs } = life.application.leader(process.name);
    checks.answered(life, process, token);
    if (!isLeader || token === null || deadlineMonotonicNs === null) return;
    const leftMs = Number(deadlineMonotonicNs) / NS_PER_MS - life.clock.monotonic();
    checks.granted(life, process, token, holderMs(this.holderNow() + leftMs));
  }

  whenAwake(life: Life, action: () => void): void {
    if (life.ended) return;
    if (this.paused) this.#held.push({ life, action });
    else action();
  }

  /** The process may end right here, between two of its effects. */
  crashesHere(fault: Fault): boolean {
    const { chance, swarm, stormy, tally } = this.#around;
    if (!stormy || this.life === null || !chance.happens(swarm.crashInStep)) return false;
    tally[fault] += 1;
    this.#note(6, () => fault);
    this.exits();
    return true;
  }

  /** Before each message: true if the process ends here. It may also stand still from here on. */
  mayFailInStep(): boolean {
    const { chance, swarm, stormy, tally, undoLater } = this.#around;
    if (this.crashesHere("crashBetweenSends")) return true;
    if (!stormy || this.paused || !chance.happens(swarm.pauseInStep)) return false;
    tally.pauseInStep += 1;
    this.pause();
    undoLater(() => this.resume(), 0.5);
    return false;
  }

  #note(mark: number, words: () => string): void {
    const { agenda, transcript } = this.#around;
    transcript.add(agenda.nowMs, this.position, mark, words);
  }
}
