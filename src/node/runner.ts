/**
 * The event loop of the Raft core. It feeds inputs to the core one at a time, and executes the effects under the
 * durability rules in src/core/raft/effect.ts.
 *
 * Log writes proceed in the background, like the asynchronous storage writes of etcd, so heartbeats and their replies
 * continue during a sync. The loop waits for the disk, and queues its inputs, in two cases only:
 * - A step has changed the term or the vote, or has promised a longer unstretched lease. All messages depend on these.
 * - A sync has stalled. The node then falls silent, so that the group replaces it.
 */
import { type Member, type MonotonicMs, monotonicMs, type Now } from "../base/types.ts";
import type { LeaseTiming } from "../core/lease/timing.ts";
import type { Core } from "../core/raft/core.ts";
import { blocksMessages, durablePart } from "../core/raft/durability.ts";
import type { Effects, Input } from "../core/raft/effect.ts";
import type { CoreSnapshot, Entry } from "../core/raft/entry.ts";
import type { Message } from "../core/raft/message.ts";
import type { Clock } from "../ports/clock.ts";
import type { Storage } from "../ports/storage.ts";
import { HeldMessages, withFreshOrigin } from "./held-messages.ts";
import { WriteQueue } from "./write-queue.ts";

/**
 * Maximum interval between a member's timer wakeups, so that a process stall shows up in the timer lag metric. Each
 * wakeup costs 0.2 ms of CPU, and a stall shorter than this does not endanger the lease.
 */
export const MAX_SLEEP_MS = 500;
/** A sync that takes less than this part of a heartbeat interval is too short to affect any timeout. */
const SLOW_SYNC_HEARTBEATS = 1 / 20;
/** A write has stalled after this many lease durations. A leader with such a disk could not change the membership. */
const STALLED_WRITE_LEASES = 3;

export interface RunnerOptions {
  readonly core: Core;
  readonly clock: Clock;
  readonly timing: LeaseTiming;
  readonly maxInputQueue: number;
  readonly storage: Pick<Storage, "append">;
  readonly saveSnapshot: (snapshot: CoreSnapshot) => Promise<void>;
  readonly send: (to: Member, message: Message) => void;
  /** The default lock has been acquired. Called before all other effects, because a long poll may be waiting. */
  readonly onAcquired: () => void;
  /** Called after each batch of steps. The entries that they appended may not be durable yet. */
  readonly afterBatch: (batch: readonly Effects[], now: Now, inputs: readonly Input[]) => void;
  /** Called when storage or the protocol has failed. The process must exit. */
  readonly fail: (error: unknown) => void;
}

interface QueuedInput {
  readonly input: Input;
  readonly done?: () => void;
}

export class CoreRunner {
  readonly #options: RunnerOptions;
  readonly #writes: WriteQueue;
  readonly #held: HeldMessages;
  readonly #slowSyncMs: number;
  #queue: QueuedInput[] = [];
  #busy = false;
  #running: Promise<void> = Promise.resolve();
  #stopped = false;
  #failed = false;
  #timer: { readonly at: MonotonicMs; readonly isAwaited: boolean; readonly cancel: () => void } | null = null;

