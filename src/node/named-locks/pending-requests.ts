/**
 * Which processes of this pod ask for which named locks: they outlive a group, and are asked again in the next one.
 *
 * A process that asks no more leaves the line. What it has is given back when it has stopped: it says so, or it is gone
 * and every deadline that it was told has passed (C4 and C5 of docs/reference/writing-a-client.md).
 *
 * A client that has disconnected, or whose long poll has timed out, has probably given up. A lock that was granted to
 * it would be idle until the ask expires, and meanwhile the next waiters would time out too. Such a client is therefore
 * suspended: it keeps its place in the queue, but is passed over until its next request.
 *
 * Each ask has its own deadline, so the cost of a request or a disconnect does not depend on the pod's other locks.
 */
import { DeadlineQueue } from "../../base/deadline-queue.ts";
import { WAITER_TIMEOUT_MS } from "../../base/limits.ts";
import { type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { LocalHold } from "../../lock-protocol/effect.ts";
import { readShareName } from "../../lock-protocol/name.ts";
import type { Clock } from "../../ports/clock.ts";
import type { ClientSessions } from "../client-sessions.ts";
import type { NamedLockDriver } from "./driver.ts";

/** The shortest interval of the timer, so that many deadlines in quick succession share one wake-up. */
const REST_MS = 20;

const NEW = { isSuspended: false, hasDisconnected: false };

export interface PendingRequest {
  readonly name: string;
  /** As src/lock-protocol has it: "" for all processes without a name. */
  readonly client: string;
  wants: "lock" | "look";
  readonly since: MonotonicMs;
  askedAt: MonotonicMs;
  isSuspended: boolean;
  /** Its client has disconnected before. One that returns opens a connection per request, as curl does. */
  hasDisconnected: boolean;
}

export class PendingRequests {
  readonly processes: ClientSessions;
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** By `keyOf`. An ask stays for as long as its client holds a lock through it. */
  readonly #requests = new Map<string, PendingRequest>();
  /** The number of pending requests, by `keyOf`. A request may outlast its ask and create another. */
  readonly #pending = new Map<string, number>();
  /** When each ask is reviewed next. */
  readonly #reviews = new DeadlineQueue<PendingRequest>();
  /** By client: the asks that were last reviewed or requested while the client was connected. */
  readonly #connected = new Map<string, Set<PendingRequest>>();
  #driver: NamedLockDriver | null = null;
  #listener: (names: readonly string[], news: "change" | "answer") => void = () => undefined;
  #timer: { readonly at: MonotonicMs; readonly cancel: () => void } | null = null;
  #isDraining = false;
  /** The deadline of the latest drain. It also applies to holds that are still draining after that drain has ended. */
  #drainUntil = Infinity;

  /** @param timeoutMs one that has not asked for a lock for so long does not use it; 0: it does */
  constructor(clock: Clock, processes: ClientSessions, timeoutMs: number) {
    this.#clock = clock;
    this.processes = processes;
    this.#timeoutMs = timeoutMs === 0 ? Infinity : timeoutMs;
  }

  get driver(): NamedLockDriver | null {
    return this.#driver;
  }

  /** Processes of this pod would hear something else of these locks than before, or have their first answer. */
  subscribe(listener: (names: readonly string[], news: "change" | "answer") => void): void {
    this.#listener = listener;
  }

  notify(names: readonly string[], news: "change" | "answer"): void {
    this.#listener(names, news);
  }

  has(name: string, client: string): boolean {
    return this.#requests.has(keyOf(name, client));
  }

  get all(): Iterable<PendingRequest> {
    return this.#requests.values();
  }

  get size(): number {
    return this.#requests.size;
  }

  /** This pod is in a group, or in none any more. */
  attach(room: NamedLockDriver | null): void {
    const names = new Set([...this.#requests.values()].map(({ name }) => name));
    this.#driver = room;
    if (this.#isDraining) room?.step({ kind: "setEligible", eligible: false });
    for (const { name, client, wants, isSuspended } of this.#requests.values()) {
      if (!isSuspended) room?.step({ kind: "request", name, client, wants });
    }
    this.notify([...names], "change");
  }

  /** A connection of the client is open until the returned function is called, once. */
  connects(client: string): () => void {
    const close = this.processes.trackConnection(client);
    return () => {
      close();
      if (this.processes.isConnected(client)) return;
      const asks = this.#connected.get(client) ?? [];
      this.#connected.delete(client);
      for (const ask of asks) {
        if (!ask.hasDisconnected) this.suspend(ask.name, client);
        ask.hasDisconnected = true;
        if (this.has(ask.name, client)) this.#review(ask, this.#clock.monotonic());
      }
    };
  }

  add(name: string, client: string, wants: PendingRequest["wants"], now: Now): void {
    const key = keyOf(name, client);
    const askedAt = now.monotonicMs;
    const ask = this.#requests.get(key) ?? { name, client, wants, since: askedAt, askedAt, ...NEW };
    ask.wants = wants;
    ask.askedAt = askedAt;
    ask.isSuspended = false;
    this.#requests.set(key, ask);
    this.#schedule(ask, askedAt + WAITER_TIMEOUT_MS, askedAt);
    // Who has it asks often.
    if (this.#driver?.holdOf(name)?.client !== client)
      this.#driver?.step({ kind: "request", name, client, wants }, now);
  }

  /** A question waits for its answer until the returned function is called, once. */
  waits(name: string, client: string): () => void {
    const key = keyOf(name, client);
    this.#pending.set(key, (this.#pending.get(key) ?? 0) + 1);
    return () => {
      const left = (this.#pending.get(key) ?? 0) - 1;
      if (left > 0) this.#pending.set(key, left);
      else this.#pending.delete(key);
      const ask = this.#requests.get(key);
      if (ask === undefined) return;
      ask.askedAt = this.#clock.monotonic();
      if (!this.processes.isConnected(client)) this.#review(ask, ask.askedAt);
    };
  }

  isPending(name: string, client: string): boolean {
    return this.#pending.has(keyOf(name, client));
  }

  /** Has no effect while another request of the client for the same lock is pending. */
  suspend(name: string, client: string): void {
    const ask = this.#requests.get(keyOf(name, client));
    if (ask === undefined || ask.isSuspended || this.isPending(name, client)) return;
    ask.isSuspended = true;
    this.#driver?.step({ kind: "suspend", name, client });
    // No deadline was issued for these, so nothing can be running under them.
    for (const hold of this.#holdsOf(ask)) if (hold.issuedDeadline === null) this.release(hold, 0);
  }

  /** The client leaves the queue. It keeps the locks that it holds, and its share gets no more. */
  cancel(name: string, client: string): void {
    const ask = this.#requests.get(keyOf(name, client));
    if (ask === undefined) return;
    if (this.#holdsOf(ask).length === 0) this.#delete(ask);
    else if (readShareName(name) !== null) ask.wants = "look";
    this.#driver?.step({ kind: "cancel", name, client });
  }

  /** The process that had it has stopped. One that asks for a share goes on to do so. */
  release({ name, askedAs, client, token }: LocalHold, keepMs: number): void {
    const ask = askedAs === name ? this.#requests.get(keyOf(name, client)) : undefined;
    if (ask !== undefined) this.#delete(ask);
    this.#driver?.step({ kind: "release", name, token, keepMs });
  }

  /**
   * The pod gives up its locks: no process gets one or is told a deadline. Each lock moves as soon as its process says
   * that it has stopped, at the latest when the drain time and its deadline have passed.
   */
  drain(timeoutMs: number): void {
    const until = this.#clock.monotonic() + timeoutMs;
    this.#drainUntil = this.#isDraining ? Math.min(until, this.#drainUntil) : until;
    this.#isDraining = true;
    this.#driver?.step({ kind: "setEligible", eligible: false });
    for (const ask of this.#requests.values()) this.#review(ask, this.#clock.monotonic());
  }

  /** The pod may acquire locks again. Those that it held during the drain are still released. */
  endDrain(): void {
    this.#isDraining = false;
    this.#driver?.step({ kind: "setEligible", eligible: true });
  }

  /** Releases the holds of the ask that have ended, and removes the ask if its client has stopped polling. */
  #review(ask: PendingRequest, now: MonotonicMs): void {
    const { name, client, wants, askedAt } = ask;
    const key = keyOf(name, client);
    // A grant or a lapse does not trigger a review, so no ask goes unreviewed for longer than this.
    let next = now + WAITER_TIMEOUT_MS;
    let isHolding = false;
    for (const hold of this.#holdsOf(ask)) {
      const end = this.#endOf(hold, ask);
      if (end <= now) this.release(hold, 0);
      else [next, isHolding] = [Math.min(next, end), true];
    }
    const expiresAt = this.#pending.has(key) ? Infinity : askedAt + WAITER_TIMEOUT_MS;
    if (expiresAt > now) next = Math.min(next, expiresAt);
    else if (!isHolding || (wants === "lock" && readShareName(name) !== null)) this.cancel(name, client);
    if (this.#requests.has(key)) this.#schedule(ask, next, now);
  }

  #holdsOf({ name, client }: PendingRequest): readonly LocalHold[] {
    return this.#driver?.holdsOf(name, client) ?? [];
  }

  /** When this hold is given back, if nothing is heard of its process until then. */
  #endOf({ issuedDeadline: toldUntil, isDraining }: LocalHold, { name, client, askedAt }: PendingRequest): number {
    if (toldUntil === null && isDraining) return -Infinity;
    const drained = isDraining ? Math.max(this.#drainUntil, toldUntil ?? 0) : Infinity;
    if (this.#pending.has(keyOf(name, client))) return drained;
    // Nobody works under a lock that nobody was told of.
    if (toldUntil === null) return Math.min(drained, askedAt + WAITER_TIMEOUT_MS);
    const unusedAt = Math.max(toldUntil, askedAt + this.#timeoutMs);
    return Math.min(drained, unusedAt, this.processes.expiresAt(client, toldUntil) ?? Infinity);
  }

  #delete(ask: PendingRequest): void {
    this.#requests.delete(keyOf(ask.name, ask.client));
    this.#reviews.delete(ask);
    this.#connected.get(ask.client)?.delete(ask);
  }

  /** The ask is reviewed by `at`, or earlier if its client disconnects. */
  #schedule(ask: PendingRequest, at: number, now: MonotonicMs): void {
    const { client } = ask;
    if (this.processes.isConnected(client)) {
      this.#connected.set(client, (this.#connected.get(client) ?? new Set<PendingRequest>()).add(ask));
    }
    this.#reviews.add(ask, monotonicMs(at));
    this.#setTimer(now);
  }

  #setTimer(now: MonotonicMs): void {
    const { next } = this.#reviews;
    if (next === null) return;
    const at = monotonicMs(Math.max(next, now + REST_MS));
    if (this.#timer !== null && this.#timer.at <= at) return;
    this.#timer?.cancel();
    const cancel = this.#clock.wakeAt(at, () => {
      this.#timer = null;
      const firedAt = this.#clock.monotonic();
      for (const ask of this.#reviews.takeDue(firedAt)) this.#review(ask, firedAt);
      this.#setTimer(firedAt);
    });
    this.#timer = { at, cancel };
  }
}

function keyOf(name: string, client: string): string {
  return `${client} ${name}`;
}
