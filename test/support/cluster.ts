/**
 * A cluster of Raft cores on an in-memory network with a manual clock. The test delivers, drops or delays each message,
 * and can crash a member and restart it from its disk.
 */
import { assert, present } from "../../src/base/assert.ts";
import { holderMs, logIndex, type Member, memberId, monotonicMs, type Now, term } from "../../src/base/types.ts";
import type { Core } from "../../src/core/raft/core.ts";
import type { CoreEvent, Effects, HardState, Input } from "../../src/core/raft/effect.ts";
import type { Configuration, CoreSnapshot, Entry } from "../../src/core/raft/entry.ts";
import type { Message } from "../../src/core/raft/message.ts";
import { CoreDriver, nextToWake } from "./core-driver.ts";
import { type Disk, EMPTY_DISK } from "./disk.ts";
import { FOREVER, WITHOUT_FAST_RECOVERY } from "./timing.ts";

export interface ClusterOptions {
  readonly size: number;
  readonly leaseDurationMs?: number;
  readonly heartbeatIntervalMs?: number;
  readonly clockDrift?: number;
  readonly priorities?: readonly number[];
  readonly seed?: number;
  /** The initial state of each member, by position. The default is an empty log. */
  readonly stored?: readonly (StoredMember | undefined)[];
}

export interface StoredMember {
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly snapshot?: CoreSnapshot | null;
}

export interface InFlight {
  readonly from: Member;
  readonly to: Member;
  readonly message: Message;
}

export const TOKEN_BASE = 1_000_000;

/** The member at a position: named m0, m1 and so on, with an ID that is easy to read in a trace. */
export function memberAt(position: number): Member {
  return { id: memberId(String(position).padStart(32, "0")), name: `m${position}` };
}

export class Cluster {
  readonly members: readonly Member[];
  readonly options: Required<Omit<ClusterOptions, "stored" | "priorities">> & ClusterOptions;
  readonly #drivers: readonly CoreDriver[];
  nowMs = 0;
  inFlight: InFlight[] = [];
  readonly #cut = new Set<string>();
  readonly events: { readonly member: Member; readonly event: CoreEvent; readonly atMs: number }[] = [];
  /** Called for each step. */
  onStep: ((member: Member, input: Input, effects: Effects) => void) | null = null;

  constructor(options: ClusterOptions) {
    this.options = { leaseDurationMs: 1_000, heartbeatIntervalMs: 100, clockDrift: 0.1, seed: 1, ...options };
    this.members = Array.from({ length: options.size }, (_, position) => memberAt(position));
    const { leaseDurationMs, clockDrift, heartbeatIntervalMs, seed, priorities, stored } = this.options;
    this.#drivers = this.members.map((self, position) => {
      const driver = new CoreDriver({
        self,
        timing: { leaseDurationMs, clockDrift, heartbeatIntervalMs },
        priority: priorities?.[position] ?? 0,
        seed: seed * 1_000 + position,
        base: { index: logIndex(0), term: term(0), configuration: this.configuration },
        tokenBase: TOKEN_BASE,
        ticketPolicy: WITHOUT_FAST_RECOVERY,
        groupLeaseEnd: FOREVER,
      });
      const { hardState, entries, snapshot = null } = stored?.[position] ?? EMPTY_DISK;
      driver.disk = { hardState, entries, snapshot };
      driver.start(this.nowMs);
      return driver;
    });
  }

  get now(): Now {
    return { monotonicMs: monotonicMs(this.nowMs), holderMs: holderMs(this.nowMs) };
  }

  get configuration(): Configuration {
    return { voters: this.members, learners: [] };
  }

  #driver(position: number): CoreDriver {
    return present(this.#drivers[position], `m${position} must be a member`);
  }

  core(position: number): Core {
    return this.#driver(position).core;
  }

  isRunning(position: number): boolean {
    return this.#drivers[position]?.running ?? false;
  }

  disk(position: number): Disk {
    return this.#driver(position).disk;
  }

  start(position: number): void {
    this.#driver(position).start(this.nowMs);
  }

  crash(position: number): void {
    this.#driver(position).crash();
    this.inFlight = this.inFlight.filter(({ to }) => to.name !== `m${position}`);
  }

  /** Cuts the link from one member to another; `heal` undoes all cuts. */
  cut(from: number, to: number): void {
    this.#cut.add(`m${from}>m${to}`);
  }

  isolate(position: number): void {
    for (const other of this.members.keys()) {
      if (other === position) continue;
      this.cut(position, other);
      this.cut(other, position);
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  step(position: number, input: Input): Effects {
    const member = memberAt(position);
    return this.#driver(position).step(input, this.nowMs, (cause, effects) => {
      this.onStep?.(member, cause, effects);
      for (const event of effects.events) this.events.push({ member, event, atMs: this.nowMs });
      for (const { to, message } of effects.send) {
        if (!this.#cut.has(`${member.name}>${to.name}`)) this.inFlight.push({ from: member, to, message });
      }
    });
  }

  deliver(flight: InFlight): void {
    const position = this.members.findIndex((member) => member.id === flight.to.id);
    assert(position >= 0, "the recipient must be a member");
    if (this.isRunning(position)) this.step(position, { kind: "message", from: flight.from, message: flight.message });
  }

  /** Delivers all messages in flight and the messages that they trigger, in FIFO order. */
  settle(): void {
    for (let flight = this.inFlight.shift(); flight !== undefined; flight = this.inFlight.shift()) this.deliver(flight);
  }

  /** Advances time to `atMs`. Each core ticks at its requested wake-up time, and messages have no latency. */
  runUntil(atMs: number): void {
    for (;;) {
      this.settle();
      const first = nextToWake(this.#drivers, this.nowMs);
      if (first === undefined || first.atMs > atMs) break;
      this.nowMs = Math.max(this.nowMs, first.atMs);
      this.step(this.#drivers.indexOf(first.driver), { kind: "tick" });
    }
    this.nowMs = atMs;
  }

  run(durationMs: number): void {
    this.runUntil(this.nowMs + durationMs);
  }

  /** The positions of the members that currently hold the lock. */
  holders(): readonly number[] {
    return [...this.members.keys()].filter(
      (position) => this.isRunning(position) && this.core(position).view(this.now).held !== null,
    );
  }

  leader(): number {
    const leaders = [...this.members.keys()].filter(
      (position) => this.isRunning(position) && this.core(position).view(this.now).role === "leader",
    );
    return present(leaders.at(-1), "a leader must exist");
  }
}
