/**
 * Reads and writes the group lease, one request at a time, as policy.ts decides (docs/internals/group-lease.md#g1).
 * The time of a request is noted before it is sent.
 *
 * The wait for answers of the group lease's store, which a pod that has to end gives up: one may take long.
 */
import { present } from "../../base/assert.ts";
import { type ErrorCode, TenureError } from "../../base/errors.ts";
import { type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { Clock } from "../../ports/clock.ts";
import type { GroupLeaseStore, GroupObject, GroupRecord } from "../../ports/group-lease.ts";
import { Debouncer, Sleeper } from "../timers.ts";
import {
  decide,
  type Decision,
  durationToWrite,
  type GroupLeaseAction,
  type LocalState,
  type OwnGroup,
} from "./policy.ts";
import { GroupLeaseTracker, type ObservedLease, type Validity } from "./tracker.ts";

export const GIVEN_UP = "no answer before the pod had to end";

export class RequestCanceller {
  readonly #clock: Clock;
  #giveUp: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** One request at a time. Rejects with `group_lease_unavailable` when it is given up. */
  track<T>(request: Promise<T>): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    request.then(resolve, reject);
    this.#giveUp = () => reject(new TenureError("group_lease_unavailable", GIVEN_UP));
    return promise;
  }

  /** The request that is under way then is given up. */
  async within(durationMs: number, work: Promise<void>): Promise<void> {
    const cancel = this.#clock.wakeAt(monotonicMs(this.#clock.monotonic() + durationMs), () => this.cancel());
    await work;
    cancel();
  }

  cancel(): void {
    this.#giveUp?.();
  }
}

/** The first pause after a failed request, and the longest: a fiftieth of T would be too rare where T is long. */
const TAKEOVER_MS = 10;
const MIN_RETRY_MS = 200;
const MAX_RETRY_MS = 2_000;
/** Answers further apart than this, or than T / 5, say nothing of the time in between. */
const MIN_GAP_MS = 1_000;
/** A release that does not succeed is given up after this: the next pods then wait until the group lease has ended. */
const RELEASE_MS = 10_000;
/** How long a pod that is told to stop waits for the answer to a request that is under way. */
const LAST_ANSWER_MS = 3_000;

/** What the requests have led to. */
export type Outcome =
  /** The object says that this pod has founded a group. */
  | {
      readonly kind: "founded";
      readonly record: GroupRecord;
      readonly predecessor: GroupRecord | null;
      readonly validity: Validity | null;
    }
  /** The group of this pod is over. */
  | { readonly kind: "over"; readonly groupId: string }
  /** Of two voters, the object names this leader alone, by a write of that leadership; null: that is about to end. */
  | { readonly kind: "namedAlone"; readonly leadership: number | null }
  /** Until when the group of that id may be relied on. */
  | { readonly kind: "prolonged"; readonly groupId: string; readonly validity: Validity }
  /** Once for each new reason. */
  | { readonly kind: "troubled"; readonly code: ErrorCode; readonly message: string };

export interface GroupLeaseManagerOptions {
  readonly store: GroupLeaseStore;
  readonly clock: Clock;
  readonly clockDrift: number;
  /** From 0 up to, not including, 1: so that pods do not ask in step. */
  readonly random: () => number;
  readonly situation: (now: Now) => LocalState;
  /** What a new group of this pod begins with, after the newest one that it knows. */
  readonly newGroup: (after: GroupRecord | null) => GroupRecord;
  /** Resolves once the pod has acted on it. */
  readonly onOutcome: (outcome: Outcome) => Promise<void> | void;
  /** The program itself has failed. */
  readonly fail: (error: unknown) => void;
}

/** A founding whose write was sent: until the object has changed, it may still happen. */
interface Attempt {
  readonly record: GroupRecord;
  readonly predecessor: GroupRecord | null;
  readonly over: string | null;
}

