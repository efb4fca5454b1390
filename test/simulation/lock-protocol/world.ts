/**
 * A small deterministic simulation of the named-lock protocol: Raft cores, lock state machines and clients, on a lossy
 * network and with drifting clocks. It knows the true time, and fails as soon as two clients act under one lock.
 */
import { assert } from "../../../src/base/assert.ts";
import type { FencingToken, Member } from "../../../src/base/types.ts";
import type { LockMessage } from "../../../src/lock-protocol/message.ts";
import type { Message } from "../../../src/raft/message.ts";
import { Scheduler } from "../scheduler.ts";
import { Prng } from "../prng.ts";
import { memberAt } from "../../support/cluster.ts";
import { TIMING } from "../../support/timing.ts";
import { LockPod } from "./pod.ts";
import type { Sharer } from "./sharer.ts";
import type { Worker } from "./worker.ts";

export interface LockWorldOptions {
  readonly seed: number;
  readonly size: number;
  readonly workers: number;
  /** The number of clients per pod that request a share of one common set. */
  readonly sharers: number;
  readonly locks: number;
  /** Mean durations. */
  readonly idleMs: number;
  readonly workMs: number;
  readonly pollMs: number;
  /** The probabilities that a hold ends with a crash, and that it is released with a keep time. */
  readonly crashes: number;
  readonly keeps: number;
  /** The fraction of the drift bound that the clocks use. */
  readonly drift: number;
  /** The mean time between faults. Infinity disables them. */
  readonly faultsMs: number;
  /** The probability that a message is lost. */
  readonly loss: number;
}

const DEFAULTS: LockWorldOptions = {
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

interface ActiveHold {
  readonly program: Program;
  readonly token: FencingToken;
  untilMs: number;
}

export class LockWorld {
  options: LockWorldOptions;
  readonly agenda = new Scheduler(() => undefined);
  readonly prng: Prng;
  readonly pods: readonly LockPod[];
  acquisitions = 0;
  /** The largest violation of FIFO order: how much longer a client had waited than the one that acquired the lock. */
  overtakenMs = 0;
  readonly #activeHolds = new Map<string, ActiveHold>();
  /** By lock: the end of its last keep time, on the slowest clock. */
  readonly #keptUntilMs = new Map<string, number>();
  readonly #tokens = new Map<string, FencingToken>();
  readonly #blockedLinks = new Set<string>();
  readonly #arrivals = new Map<string, number>();

  constructor(options: Partial<LockWorldOptions>) {
    this.options = { ...DEFAULTS, ...options };
    const { seed, size } = this.options;
    this.prng = new Prng(seed);
    this.pods = Array.from({ length: size }, (_, at) => new LockPod(this, memberAt(at)));
    for (const pod of this.pods) pod.start();
    for (const worker of this.workers) worker.start();
    for (const { sharers } of this.pods) for (const sharer of sharers) sharer.start();
    if (this.options.faultsMs < Infinity) this.#planFault();
  }

  get workers(): readonly Worker[] {
    return this.pods.flatMap(({ workers }) => workers);
  }

  run(forMs: number): void {
    this.agenda.runUntil(this.agenda.nowMs + forMs);
  }

  /** Each link delivers messages in order. */
  send(from: Member, to: Member, message: Message | LockMessage): void {
    const { prng, agenda, options } = this;
    const link = `${from.id}>${to.id}`;
    if (this.#blockedLinks.has(link) || prng.happens(options.loss)) return;
    const delayMs = prng.happens(0.01) ? prng.between(1, 100) : prng.between(0.1, 0.5);
    const atMs = Math.max(agenda.nowMs + delayMs, this.#arrivals.get(link) ?? 0);
    this.#arrivals.set(link, atMs);
    agenda.at(atMs, () => this.pods.find(({ self }) => self.id === to.id)?.receive(from, message));
  }

  /** Checks and records an acquisition. `waitedMs` is null for a partition, which has no wait queue. */
  onAcquire(lock: string, program: Program, token: FencingToken, waitedMs: number | null): void {
    const { nowMs } = this.agenda;
    const other = this.#activeHolds.get(lock);
    assert(other === undefined || other.untilMs <= nowMs, `${lock} has two holders at ${nowMs}`);
    assert(token > (this.#tokens.get(lock) ?? 0), `the token of ${lock} did not increase`);
    this.#tokens.set(lock, token);
    this.acquisitions += 1;
    for (const each of waitedMs === null ? [] : this.workers) {
      const overtakenMs = each === program ? 0 : (each.waitedMs(lock) ?? 0) - (waitedMs ?? 0);
      this.overtakenMs = Math.max(this.overtakenMs, overtakenMs);
    }
    this.#activeHolds.set(lock, { program, token, untilMs: nowMs });
  }

  onDeadline(lock: string, program: Program, untilMs: number): void {
    const hold = this.#activeHolds.get(lock);
    assert(hold?.program === program, `a deadline for ${lock} was issued to a client that is not its holder`);
    hold.untilMs = Math.max(hold.untilMs, untilMs);
  }

  onStop(lock: string, program: Program, token: FencingToken): void {
    const hold = this.#activeHolds.get(lock);
    if (hold?.program === program && hold.token === token) this.#activeHolds.delete(lock);
  }

  onKeep(lock: string, keepMs: number): void {
    this.#keptUntilMs.set(lock, this.agenda.nowMs + keepMs / (1 - TIMING.clockDrift));
  }

  /** The locks that are free although a client has waited for longer than `sinceMs`. */
  starvedLocks(sinceMs: number): readonly string[] {
    const names = Array.from({ length: this.options.locks }, (_, at) => `lock-${at}`);
    return names.filter((name) => {
      const busyUntilMs = Math.max(this.#activeHolds.get(name)?.untilMs ?? 0, this.#keptUntilMs.get(name) ?? 0);
      const isFree = busyUntilMs <= this.agenda.nowMs;
      return isFree && this.workers.some((worker) => (worker.waitedMs(name) ?? 0) > sinceMs);
    });
  }

  /** Heals the network, restarts all sidecars and injects no further faults. */
  endFaults(): void {
    this.options = { ...this.options, faultsMs: Infinity, loss: 0, crashes: 0 };
    this.#blockedLinks.clear();
    for (const pod of this.pods) if (!pod.isRunning) pod.start();
  }

  #planFault(): void {
    this.agenda.after(this.prng.exponential(this.options.faultsMs), () => {
      if (this.options.faultsMs === Infinity) return;
      this.#fault();
      this.#planFault();
    });
  }

  #fault(): void {
    const { prng, agenda } = this;
    const pod = prng.pick(this.pods);
    const durationMs = prng.logUniform(1, 8_000);
    const kind = prng.pick(["kill", "resign", "partition", "partial partition"]);
    if (kind === "resign") {
      return this.pods.find(({ leads }) => leads)?.step({ kind: "resign", to: null, stopped: true });
    }
    if (kind === "kill") {
      if (!pod.isRunning) return;
      pod.kill();
      return agenda.after(durationMs, () => {
        if (!pod.isRunning) pod.start();
      });
    }
    const others = this.pods.filter((other) => other !== pod);
    const links = others.flatMap(({ self: { id } }) => [`${pod.self.id}>${id}`, `${id}>${pod.self.id}`]);
    const cut = kind === "partition" ? links : links.slice(0, 1 + prng.below(2));
    for (const link of cut) this.#blockedLinks.add(link);
    agenda.after(durationMs, () => {
      for (const link of cut) this.#blockedLinks.delete(link);
    });
  }
}
