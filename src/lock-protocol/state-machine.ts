/**
 * Named locks: one object beside the core, for one life as a member of a group. It joins the member's side with the
 * leader's side, which is there while this node leads.
 *
 * Pure, as the core: the same steps beside the same core have the same effects. No vote and no heartbeat waits for it.
 */
import { assert, unreachable } from "../base/assert.ts";
import { MAX_LOCKS } from "../base/limits.ts";
import { type LogIndex, type Member, type MonotonicMs, monotonicMs, type Now } from "../base/types.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import type { Core } from "../raft/core.ts";
import type { LeadershipView } from "../raft/leadership-view.ts";
import type { LocalHold, LockEffects, LockInput, LockStatus, ShareStatus, TableLine } from "./effect.ts";
import { LockLeader } from "./leader/leader.ts";
import { LockMember } from "./member/member.ts";
import type { LockMessage } from "./message.ts";
import { LockOutbox } from "./effect.ts";
import { type LockTiming, lockTimingOf } from "./timing.ts";
import { TableAssembler } from "./leader/table-transfer.ts";

export interface LocksOptions {
  /** Asked at every use, so that no answer rests on a lease of yesterday. */
  readonly core: Pick<Core, "leadershipView" | "tokenOf">;
  readonly self: Member;
  readonly timing: LeaseTiming;
  /** The capacity of the table while this node leads. Default: MAX_LOCKS. */
  readonly maxLocks?: number;
  readonly startedAt: Now;
}

export class LockStateMachine {
  readonly #options: LocksOptions;
  readonly #spans: LockTiming;
  readonly #member: LockMember;
  readonly #inheritance = new TableAssembler();
  /** While this node leads. */
  #leader: LockLeader | null = null;

  constructor(options: LocksOptions) {
    this.#options = options;
    this.#spans = lockTimingOf(options.timing);
    this.#member = new LockMember(this.#spans, options.startedAt);
  }

  step(input: LockInput, now: Now): LockEffects {
    const { core, self } = this.#options;
    const view = core.leadershipView();
    const out = new LockOutbox(self);
    this.#member.tick(view, now, out);
    this.#lead(view, now, out);
    this.#dispatch(input, view, now, out);
    this.#flush(view, now, out);
    return out.finish(view.leads === null ? 0 : (this.#leader?.missingTokens(view.leads, now) ?? 0));
  }

  /** What that process is told; a deadline that it is told counts until it has passed. */
  issueStatus(name: string, client: string, now: Now): LockStatus {
    return this.#member.issueStatus(name, client, now);
  }

  /** The same of a share. Null: that process has not asked for it. */
  issueShareStatus(name: string, client: string, now: Now): ShareStatus | null {
    return this.#member.shares.issueStatus(name, client, now);
  }

  /** The next instant at which a `look` would do something; null: none. A late one delays, it never endangers. */
  wakeAt(now: Now): MonotonicMs | null {
    const ends = [this.#member.wakeAt(now), this.#leader?.wakeAt(now) ?? null].filter((end) => end !== null);
    return ends.length === 0 ? null : monotonicMs(Math.min(...ends));
  }

  /** What processes of this pod have, but not what is kept for nobody. */
  get holds(): readonly LocalHold[] {
    return this.#member.holds;
  }

  /** The process of this pod that has the lock; null: none. */
  holdOf(name: string): LocalHold | null {
    return this.#member.holdOf(name);
  }

  /** The locks that the client holds because it requested this lock or share. */
  holdsOf(name: string, client: string): readonly LocalHold[] {
    return this.#member.holdsOf(name, client);
  }

  /** Whether the leader's latest response about this lock was that the table is full. */
  isRefused(name: string): boolean {
    return this.#member.isRefused(name);
  }

  /** Nothing is held or kept here, and the leader knows: after `stop`, this process may end. */
  get isIdle(): boolean {
    return this.#member.isIdle;
  }

  /** All locks of the group; null where this node does not lead. */
  table(now: Now): readonly TableLine[] | null {
    return this.#leader?.lines(now) ?? null;
  }

  /** Begins and ends the leader's side with the leadership of the core. */
  #lead(view: LeadershipView, now: Now, out: LockOutbox): void {
    const { term, leads, handedOverTo, round } = view;
    const old = this.#leader;
    const isSame = leads !== null && old?.term === term && old.firstRound === leads.firstRound;
    if (old !== null && !isSame) {
      this.#leader = null;
      const isHandedOver = leads === null && handedOverTo !== null && old.term === term;
      if (isHandedOver) for (const part of old.exportTable(round, now)) out.send(handedOverTo, part);
    }
    if (leads === null) return;
    const { self, core, maxLocks = MAX_LOCKS } = this.#options;
    const options = { self, spans: this.#spans, maxLocks, tokenOf: (index: LogIndex) => core.tokenOf(index) };
    const leader = isSame && old !== null ? old : new LockLeader(options, view, leads, now);
    this.#leader = leader;
    const table = leads.tookOver ? this.#inheritance.complete(term, leads.firstRound - 1) : null;
    if (table !== null) leader.importTable(table, now);
  }

  #dispatch(input: LockInput, view: LeadershipView, now: Now, out: LockOutbox): void {
    const member = this.#member;
    switch (input.kind) {
      case "look":
        if (view.leads !== null) this.#leader?.tick(view.leads, now);
        return;
      case "message":
        assert(input.from.id !== this.#options.self.id, "a node sends nothing to itself");
        return this.#receive(input.from, input.message, view, now, out);
      case "ask":
        return member.request(input.name, input.client, input.wants, now);
      case "suspend":
        return member.suspend(input.name, input.client);
      case "leave":
        return member.cancel(input.name, input.client);
      case "giveBack":
        return member.release(input.name, input.token, input.keepMs, now, out);
      case "setEligible":
        return member.setEligible(input.eligible, out);
      case "stop":
        return member.stop(now, out);
      default:
        unreachable(input);
    }
  }

  #receive(from: Member, message: LockMessage, view: LeadershipView, now: Now, out: LockOutbox): void {
    switch (message.kind) {
      case "lockAsk":
        return this.#leader?.onReport(from, message, now);
      case "lockTell":
        return this.#member.onUpdate(from, message, view, now, out);
      case "lockTable":
        return this.#inheritance.take(message);
      default:
        unreachable(message);
    }
  }

  /** Says and answers what is due. What this node says to itself is heard at once. */
  #flush(view: LeadershipView, now: Now, out: LockOutbox): void {
    do {
      for (let message = out.next(); message !== undefined; message = out.next()) {
        this.#receive(this.#options.self, message, view, now, out);
      }
      this.#member.sendReport(view, now, out);
      if (view.leads !== null) this.#leader?.grantAndRenew(view.leads, now, out);
    } while (out.hasNext);
  }
}