export class GroupLeaseManager {
  readonly #options: GroupLeaseManagerOptions;
  readonly #lease: GroupLeaseTracker;
  readonly #patience: RequestCanceller;
  readonly #sleeper: Sleeper;
  readonly #debouncer: Debouncer;
  #attempt: Attempt | null = null;
  /** The last failure of each kind, until a request of that kind succeeds. */
  readonly #failures: { read: TenureError | null; write: TenureError | null } = { read: null, write: null };
  #told: string | null = null;
  /** Null: the object is as this pod last saw it, as far as it knows. */
  #retryAt: MonotonicMs | null = null;
  #retryMs = MIN_RETRY_MS;
  /** Changes with each answer. */
  #random: number;
  #isStopped = false;
  #running: Promise<void> = Promise.resolve();

  constructor(options: GroupLeaseManagerOptions) {
    this.#options = options;
    this.#lease = new GroupLeaseTracker(options.clockDrift);
    this.#patience = new RequestCanceller(options.clock);
    this.#sleeper = new Sleeper(options.clock);
    this.#debouncer = new Debouncer(options.clock, TAKEOVER_MS, () => this.wake());
    this.#random = options.random();
  }

  get observed(): ObservedLease | null {
    return this.#lease.observed;
  }

  /** Half of the wait for a new group is still to come. */
  get isFresh(): boolean {
    const { observed: sight } = this;
    const waitMs = sight?.object?.record?.durationMs ?? 0;
    return sight !== null && this.#options.clock.monotonic() - sight.since < waitMs / 2;
  }

