/**
 * The simulated network, which may drop, duplicate, delay, reorder and replay messages. Each direction of a link can be
 * cut, or clogged so that it queues messages until it is released. Messages sent before a cut still arrive.
 */
import { assert } from "../../../src/base/assert.ts";
import type { Scheduler } from "./scheduler.ts";
import type { Prng } from "./prng.ts";
import type { LinkSettings, Counters } from "../configuration/swarm.ts";

interface Link {
  /** The numbers of active cuts and clogs, which may overlap. */
  cuts: number;
  clogs: number;
  cutAtMs: number;
  cloggedAtMs: number;
  sent: number;
  lastDelivered: number;
  lastArrivalMs: number;
  readonly stuck: (() => void)[];
}

/** The queue capacity of a clogged link. Further messages are dropped. */
const MAX_STUCK = 256;

export class Network {
  readonly #scheduler: Scheduler;
  readonly #prng: Prng;
  readonly #counters: Counters;
  /** A link is created when it is first used, because most pairs of a thousand machines never communicate. */
  readonly #links: readonly (Link | undefined)[][];
  settings: LinkSettings;
  /** The latest scheduled arrival, excluding replays. All messages sent so far have been delivered by then. */
  lastArrivalMs = 0;

  constructor(size: number, settings: LinkSettings, scheduler: Scheduler, prng: Prng, counters: Counters) {
    this.settings = settings;
    this.#scheduler = scheduler;
    this.#prng = prng;
    this.#counters = counters;
    this.#links = Array.from({ length: size }, () => []);
  }

  /**
   * @param deliver called once for each copy that arrives
   * @returns the arrival time of the original; null if the message was dropped or queued
   */
  send(from: number, to: number, deliver: () => void): number | null {
    const link = this.#link(from, to);
    if (link.cuts > 0) return null;
    const { loss, duplicate, replay, replayMs } = this.settings;
    if (this.#prng.happens(loss)) {
      this.#counters.loss += 1;
      return null;
    }
    link.sent += 1;
    if (link.clogs > 0) {
      this.#counters.stuck += 1;
      if (link.stuck.length < MAX_STUCK) link.stuck.push(deliver);
      return null;
    }
    const sequence = link.sent;
    const arrivalMs = this.#scheduleDelivery(link, sequence, 0, deliver);
    if (this.#prng.happens(duplicate)) {
      this.#counters.duplicate += 1;
      this.#scheduleDelivery(link, sequence, 0, deliver);
    }
    if (!this.#prng.happens(replay)) return arrivalMs;
    this.#counters.replay += 1;
    this.#scheduleDelivery(link, sequence, this.#prng.exponential(replayMs), deliver);
    return arrivalMs;
  }

  cut(from: number, to: number): void {
    const link = this.#link(from, to);
    if (link.cuts === 0) link.cutAtMs = this.#scheduler.nowMs;
    link.cuts += 1;
  }

  heal(from: number, to: number): void {
    const link = this.#link(from, to);
    assert(link.cuts > 0, "only a cut link can be healed");
    link.cuts -= 1;
  }

  clog(from: number, to: number): void {
    const link = this.#link(from, to);
    if (link.clogs === 0) link.cloggedAtMs = this.#scheduler.nowMs;
    link.clogs += 1;
  }

  /** Delivers the queued messages in order. */
  release(from: number, to: number): void {
    const link = this.#link(from, to);
    assert(link.clogs > 0, "only a clogged link can be released");
    link.clogs -= 1;
    if (link.clogs > 0) return;
    const first = link.sent - link.stuck.length;
    for (const [position, deliver] of link.stuck.splice(0).entries()) {
      this.#scheduleDelivery(link, first + position + 1, 0, deliver, true);
    }
  }

  isOpen(from: number, to: number): boolean {
    return !isClosed(this.#link(from, to));
  }

  /** The last true time at which this direction of the link was open. */
  openUntilMs(from: number, to: number): number {
    const { cuts, clogs, cutAtMs, cloggedAtMs } = this.#link(from, to);
    if (cuts > 0) return cutAtMs;
    return clogs > 0 ? cloggedAtMs : this.#scheduler.nowMs;
  }

  #scheduleDelivery(
    link: Link,
    sequence: number,
    extraMs: number,
    deliver: () => void,
    inOrder = this.settings.ordered,
  ): number {
    const { latencyMs, jitterMs, longDelay, longDelayMs } = this.settings;
    let arrivalMs = this.#scheduler.nowMs + latencyMs + this.#prng.exponential(jitterMs) + extraMs;
    if (this.#prng.happens(longDelay)) {
      this.#counters.longDelay += 1;
      arrivalMs += this.#prng.between(0, longDelayMs);
    }
    if (inOrder) arrivalMs = Math.max(arrivalMs, link.lastArrivalMs);
    if (extraMs === 0) link.lastArrivalMs = Math.max(arrivalMs, link.lastArrivalMs);
    if (extraMs === 0) this.lastArrivalMs = Math.max(arrivalMs, this.lastArrivalMs);
    this.#scheduler.at(arrivalMs, () => {
      // Replays that are due after the fault phase are dropped.
      if (extraMs > 0 && this.settings.replay === 0) return;
      if (sequence < link.lastDelivered) this.#counters.reorder += 1;
      else link.lastDelivered = sequence;
      deliver();
    });
    return arrivalMs;
  }

  #link(from: number, to: number): Link {
    const links = this.#links[from];
    assert(links !== undefined && to < this.#links.length, "both machines must exist");
    return (links[to] ??= newLink());
  }
}

function newLink(): Link {
  return { cuts: 0, clogs: 0, cutAtMs: 0, cloggedAtMs: 0, sent: 0, lastDelivered: 0, lastArrivalMs: 0, stuck: [] };
}

function isClosed({ cuts, clogs }: Link): boolean {
  return cuts > 0 || clogs > 0;
}
