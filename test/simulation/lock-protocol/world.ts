/**
 * A small world for the rules of named locks: cores, tables and processes, on a simulated network and with clocks that
 * run wrong. It knows the true time, and sees at once when two processes act under one lock.
 */
import { assert } from "../../../src/base/assert.ts";
import type { FencingToken, Member } from "../../../src/base/types.ts";
import type { LockMessage } from "../../../src/lock-protocol/message.ts";
import type { Message } from "../../../src/raft/message.ts";
import { Agenda } from "../scheduler.ts";
import { Chance } from "../prng.ts";
import { memberAt } from "../../support/cluster.ts";
import { LockPod } from "./pod.ts";
import type { Sharer } from "./sharer.ts";
import type { Worker } from "./worker.ts";

export interface LockWorldOptions {
  readonly seed: number;
  readonly size: number;
  readonly workers: number;
  /** Processes of each pod that ask for shares of one set. */
  readonly sharers: number;
  readonly locks: number;
  /** Means, in ms. */
  readonly idleMs: number;
  readonly workMs: number;
  readonly pollMs: number;
  /** Parts of all works. */
  readonly crashes: number;
  readonly keeps: number;
  /** The part of the drift bound that clocks use. */
  readonly drift: number;
  /** The mean time between two faults; Infinity: none. */
  readonly faultsMs: number;
  /** The part of messages that are lost. */
  readonly loss: number;
}

const CALM: LockWorldOptions = {
  seed: 1,
  size: 3,
  workers: 3,
  sharers: 0,
  locks: 4,
  idleMs: 30,
  workMs: 20,
  pollMs: 500,
  crashes: 0,
  keeps: 0,
  drift: 0,
  faultsMs: Infinity,
  loss: 0,
};

type Program = Worker | Sharer;

interface Acting {
  readonly program: Program;
  readonly token: FencingToken;
  untilMs: number;
}

export class LockWorld {
  options: LockWorldOptions;
  readonly agenda = new Agenda(() => undefined);
  readonly chance: Chance;
  readonly pods: readonly LockPod[];
  /** How often a lock had a new holder. */
  changes = 0;
  /** By how much longer somebody had waited than the process that got the lock, at most. */
  overtakenMs = 0;
  readonly #acting = new Map<string, Acting>();
  readonly #tokens = new Map<string, FencingToken>();
  readonly #cuts = new Set<string>();
  readonly #arrivals = new Map<string, number>();

  constructor(options: Partial<LockWorldOptions>) {
    this.options = { ...CALM, ...options };
    const { seed, size } = this.options;
    this.chance = new Chance(seed);
    this.pods = Array.from({ length: size }, (_, at) => new LockPod(this, memberAt(at)));
    for (const pod of this.pods) pod.start();
    for (const worker of this.workers) worker.live();
    for (const { sharers } of this.pods) for (const sharer of sharers) sharer.live();
    if (this.options.faultsMs < Infinity) this.#planFault();
  }

  get workers(): readonly Worker[] {
    return this.pods.flatMap(({ workers }) => workers);
  }

  run(forMs: number): void {
    this.agenda.runUntil(this.agenda.nowMs + forMs);
  }

  /** Messages of one sender to one receiver keep their order. */
  send(from: Member, to: Member, message: Message | LockMessage): void {
    const { chance, agenda, options } = this;
    const link = `${from.id}>${to.id}`;
    if (this.#cuts.has(link) || chance.happens(options.loss)) return;
    const delayMs = chance.happens(0.01) ? chance.between(1, 100) : chance.between(0.1, 0.5);
    const atMs = Math.max(agenda.nowMs + delayMs, this.#arrivals.get(link) ?? 0);
    this.#arrivals.set(link, atMs);
    agenda.at(atMs, () => this.pods.find(({ self }) => self.id === to.id)?.hear(from, message));
  }

  /** A process has got a lock. `waitedMs` is null where it does not stand in a line. */
  begins(lock: string, program: Program, token: FencingToken, waitedMs: number | null): void {
    const { nowMs } = this.agenda;
    const other = this.#acting.get(lock);
    assert(other === undefined || other.untilMs <= nowMs, `${lock} has one holder at ${nowMs}`);
    assert(token > (this.#tokens.get(lock) ?? 0), `tokens of ${lock} rise`);
    this.#tokens.set(lock, token);
    this.changes += 1;
    for (const each of waitedMs === null ? [] : this.workers) {
      const overtakenMs = each === program ? 0 : (each.waitedMs(lock) ?? 0) - (waitedMs ?? 0);
      this.overtakenMs = Math.max(this.overtakenMs, overtakenMs);
    }
    this.#acting.set(lock, { program, token, untilMs: nowMs });
  }

  acts(lock: string, program: Program, untilMs: number): void {
    const acting = this.#acting.get(lock);
    assert(acting?.program === program, `nobody else has ${lock} meanwhile`);
    acting.untilMs = Math.max(acting.untilMs, untilMs);
  }

  stops(lock: string, program: Program, token: FencingToken): void {
    const acting = this.#acting.get(lock);
    if (acting?.program === program && acting.token === token) this.#acting.delete(lock);
  }

  /** Locks that somebody has waited for so long, and that nobody has. */
  forgotten(sinceMs: number): readonly string[] {
    const names = Array.from({ length: this.options.locks }, (_, at) => `lock-${at}`);
    return names.filter((name) => {
      const isFree = (this.#acting.get(name)?.untilMs ?? 0) <= this.agenda.nowMs;
      return isFree && this.workers.some((worker) => (worker.waitedMs(name) ?? 0) > sinceMs);
    });
  }

  /** From now on nothing happens to it. */
  calm(): void {
    this.options = { ...this.options, faultsMs: Infinity, loss: 0, crashes: 0 };
    this.#cuts.clear();
    for (const pod of this.pods) if (!pod.isRunning) pod.start();
  }

  #planFault(): void {
    this.agenda.after(this.chance.exponential(this.options.faultsMs), () => {
      if (this.options.faultsMs === Infinity) return;
      this.#fault();
      this.#planFault();
    });
  }

  #fault(): void {
    const { chance, agenda } = this;
    const pod = chance.pick(this.pods);
    const lastsMs = chance.magnitude(1, 8_000);
    const kind = chance.pick(["kill", "resign", "cut", "cut one way"]);
    if (kind === "resign") {
      return this.pods.find(({ leads }) => leads)?.step({ kind: "resign", to: null, stopped: true });
    }
    if (kind === "kill") {
      if (!pod.isRunning) return;
      pod.kill();
      return agenda.after(lastsMs, () => {
        if (!pod.isRunning) pod.start();
      });
    }
    const others = this.pods.filter((other) => other !== pod);
    const links = others.flatMap(({ self: { id } }) => [`${pod.self.id}>${id}`, `${id}>${pod.self.id}`]);
    const cut = kind === "cut" ? links : links.slice(0, 1 + chance.below(2));
    for (const link of cut) this.#cuts.add(link);
    agenda.after(lastsMs, () => {
      for (const link of cut) this.#cuts.delete(link);
    });
  }
}
