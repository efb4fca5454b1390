/**
 * One simulated member: its Raft core, disk and clocks, and the inputs queued while it is paused. Every step is
 * recorded, so that a copy of the core can be replayed and queried without side effects.
 */
import { assert, present } from "../../../src/base/assert.ts";
import { type HolderMs, holderMs, type MemberId, monotonicMs, type Member, type Now } from "../../../src/base/types.ts";
import type { LeaseTiming } from "../../../src/lease/timing.ts";
import { Core } from "../../../src/raft/core.ts";
import type { Effects, Input } from "../../../src/raft/effect.ts";
import type { Configuration, CoreSnapshot } from "../../../src/raft/entry.ts";
import type { LogBase } from "../../../src/raft/log.ts";
import type { CoreOptions } from "../../../src/raft/state.ts";
import type { TicketPlan } from "../../../src/raft/ticket-state.ts";
import type { CoreView } from "../../../src/raft/view.ts";
import { type Disk, applyWrites } from "../../support/disk.ts";
import { hardStateOf } from "../../support/entries.ts";
import { voteRequest } from "../../support/messages.ts";
import { memberNamed } from "./args.ts";

export interface NodeOptions {
  readonly self: Member;
  readonly timing: LeaseTiming;
  readonly priority: number;
  readonly seed: number;
  readonly base: LogBase;
  readonly tokenBase: number;
  /** Null means no group lease, in which case a leader never claims the lock. */
  readonly groupLeaseEnd: HolderMs | null;
}

export interface Membership {
  readonly latest: Configuration;
  readonly committed: Configuration;
  readonly removed: readonly MemberId[];
}

interface NodeProcess {
  readonly core: Core;
  readonly options: CoreOptions;
  readonly steps: { readonly input: Input; readonly now: Now }[];
}

export class Node {
  readonly options: NodeOptions;
  disk: Disk = { hardState: hardStateOf(0), entries: [], snapshot: null };
  /** The total suspended time, by which the holder clock is ahead of the monotonic clock. */
  suspendedMs = 0;
  paused = false;
  /** The inputs that arrived during a pause, oldest first. */
  waiting: Input[] = [];
  #process: NodeProcess | null = null;
  /** The number of previous processes that executed at least one step. */
  #previousProcesses = 0;

  constructor(options: NodeOptions) {
    this.options = options;
  }

  get name(): string {
    return this.options.self.name;
  }

  get running(): boolean {
    return this.#process !== null;
  }

  at(nowMs: number): Now {
    return { monotonicMs: monotonicMs(nowMs), holderMs: holderMs(nowMs + this.suspendedMs) };
  }

  start(nowMs: number): void {
    assert(this.#process === null, "a running node is not started again");
    const { hardState, entries, snapshot } = this.disk;
    const bootstrapState = { ...this.options.base, lock: [], removed: [] };
    const base = snapshot ?? bootstrapState;
    const { lock, removed } = base;
    const bootedAt = this.at(nowMs);
    const options: CoreOptions = {
      ...this.options,
      // Each process needs its own seed, which is also its boot ID.
      seed: this.options.seed + 10_000 * this.#previousProcesses,
      base,
      lock,
      removed,
      hardState,
      entries,
      bootedAt,
    };
    this.#process = { core: new Core(options), options, steps: [] };
  }

  crash(): void {
    if (this.#process !== null && this.#process.steps.length > 0) this.#previousProcesses += 1;
    this.#process = null;
    this.paused = false;
    this.waiting = [];
  }

  step(input: Input, nowMs: number): Effects {
    const { core, steps } = this.#runningProcess();
    const now = this.at(nowMs);
    steps.push({ input, now });
    const effects = core.step(input, now);
    this.disk = applyWrites(this.disk, effects);
    return effects;
  }

  view(nowMs: number): CoreView {
    return this.#runningProcess().core.view(this.at(nowMs));
  }

  /** The latest and the committed configuration, and the removed members. */
  get membership(): Membership {
    const { configuration, committedConfiguration, removed } = this.#runningProcess().core;
    return { latest: configuration, committed: committedConfiguration, removed };
  }

  ticketPlan(nowMs: number): TicketPlan {
    return present(this.#runningProcess().core.ticketPlan(this.at(nowMs)), "only a leader with a lease has a plan");
  }

  /** Returns the snapshot that this node would send to a joining pod. */
  committedState(): CoreSnapshot {
    return this.#runningProcess().core.snapshot();
  }

  wakeAt(nowMs: number): number {
    return this.#runningProcess().core.wakeAt(this.at(nowMs));
  }

  /** Returns the remaining promise that this node would report to a candidate. Queries a replayed copy of the core. */
  promisedMs(nowMs: number): number {
    const { options, steps } = this.#runningProcess();
    const copy = new Core(options);
    for (const { input, now } of steps) copy.step(input, now);
    const request: Input = { kind: "message", from: memberNamed("m99"), message: voteRequest(0) };
    const reply = present(copy.step(request, this.at(nowMs)).send[0]?.message, "a vote request gets a reply");
    assert(reply.kind === "voteReply", "the reply to a vote request is a vote reply");
    return reply.remainingMs;
  }

  #runningProcess(): NodeProcess {
    return present(this.#process, `${this.name} is running`);
  }
}
