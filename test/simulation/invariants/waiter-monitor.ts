/**
 * Checks that every waiter for a named lock makes progress while the group is healthy. A lock must not stay unused
 * while a client waits for it, and a waiter is served within a bounded number of turns and a bounded time.
 */
import { MAX_WAITER_BYPASSES } from "../../../src/base/limits.ts";
import { describeNodes } from "./liveness.ts";
import { LONGEST_HOLD_PACES } from "../workloads/lock-load.ts";
import { isServed, responseMs } from "./lock-service.ts";
import { KEEP_PACES, type LockUser, type Wait } from "../workloads/lock-user.ts";
import { check } from "./violation.ts";
import type { World } from "../engine/world.ts";

/** The record of a wait that has lasted long enough for the leader to know of it. */
interface Queueing {
  /** How often the lock had been granted by then. */
  readonly grants: number;
  /** The most waiters that the lock has had since, in the group, in the waiter's own pod, and without `fifo`. */
  waiters: number;
  localWaiters: number;
  balancedWaiters: number;
}

export class WaiterMonitor {
  readonly #world: World;
  readonly #users: () => readonly LockUser[];
  #queueing = new WeakMap<Wait, Queueing>();
  /** Waits count from this instant at the earliest, in true time. */
  #fromMs: number;
  /** Set when a wait exceeds its bounds, which ends the seed unless only other rules are checked. */
  #isOverdue = false;

  constructor(world: World, users: () => readonly LockUser[]) {
    this.#world = world;
    this.#users = users;
    this.#fromMs = world.scheduler.nowMs;
  }

  /** The waits in the pods that the leader can serve. */
  get waits(): readonly Wait[] {
    const served = new Set(this.#world.machines.filter((machine) => isServed(this.#world, machine)));
    return this.#users().flatMap(({ machine, waiting }) => (waiting !== null && served.has(machine) ? waiting : []));
  }

  /** Declares that any lock may be unavailable until the given time. */
  excuseUntil(untilMs: number): void {
    this.#fromMs = Math.max(this.#fromMs, untilMs);
    this.#queueing = new WeakMap();
  }

  /** Runs the world until the given time, and checks the waiters meanwhile. */
  runUntil(untilMs: number): void {
    const { scheduler } = this.#world;
    while (scheduler.nowMs < untilMs) {
      const idleBoundMs = responseMs(this.#world);
      this.#world.runUntil(Math.min(untilMs, scheduler.nowMs + idleBoundMs / 4));
      if (scheduler.nowMs <= this.#fromMs) continue;
      const { waits } = this;
      for (const wait of waits) this.#check(wait, waits, idleBoundMs);
    }
  }

  /** Runs until no excuse applies, for `durationMs` more, and until the clients that are waiting by then are served. */
  observe(durationMs: number): void {
    const { scheduler } = this.#world;
    const untilMs = Math.max(scheduler.nowMs, this.#fromMs) + durationMs;
    this.runUntil(untilMs);
    while (!this.#isOverdue && this.waits.some(({ sinceMs }) => sinceMs < untilMs)) {
      this.runUntil(scheduler.nowMs + responseMs(this.#world) / 4);
    }
  }

  #check(wait: Wait, waits: readonly Wait[], idleBoundMs: number): void {
    const { scheduler, checks, swarm } = this.#world;
    const { machine, lock, slots, sinceMs } = wait;
    const waitedMs = scheduler.nowMs - Math.max(sinceMs, this.#fromMs);
    if (waitedMs <= idleBoundMs) return;
    const grants = slots.reduce((sum, slot) => sum + checks.namedLocks.grantsOf(slot), 0);
    const queueing = this.#queueing.get(wait) ?? { grants, waiters: 0, localWaiters: 0, balancedWaiters: 0 };
    this.#queueing.set(wait, queueing);
    const rivals = waits.filter((other) => other.slots[0] === slots[0]);
    queueing.waiters = Math.max(queueing.waiters, rivals.length);
    queueing.localWaiters = Math.max(queueing.localWaiters, rivals.filter((other) => other.machine === machine).length);
    queueing.balancedWaiters = Math.max(queueing.balancedWaiters, rivals.filter(({ isFifo }) => !isFifo).length);
    const [turns, maxTurns] = [grants - queueing.grants, turnBound(queueing)];
    const holdMs = (LONGEST_HOLD_PACES + KEEP_PACES) * swarm.paceMs + 2 * swarm.wallErrorMs;
    const turnMs = holdMs / (1 - swarm.driftBound) + idleBoundMs;
    const busyUntilMs = Math.min(...slots.map((slot) => checks.namedLocks.busyUntilMs(slot)));
    const idleMs = Math.max(0, Math.min(waitedMs, scheduler.nowMs - busyUntilMs));
    const isOverdue = turns > maxTurns || waitedMs > (maxTurns + 1) * turnMs;
    this.#isOverdue ||= isOverdue;
    check(
      idleMs <= idleBoundMs && !isOverdue,
      busyUntilMs < this.#fromMs ? "named liveness" : "starvation",
      () =>
        `a client on n${machine.position} has waited ${waitedMs.toFixed(0)} ms and ${turns} turns (at most ` +
        `${maxTurns}) for ${lock}, which has been unused for ${idleMs.toFixed(0)} ms (at most ` +
        `${idleBoundMs.toFixed(0)}); ${describeNodes(this.#world)}`,
    );
  }
}

/**
 * Processes are served in order of arrival, so a round gives each waiter and the holder one turn. A process queues
 * again after each of its turns, so a request may need one round for each waiter in its pod. One more round allows for
 * clock drift, which distorts the reported waiting times. Balancing may pass over each waiter without `fifo` a few
 * times (P1).
 */
function turnBound({ waiters, localWaiters, balancedWaiters }: Queueing): number {
  return (localWaiters + 1) * (waiters + 1) + MAX_WAITER_BYPASSES * balancedWaiters;
}
