/**
 * The event loop of the Raft core. It feeds inputs to the core one at a time and executes the effects in order:
 * persist, send, notify. Inputs that arrive during a disk sync form the next batch and share one sync (group commit).
 *
 * Invariant: no message or notification leaves before the writes of its own step and all earlier steps are durable.
 * There are two exceptions:
 * - The application is notified immediately when the lock is acquired.
 * - A Raft leader replicates entries in parallel with its own write (Ongaro's dissertation, section 10.2.1). This never
 *   applies to a batch that persists a term, a vote, a promise or a membership change.
 */
import { MAX_SLEEP_MS } from "../base/limits.ts";
import { logIndex, type Member, type MonotonicMs, monotonicMs, type Now } from "../base/types.ts";
import type { Clock } from "../ports/clock.ts";
import type { Append, Storage } from "../ports/storage.ts";
import type { Core } from "../raft/core.ts";
import type { Effects, Input, Outgoing } from "../raft/effect.ts";
import type { CoreSnapshot, Entry } from "../raft/entry.ts";
import type { Message } from "../raft/message.ts";

export interface RunnerOptions {
  readonly core: Core;
  readonly clock: Clock;
  readonly maxInputQueue: number;
  readonly storage: Pick<Storage, "append">;
  readonly saveSnapshot: (snapshot: CoreSnapshot) => Promise<void>;
  readonly send: (to: Member, message: Message) => void;
  /** The default lock has been acquired. Called before all other effects, because a long poll may be waiting. */
  readonly onAcquired: () => void;
  /** Called after each batch, once its writes are durable and its messages have been sent. */
  readonly afterBatch: (batch: readonly Effects[], now: Now) => void;
  /** Called when storage or the protocol has failed. The process must exit. */
  readonly fail: (error: unknown) => void;
}

interface QueuedInput {
  readonly input: Input;
  readonly done?: () => void;
}

export class CoreRunner {
  readonly #options: RunnerOptions;
  #queue: QueuedInput[] = [];
  #busy = false;
  #running: Promise<void> = Promise.resolve();
  #stopped = false;
  #timer: { readonly at: MonotonicMs; readonly isAwaited: boolean; readonly cancel: () => void } | null = null;
  #syncingSince: MonotonicMs | null = null;