  /** Why the group lease cannot be read or written; null: it can. */
  get trouble(): string | null {
    return (this.#failures.read ?? this.#failures.write)?.message ?? null;
  }

  /** What the Lease allows that group, as far as this pod has seen; null: nothing. */
  validityOf(groupId: string): Validity | null {
    return this.#lease.validityOf(groupId);
  }

  start(): void {
    this.#running = this.#run().catch((error: unknown) => this.#options.fail(error));
  }

  /** Something has changed that the next step may depend on. */
  wake(): void {
    this.#sleeper.wake();
  }

  /** Once a takeover that has just begun is over: somebody waits for that. */
  wakeDebounced(): void {
    this.#debouncer.trigger();
  }

  /** The process is about to end. */
  async close(): Promise<void> {
    this.#told = GIVEN_UP;
    const stopped = this.stop();
    this.#patience.cancel();
    await stopped;
  }

  /** What is under way is to be known, within a while. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.wake();
    await this.#patience.within(LAST_ANSWER_MS, this.#running);
  }

  /**
   * G7: nobody holds in this group any more, nor ever will. Repeats the write until the object has changed, for a
   * while.
   *
   * @param longestLeaseMs see GroupRecord
   */
  async release(groupId: string, longestLeaseMs: number): Promise<void> {
    await this.stop();
    await this.#patience.within(RELEASE_MS, this.#release(groupId, longestLeaseMs));
  }

  async #release(groupId: string, longestLeaseMs: number): Promise<void> {
    const untilMs = this.#options.clock.monotonic() + RELEASE_MS;
    // What this pod has seen may be older than its group.
    let isSeenNow = false;
    while (this.#options.clock.monotonic() < untilMs) {
      const record = this.observed?.object?.record ?? null;
      const isToBeReleased = record?.groupId === groupId && !record.isReleased;
      if (isToBeReleased)
        await this.#write({ ...record, isReleased: true, longestLeaseMs, leader: null, holder: null });
      else if (isSeenNow) return;
      if (this.trouble !== null) await this.#sleeper.sleep(this.#retryMs);
      await this.#read();
      isSeenNow = this.#failures.read === null;
    }
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const { step, againAt } = this.#decide();
      if (step.kind === "nothing") await this.#sleeper.sleep(Math.max(0, againAt - this.#options.clock.monotonic()));
      else await this.#carryOut(step);
    }
  }

  #decide(): Decision {
    const { clock, clockDrift, situation } = this.#options;
    const now = clock.now();
    const around = situation(now);
    const groupId = this.observed?.object?.record?.groupId;
    const shownEnd = groupId === undefined ? null : this.#lease.endOf(groupId);
    const [sight, retryAt, random] = [this.observed, this.#retryAt, this.#random];
    return decide({ ...around, own: this.#withEnd(around.own), sight, retryAt, random, shownEnd, clockDrift }, now);
  }

  async #carryOut(step: Exclude<GroupLeaseAction, { readonly kind: "nothing" }>): Promise<void> {
    const { onOutcome } = this.#options;
    switch (step.kind) {
      case "look":
        return this.#read();
      case "over":
        return onOutcome(step);
      case "renew":
        if (!(await this.#write(step.record)) || step.alone === null) return;
        return onOutcome({ kind: "namedAlone", leadership: step.alone });
      case "giveBack":
        return onOutcome({ kind: "namedAlone", leadership: null });
      case "found":
        this.#attempt ??= this.#newAttempt(step.after);
        await this.#write(this.#attempt.record);
    }
  }

  #newAttempt(predecessor: GroupRecord | null): Attempt {
    const { clock, newGroup } = this.#options;
    const sight = present(this.observed, "a pod reads the Lease before it bootstraps a group");
    const record = newGroup(predecessor);
    const durationMs = durationToWrite(sight, record.durationMs, clock.now());
    return { record: { ...record, durationMs }, predecessor, over: sight.object?.version ?? null };
  }

  /** The core may not know yet what the object has shown: its disk may be slow. */
  #withEnd(own: OwnGroup | null): OwnGroup | null {
    const end = own === null ? null : this.#lease.endOf(own.groupId);
    return own === null || end === null || (own.end !== null && own.end > end) ? own : { ...own, end };
  }

  async #read(): Promise<void> {
    const { clock, situation, store } = this.#options;
    const asked = clock.now();
    try {
      const object = await this.#patience.track(store.read());
      const now = clock.now();
      const waitMs = object?.record?.durationMs ?? situation(now).durationMs;
      this.#lease.onRead(object, asked, now, Math.max(waitMs / 5, MIN_GAP_MS));
      this.#succeeded("read");
      await this.#settleAttempt(object);
      this.#tellEnd(object);
    } catch (error) {
      this.#failed("read", error);
    }
  }

  /** False if it has failed, or may have. */
  async #write(record: GroupRecord): Promise<boolean> {
    const { clock, store } = this.#options;
    const sent = clock.now();
    try {
      const version = await this.#patience.track(store.write(record, this.observed?.object?.version ?? null));
      if (version === null) {
        // Somebody else was first.
        this.#retryAt = clock.monotonic();
        return false;
      }
      const now = clock.now();
      this.#lease.onWrite(version, record, sent, now);
      this.#succeeded("write");
      await this.#settleAttempt({ version, record });
      this.#tellEnd({ version, record });
      return true;
    } catch (error) {
      this.#failed("write", error);
      return false;
    }
  }

  /** A conditional write can only happen while the object is as it was. */
  async #settleAttempt(object: GroupObject | null): Promise<void> {
    const attempt = this.#attempt;
    if (attempt === null || (object?.version ?? null) === attempt.over) return;
    this.#attempt = null;
    const { groupId } = attempt.record;
    if (object?.record?.groupId !== groupId) return;
    const [record, validity] = [object.record, this.#lease.validityOf(groupId)];
    await this.#options.onOutcome({ kind: "founded", record, predecessor: attempt.predecessor, validity });
  }

  #tellEnd(object: GroupObject | null): void {
    const groupId = object?.record?.groupId;
    if (groupId === undefined) return;
    const validity = this.#lease.validityOf(groupId);
    if (validity !== null) void this.#options.onOutcome({ kind: "prolonged", groupId, validity });
  }

  #succeeded(request: "read" | "write"): void {
    this.#retryAt = null;
    this.#random = this.#options.random();
    this.#failures[request] = null;
    if (this.trouble !== null) return;
    this.#retryMs = MIN_RETRY_MS;
    this.#told = null;
  }

  #failed(request: "read" | "write", error: unknown): void {
    // Anything else is a fault of this program.
    if (!(error instanceof TenureError)) throw error;
    this.#failures[request] = error;
    const { code, message } = error;
    if (this.#told !== message) void this.#options.onOutcome({ kind: "troubled", code, message });
    this.#told = message;
    this.#retryAt = monotonicMs(this.#options.clock.monotonic() + this.#retryMs);
    // The lock may wait for the first request that succeeds after an outage.
    const mostMs = Math.max(MIN_RETRY_MS, (this.observed?.object?.record?.durationMs ?? Infinity) / 20);
    this.#retryMs = Math.min(2 * this.#retryMs, MAX_RETRY_MS, mostMs);
  }
}
