/**
 * The simulated world of a transcript: the members, the network, a shared clock, and the trace. It changes only in
 * response to script commands.
 */
import { assert, present } from "../../../src/base/assert.ts";
import type { Effects, Input } from "../../../src/core/raft/effect.ts";
import type { CoreSnapshot } from "../../../src/core/raft/entry.ts";
import { type DriverOptions, nextToWake } from "../../support/core-driver.ts";
import { ScriptError } from "./args.ts";
import { type Flight, Network } from "./network.ts";
import { Node } from "./node.ts";
import {
  describeEntries,
  describeEvent,
  describeInput,
  describeMessage,
  describePersist,
  describeSnapshot,
  hasNoEffects,
  ms,
} from "./trace.ts";

/** `full` traces every effect, `events` traces only events other than renewals, and `quiet` traces nothing. */
export const TRACE_LEVELS = ["full", "events", "quiet"] as const;
export type TraceLevel = (typeof TRACE_LEVELS)[number];

/** More steps than this at a single instant indicate an endless message loop. */
const MAX_STEPS_PER_INSTANT = 10_000;

export class World {
  readonly network = new Network();
  nowMs = 0;
  traceLevel: TraceLevel = "full";
  #nodes = new Map<string, Node>();
  #lines: string[] = [];

  form(options: readonly DriverOptions[]): void {
    if (this.#nodes.size > 0) throw new ScriptError("the cluster already exists");
    this.#nodes = new Map(options.map((option) => [option.self.name, new Node(option)]));
    for (const node of this.nodes) node.start(this.nowMs);
  }

  /** Adds a pod that starts from the given snapshot. */
  join(options: DriverOptions, snapshot: CoreSnapshot): Node {
    const { name } = options.self;
    if (this.#nodes.has(name)) throw new ScriptError(`${name} already exists`);
    const node = new Node(options);
    node.disk = { ...node.disk, snapshot };
    this.#nodes.set(name, node);
    node.start(this.nowMs);
    return node;
  }

  get nodes(): readonly Node[] {
    return [...this.#nodes.values()];
  }

  get names(): readonly string[] {
    return [...this.#nodes.keys()];
  }

  node(name: string): Node {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new ScriptError(`unknown member: ${name}`);
    return node;
  }

  print(line: string): void {
    this.#lines.push(line);
  }

  /** Traces the outcome of messages: each message at the `full` level, and otherwise their count. */
  printFlights(outcome: string, flights: readonly Flight[]): void {
    if (this.traceLevel !== "full") return this.print(`${outcome} ${flights.length}`);
    for (const { from, to, message } of flights) {
      this.print(`${outcome} ${from.name} to ${to.name}: ${describeMessage(message)}`);
    }
  }

  /** Returns and clears the trace output. */
  takeLines(): readonly string[] {
    const lines = this.#lines;
    this.#lines = [];
    return lines;
  }

  /** Runs one step on a node, and carries out its effects in order. */
  step(node: Node, input: Input): void {
    if (node.paused) {
      node.waiting.push(input);
      if (this.traceLevel === "full") this.print(`${node.name} is paused; waits: ${describeInput(input)}`);
      return;
    }
    node.step(input, this.nowMs, (cause, effects) => {
      const from = node.options.self;
      const outcomes = effects.send.map(({ to, message }) => this.network.send({ from, to, message }));
      this.#trace(node, cause, effects, outcomes);
    });
  }

  tick(node: Node): void {
    this.step(node, { kind: "tick" });
  }

  deliver(flight: Flight): void {
    const { from, to, message } = flight;
    // A member that was just added may not have started yet.
    const node = this.#nodes.get(to.name);
    if (node?.running === true) return this.step(node, { kind: "message", from, message });
    if (this.traceLevel === "full") this.print(`${to.name} is down; lost: ${describeMessage(message)}`);
  }

  /** Delivers all messages in flight and all that they trigger, in order and without advancing time. */
  settle(): void {
    for (let steps = 0; ; steps += 1) {
      const [flight] = this.network.take({ from: null, to: null, kind: null }, 1);
      if (flight === undefined) return;
      assert(steps < MAX_STEPS_PER_INSTANT, "the message exchange at one instant terminates");
      this.deliver(flight);
    }
  }

  /** Advances time, ticking each node when it is due. With `deliver`, messages arrive without delay. */
  runUntil(untilMs: number, deliver: boolean): void {
    if (untilMs < this.nowMs) throw new ScriptError(`the time is already ${ms(this.nowMs)}`);
    for (;;) {
      if (deliver) this.settle();
      const awake = this.nodes.filter(({ paused }) => !paused);
      const first = nextToWake(awake, this.nowMs);
      if (first === undefined || first.atMs > untilMs) break;
      this.nowMs = Math.max(this.nowMs, first.atMs);
      this.tick(first.driver);
    }
    this.nowMs = untilMs;
  }

  /** The members that currently consider themselves the holder. */
  get holders(): readonly string[] {
    return this.#namesWhere((node) => node.view(this.nowMs).held !== null);
  }

  get leaders(): readonly string[] {
    return this.#namesWhere((node) => node.view(this.nowMs).role === "leader");
  }

  #namesWhere(predicate: (node: Node) => boolean): readonly string[] {
    return this.nodes.filter((node) => node.running && predicate(node)).map((node) => node.name);
  }

  #trace(node: Node, input: Input, effects: Effects, outcomes: readonly string[]): void {
    const heading = `${ms(this.nowMs)} ${node.name} ${describeInput(input)}`;
    const { persist, snapshot, send, apply, events } = effects;
    if (this.traceLevel === "quiet") return;
    if (this.traceLevel === "events") {
      const traced = events.filter((event) => event.kind !== "renewed");
      for (const event of traced) this.print(`${ms(this.nowMs)} ${node.name} ${describeEvent(event)}`);
      return;
    }
    // A completed write without effects, as on a follower, is not worth tracing.
    if (input.kind === "persisted" && hasNoEffects(effects)) return;
    this.print(heading);
    if (persist !== null) this.print(`  persist ${describePersist(persist)}`);
    if (snapshot !== null) this.print(`  snapshot ${describeSnapshot(snapshot)}`);
    for (const [at, { to, message }] of send.entries()) {
      const outcome = present(outcomes[at], "each message has an outcome");
      this.print(`  send ${to.name} ${describeMessage(message)}${outcome === "sent" ? "" : ` (${outcome})`}`);
    }
    if (apply.length > 0) this.print(`  apply ${describeEntries(apply)}`);
    for (const event of events) this.print(`  event ${describeEvent(event)}`);
    if (hasNoEffects(effects)) this.print("  nothing");
  }
}