  constructor(options: RunnerOptions) {
    const { core, clock, timing, storage, saveSnapshot, send } = options;
    this.#options = options;
    this.#slowSyncMs = SLOW_SYNC_HEARTBEATS * timing.heartbeatIntervalMs;

    this.#writes = new WriteQueue({
      clock,
      hardState: core.hardState,
      storage,
      saveSnapshot,
      onDurable: (last) => this.#onDurable(last),
      fail: (error) => this.#fail(error),
    });

    this.#held = new HeldMessages({
      clock,
      holdMs: this.#slowSyncMs,
      durablePart: (message) => {
        const voters = Math.min(core.configuration.voters.length, core.committedConfiguration.voters.length);
        return durablePart(message, this.#writes.unsynced, voters, this.#writes.snapshotIndex);
      },
      send,
    });
  }

  start(): void {
    this.#arm(this.#options.clock.now());
  }

  /** Enqueues an input, or returns false if the queue is full. Use it only for inputs that their source repeats. */
  offer(input: Input): boolean {
    if (this.#queue.length >= this.#options.maxInputQueue) return false;
    this.#enqueue({ input });
    return true;
  }

  /** Enqueues an input regardless of the queue limit. Resolves after its batch, like `afterBatch`. */
  perform(input: Input): Promise<void> {
    return new Promise((resolve) => this.#enqueue({ input, done: resolve }));
  }

  /** How long the current disk sync has been running, or 0 if there is none. */
  syncingMs(now: MonotonicMs): number {
    return this.#writes.syncingMs(now);
  }

  /** The duration of the last sync, or that of the current one if it is already longer. */
  recentSyncMs(now: MonotonicMs): number {
    return Math.max(this.#writes.lastSyncMs, this.syncingMs(now));
  }

  /** Waits for the current batch and all writes. Queued inputs are dropped, and their promises resolve. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#timer = null;
    await this.#running;
    await this.#writes.flush();
    for (const queued of this.#queue.splice(0)) queued.done?.();
  }

  #enqueue(queued: QueuedInput, position = this.#queue.length): void {
    if (this.#stopped) return queued.done?.();
    this.#queue.splice(position, 0, queued);
    // `#running` cannot serve as the guard: it is not yet assigned when a callback of the first batch enqueues an
    // input.
    if (!this.#busy) this.#running = this.#run();
  }

  async #run(): Promise<void> {
    this.#busy = true;
    try {
      let now: Now;
      do now = await this.#runBatch();
      while (this.#queue.length > 0 && !this.#stopped);
      this.#arm(now);
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#busy = false;
    }
  }

  #fail(error: unknown): void {
    this.#stopped = true;
    this.#failed = true;
    this.#held.discard();
    this.#options.fail(error);
  }

  async #runBatch(): Promise<Now> {
    const { core, clock, timing, send, onAcquired, afterBatch } = this.#options;
    const batch = this.#queue;
    this.#queue = [];

    // Promises are measured from the receipt of a message, so this time must not precede any arrival (L2, L5).
    const steppedAt = clock.now();
    const inputs = batch.map(({ input }) => input);
    const results = inputs.map((input) => core.step(input, steppedAt));

    // Holding the lock never depends on a write of this batch (L6, L7).
    if (results.some(({ events }) => events.some(({ kind }) => kind === "holding"))) {
      onAcquired();
      // Yield, because listeners are notified in a microtask.
      await Promise.resolve();
    }

    const messages = results.flatMap((result) => result.send);
    for (const effects of results) this.#writes.add(effects);
    const isBlocked = blocksMessages(this.#writes.hardState, this.#writes.unsynced, core.requiredPromiseMs);
    const isStalled = this.syncingMs(steppedAt.monotonicMs) > STALLED_WRITE_LEASES * timing.leaseDurationMs;

    let now = steppedAt;
    if (isBlocked || isStalled) {
      await this.#writes.flush();
      if (this.#failed) return now;
      now = clock.now();
      const waitedMs = now.monotonicMs - steppedAt.monotonicMs;
      if (waitedMs > this.#slowSyncMs) this.#enqueue({ input: { kind: "waitedForDisk", waitedMs } }, 0);
      for (const { to, message } of messages) send(to, withFreshOrigin(withRemainingPromise(message, waitedMs), clock));
    } else {
      for (const outgoing of messages) this.#held.sendOrHold(outgoing);
      void this.#writes.flush();
    }

    afterBatch(results, now, inputs);
    for (const queued of batch) queued.done?.();
    return now;
  }

  #onDurable(last: Entry | null): void {
    this.#held.release();
    if (last !== null) this.#enqueue({ input: { kind: "persisted", index: last.index, term: last.term } }, 0);
  }

  /**
   * Arms a single timer for the core's next deadline. When a heartbeat postpones that deadline, the timer is left in
   * place and the deadline is recomputed when it fires. The timer also fires every MAX_SLEEP_MS, without stepping the
   * core, so that a stalled process can be detected.
   */
  #arm(now: Now): void {
    if (this.#stopped) return;
    const { core, clock } = this.#options;
    const due = core.wakeAt(now);
    const isAwaited = due === core.holdsAt;
    const at = isAwaited ? due : monotonicMs(Math.min(due, now.monotonicMs + MAX_SLEEP_MS));
    if (this.#timer !== null && this.#timer.at <= at && (this.#timer.isAwaited || !isAwaited)) return;
    this.#timer?.cancel();
    const onTimer = (): void => {
      this.#timer = null;
      if (at < due) this.#rearm();
      else this.offer({ kind: "tick" });
    };
    this.#timer = { at, isAwaited, cancel: clock.wakeAt(at, onTimer, isAwaited) };
  }

  #rearm(): void {
    try {
      this.#arm(this.#options.clock.now());
    } catch (error) {
      this.#fail(error);
    }
  }
}

/** A vote that has waited for the disk reports the promise that remains at send time, so the winner waits less (L5). */
function withRemainingPromise(message: Message, waitedMs: number): Message {
  if (message.kind !== "voteReply") return message;
  return { ...message, remainingMs: Math.max(0, message.remainingMs - waitedMs) };
}
