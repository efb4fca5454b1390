/**
 * Answers pods that ask to be taken in, and proposes the next change of members (policy.ts) where this node leads.
 * A pod hears that it is a member only once a committed configuration names it.
 */
import { MAX_MEMBERS } from "../../base/limits.ts";
import { type Member, type MemberId, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import type { MembershipMessage } from "../../ports/transport.ts";
import type { Core } from "../../raft/core.ts";
import type { MemberChange } from "../../raft/effect.ts";
import { type CoreSnapshot, isMemberOf } from "../../raft/entry.ts";
import type { CoreView } from "../../raft/view.ts";
import { nextChange } from "./policy.ts";

/** An older request does not count any more; it is repeated several times as often. */
const JOIN_FRESH_MS = 1_500;
/** Above so many members a leader has hundreds of steps a second, and looks at the members after some of them only. */
const SMALL_GROUP = 10;

export interface JoinRequestsOptions {
  readonly core: Core;
  readonly self: Member;
  readonly timing: LeaseTiming;
  readonly groupId: string;
  readonly welcome: (snapshot: CoreSnapshot) => MembershipMessage;
  readonly sendTo: (name: string, message: MembershipMessage) => void;
}

export class JoinRequests {
  readonly #options: JoinRequestsOptions;
  /** By name: of two pods with one name only the last one that asked counts. */
  readonly #asked = new Map<string, { readonly member: Member; readonly atMs: number }>();
  /** When this leader added them: before that nobody can have been silent. The last MAX_MEMBERS. */
  readonly #addedAt = new Map<MemberId, MonotonicMs>();
  #voters = { count: 0, since: monotonicMs(0) };
  /** Nothing is looked at before this instant. */
  #lookAtMs = 0;
  /** The same while everybody votes and nobody asks for anything: only silence can change something. */
  #settledUntilMs = 0;
  #wantsToBeAlone = false;
  #proposed: { readonly change: MemberChange; readonly lastIndex: number } | null = null;

  constructor(options: JoinRequestsOptions) {
    this.#options = options;
  }

  asked(from: Member, now: Now): void {
    const { core } = this.#options;
    if (core.isRemoved(from.id)) return this.rejectRemoved(from);
    const { role, leader } = core.lockView(now);
    if (role !== "leader") return this.#redirect(from, leader);
    if (this.#isCommitted(from.id)) return this.#welcome(from);
    this.#lookAtMs = now.monotonicMs;
    this.#asked.delete(from.name);
    if (this.#asked.size < MAX_MEMBERS) this.#asked.set(from.name, { member: from, atMs: now.monotonicMs });
  }

  /** Tells an incarnation that a committed configuration has left it out. */
  rejectRemoved(from: Member): void {
    const { groupId, sendTo } = this.#options;
    sendTo(from.name, { kind: "removed", groupId, member: from.id });
  }

  /** After each step: welcomes those who are members by now, and returns the next change to propose, if any. */
  next(now: Now): MemberChange | null {
    const { core, self, timing } = this.#options;
    // The usual case, after every heartbeat.
    if (this.#asked.size === 0 && core.isSettled && now.monotonicMs < this.#settledUntilMs) return null;
    this.#forget(now);
    for (const { member } of this.#asked.values()) {
      if (!this.#isCommitted(member.id)) continue;
      this.#asked.delete(member.name);
      this.#welcome(member);
    }
    if (now.monotonicMs < this.#lookAtMs || !core.mayChange(now)) return null;
    const members = core.members;
    const joiners = [...this.#asked.values()]
      .map(({ member }) => member)
      .filter(({ id }) => !core.isRemoved(id) && members.every((known) => known.id !== id));
    const view = core.view(now);
    const votersSince = this.#votersSince(view, now);
    const change = nextChange({ view, self, timing, joiners, addedAt: this.#addedAt, votersSince, now });
    const isBarred = change !== null && core.needsToBeAlone(change);
    this.#wantsToBeAlone = isBarred || (core.pair !== null && this.#isOtherSilent(view, core.pair.other, now));
    if (isBarred) return null;
    if (change !== null && !this.#isRepeated(change, view.lastIndex)) {
      if (change.kind === "addLearner") this.#added(change.member.id, now.monotonicMs);
      return change;
    }
    const isSmall = members.length <= SMALL_GROUP;
    this.#lookAtMs = now.monotonicMs + (isSmall ? 0 : timing.heartbeatIntervalMs / 8);
    this.#settledUntilMs = now.monotonicMs + timing.heartbeatIntervalMs;
    return null;
  }

  /**
   * The group's object must name this leader alone before the voters change, or soon: after some more silence, the
   * other one of two is passed over while the lease runs.
   */
  get wantsTiebreaker(): boolean {
    return this.#wantsToBeAlone;
  }

  #isOtherSilent({ peers, leaderSeenAt }: CoreView, other: MemberId, { monotonicMs: nowMs }: Now): boolean {
    const heardAt = peers.find(({ member }) => member.id === other)?.heardAt ?? leaderSeenAt ?? nowMs;
    return nowMs - heardAt >= 2 * this.#options.timing.heartbeatIntervalMs;
  }

  /** A new leader counts from its election. */
  #votersSince({ configuration, leaderSeenAt }: CoreView, { monotonicMs: nowMs }: Now): MonotonicMs {
    const count = configuration.voters.length;
    if (count !== this.#voters.count) this.#voters = { count, since: nowMs };
    return monotonicMs(Math.max(this.#voters.since, leaderSeenAt ?? nowMs));
  }

  /** A change that led to no entry would lead to none again: it must not keep the node busy. */
  #isRepeated(change: MemberChange, lastIndex: number): boolean {
    const { id } = change.kind === "addLearner" ? change.member : change;
    const last = this.#proposed;
    const lastId = last?.change.kind === "addLearner" ? last.change.member.id : last?.change.id;
    const isRepeated = last?.lastIndex === lastIndex && last.change.kind === change.kind && lastId === id;
    this.#proposed = { change, lastIndex };
    return isRepeated;
  }

  #added(id: MemberId, at: MonotonicMs): void {
    this.#addedAt.delete(id);
    const [oldest] = this.#addedAt.keys();
    if (this.#addedAt.size >= MAX_MEMBERS && oldest !== undefined) this.#addedAt.delete(oldest);
    this.#addedAt.set(id, at);
  }

  #redirect(from: Member, leader: MemberId | null): void {
    const { core, sendTo } = this.#options;
    const known = core.members.find(({ id }) => id === leader);
    if (known !== undefined) sendTo(from.name, { kind: "joinElsewhere", leader: known });
  }

  #welcome(member: Member): void {
    const { core, sendTo, welcome } = this.#options;
    sendTo(member.name, welcome(core.snapshot()));
  }

  #isCommitted(id: MemberId): boolean {
    return isMemberOf(this.#options.core.committedConfiguration, id);
  }

  #forget(now: Now): void {
    for (const [name, { atMs }] of this.#asked) {
      if (now.monotonicMs - atMs > JOIN_FRESH_MS) this.#asked.delete(name);
    }
  }
}
