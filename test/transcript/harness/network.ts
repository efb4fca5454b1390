/** The simulated network. A message stays in flight or held until a script command delivers or drops it. */
import type { Member } from "../../../src/base/types.ts";
import type { Message } from "../../../src/core/raft/message.ts";
import { type Args, positionOf } from "./args.ts";

export interface Flight {
  readonly from: Member;
  readonly to: Member;
  readonly message: Message;
}

/** Selects the messages that a command applies to. A null field matches any value. */
export interface Selector {
  readonly from: string | null;
  readonly to: string | null;
  readonly kind: string | null;
}

export function selectorOf(args: Args): Selector {
  return { from: args.option("from"), to: args.option("to"), kind: args.option("kind") };
}

export function selects({ from, to, kind }: Selector, flight: Flight): boolean {
  return (
    (from === null || flight.from.name === from) &&
    (to === null || flight.to.name === to) &&
    (kind === null || flight.message.kind === kind)
  );
}

export class Network {
  flights: Flight[] = [];
  held: Flight[] = [];
  #holds: Selector[] = [];
  readonly #cuts = new Set<string>();

  /** Accepts a message and returns its outcome. */
  send(flight: Flight): "sent" | "cut" | "held" {
    if (this.#cuts.has(`${flight.from.name}>${flight.to.name}`)) return "cut";
    if (this.#holds.some((selector) => selects(selector, flight))) {
      this.held.push(flight);
      return "held";
    }
    this.flights.push(flight);
    return "sent";
  }

  /** Removes and returns up to `limit` matching messages in flight, oldest first. */
  take(selector: Selector, limit = Number.POSITIVE_INFINITY): readonly Flight[] {
    const taken = this.flights.filter((flight) => selects(selector, flight)).slice(0, limit);
    this.flights = this.flights.filter((flight) => !taken.includes(flight));
    return taken;
  }

  /** Holds back matching messages, both those in flight and future ones. */
  hold(selector: Selector): readonly Flight[] {
    this.#holds.push(selector);
    const taken = this.take(selector);
    this.held.push(...taken);
    return taken;
  }

  /** Puts all held messages back in flight, after the current ones. */
  unhold(): readonly Flight[] {
    const released = this.held;
    this.#holds = [];
    this.held = [];
    this.flights.push(...released);
    return released;
  }

  cut(from: string, to: string): void {
    this.#cuts.add(`${from}>${to}`);
  }

  /** Partitions a member from all others, in both directions. */
  isolate(name: string, names: readonly string[]): void {
    for (const other of names.filter((candidate) => candidate !== name)) {
      this.cut(name, other);
      this.cut(other, name);
    }
  }

  heal(): void {
    this.#cuts.clear();
  }

  /** Drops the messages that are addressed to a crashed member. */
  dropTo(name: string): void {
    this.flights = this.flights.filter(({ to }) => positionOf(to.name) !== positionOf(name));
    this.held = this.held.filter(({ to }) => positionOf(to.name) !== positionOf(name));
  }
}