  constructor(options: RunnerOptions) {
    this.#options = options;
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

  /** Enqueues an input regardless of the queue limit. Resolves once its effects have been executed. */
  perform(input: Input): Promise<void> {
    return new Promise((resolve) => this.#enqueue({ input, done: resolve }));
  }

  /** How long the current disk sync has been running, or 0 if there is none. */
  syncingMs(now: MonotonicMs): number {
    return this.#syncingSince === null ? 0 : now - this.#syncingSince;
  }

  /** Waits for the current batch. Inputs that are still queued are dropped, and their promises resolve. */
  async stop(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#timer = null;
    await this.#running;
    for (const queued of this.#queue.splice(0)) queued.done?.();
  }

  #enqueue(queued: QueuedInput): void {
    if (this.#stopped) return queued.done?.();
    this.#queue.push(queued);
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
    this.#options.fail(error);
  }

  async #runBatch(): Promise<Now> {
    const { core, clock, storage, saveSnapshot, send, onAcquired, afterBatch } = this.#options;
    const batch = this.#queue;
    this.#queue = [];
    // Promises are measured from the receipt of a message, so this time must not precede any arrival (L2, L5).
    const steppedAt = clock.now();
    const results = batch.map(({ input }) => core.step(input, steppedAt));
    // Holding the lock never depends on a write of this batch (L6, L7).
    if (results.some(({ events }) => events.some(({ kind }) => kind === "holding"))) {
      onAcquired();
      // Yield, because listeners are notified in a microtask.
      await Promise.resolve();
    }
    const messages = results.flatMap((result) => result.send);
    const writes = writesOf(results);
    // Two voters never send early. Otherwise an entry that the leader loses in a crash could survive only on the other
    // voter, which may be leaving the group.
    const maySendEarly = writes.length > 0 && core.configuration.voters.length > 2 && writes.every(allowsEarlySend);
    const isEarly = ({ message }: Outgoing): boolean => message.kind === "appendRequest" && maySendEarly;
    for (const { to, message } of messages.filter(isEarly)) send(to, message);
    for (const write of writes) {
      this.#syncingSince = clock.monotonic();
      if (write.kind === "snapshot") await saveSnapshot(write.snapshot);
      else await storage.append(write.append);
      this.#syncingSince = null;
    }
    const last = results.flatMap(({ persist }) => persist?.entries ?? []).at(-1);
    if (last !== undefined) this.#queue.unshift({ input: { kind: "persisted", index: last.index, term: last.term } });
    const now = writes.length > 0 ? clock.now() : steppedAt;
    const remaining = messages.filter((outgoing) => !isEarly(outgoing));
    for (const { to, message } of remaining) send(to, refreshTimestamps(message, steppedAt, now));
    afterBatch(results, now);
    for (const queued of batch) queued.done?.();
    return now;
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

type Write =
  { readonly kind: "append"; readonly append: Append } | { readonly kind: "snapshot"; readonly snapshot: CoreSnapshot };

/**
 * Accounts for the time that a reply has waited for the disk. A vote reports the promise that remains at send time, so
 * the candidate waits less (L5). An append reply gets a fresh origin timestamp, so more of the lease remains after a
 * handover (L7).
 */
function refreshTimestamps(message: Message, steppedAt: Now, now: Now): Message {
  if (now === steppedAt) return message;
  if (message.kind === "voteReply") {
    const remainingMs = message.remainingMs - (now.monotonicMs - steppedAt.monotonicMs);
    return { ...message, remainingMs: Math.max(0, remainingMs) };
  }
  return message.kind === "appendReply" ? { ...message, origin: { ...message.origin, at: now.holderMs } } : message;
}

/**
 * Whether appends may be sent before this write is durable. A membership change must wait: if the leader lost it, a
 * voter that has it might no longer count as a voter and could block elections.
 */
function allowsEarlySend(write: Write): boolean {
  if (write.kind === "snapshot") return false;
  const { hardState, truncateAfter, entries } = write.append;
  return hardState === undefined && truncateAfter === undefined && entries.every(({ kind }) => kind !== "config");
}

/**
 * The writes of a batch, in order. A snapshot follows the append of its own step, and appends between snapshots are
 * merged.
 */
function writesOf(results: readonly Effects[]): readonly Write[] {
  const writes: Write[] = [];
  let start = 0;
  const appendUpTo = (end: number): void => {
    const append = mergeAppends(results.slice(start, end));
    if (append !== null) writes.push({ kind: "append", append });
    start = end;
  };
  for (const [position, { snapshot }] of results.entries()) {
    if (snapshot === null) continue;
    appendUpTo(position + 1);
    writes.push({ kind: "snapshot", snapshot });
  }
  appendUpTo(results.length);
  return writes;
}

/** Merges the appends of several steps into one with the same result as persisting each in turn. */
export function mergeAppends(results: readonly Effects[]): Append | null {
  const appends = results.flatMap(({ persist }) => (persist === null ? [] : [persist]));
  const first = appends[0];
  if (first === undefined || appends.length === 1) return first ?? null;
  let entries: readonly Entry[] = [];
  let truncateAfter = Number.POSITIVE_INFINITY;
  for (const append of appends) {
    const { truncateAfter: keepUpTo } = append;
    if (keepUpTo !== undefined) {
      // Entries that this batch added are not on disk yet, so dropping them needs no truncation there.
      const onDisk = (entries[0]?.index ?? Number.POSITIVE_INFINITY) - 1;
      if (keepUpTo < onDisk) truncateAfter = Math.min(truncateAfter, keepUpTo);
      entries = entries.filter((entry) => entry.index <= keepUpTo);
    }
    entries = [...entries, ...append.entries];
  }
  const hardState = appends.findLast((append) => append.hardState !== undefined)?.hardState;
  return {
    ...(hardState === undefined ? {} : { hardState }),
    ...(Number.isFinite(truncateAfter) ? { truncateAfter: logIndex(truncateAfter) } : {}),
    entries,
  };
}
