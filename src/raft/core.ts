/**
 * The protocol: one step at a time, an input and the time in, ordered effects out.
 *
 * Pure and deterministic. The same options and the same steps give the same effects, byte for byte. After every step
 * the checks of invariants.ts hold.
 *
 * Clocks, timers, disks, sockets, chance and logs are in the node (src/node).
 */
import { assert, unreachable } from "../base/assert.ts";
import {
  type FencingToken,
  type LogIndex,
  type Member,
  type MemberId,
  type MonotonicMs,
  monotonicMs,
  type Now,
} from "../base/types.ts";
import { ceilingOf } from "../lease/token.ts";
import { changeMembers, mayChange } from "./change.ts";
import { onPreVoteReply, onVoteReply, startPreVote } from "./candidate.ts";
import { expire, reclaim } from "./claim.ts";
import type { Effects, Input, MemberChange } from "./effect.ts";
import { onAppendRequest, replyToLeader } from "./follower.ts";
import { checkState, checkTransition, remember } from "./invariants.ts";
import { takeOver } from "./handover.ts";
import { onAppendReply, onPersisted } from "./leader.ts";
import { leaseEnd, quorumDeadline } from "./leadership.ts";
import type { Configuration, CoreSnapshot } from "./entry.ts";
import type { Message } from "./message.ts";
import { type LeadershipView, leadershipViewOf } from "./leadership-view.ts";
import { Outbox } from "./outbox.ts";
import {
  forgetPartner,
  learnPartner,
  mayLead,
  setTiebreaker,
  needsTiebreaker,
  pairOf,
  type PairView,
} from "./two-voters.ts";
import { reserveTokens } from "./reserve.ts";
import { compactWhenDue, onInstallSnapshot, snapshotOf } from "./snapshot.ts";
import { type CoreOptions, CoreState } from "./state.ts";
import { doWhatIsDue, pendingSuccessor, resign, transferTarget } from "./transfer.ts";
import { type CoreView, type LockView, lockViewOf, viewOf } from "./view.ts";
import { onPreVoteRequest, onVoteRequest } from "./voting.ts";

export class Core {
  readonly #state: CoreState;
  #lastNow: Now;
  /** The last one, while no step was made: several ask for it at the same moment. */
  #lockView: { readonly now: Now; readonly view: LockView } | null = null;

  constructor(options: CoreOptions) {
    this.#state = new CoreState(options);
    this.#lastNow = options.bootedAt;
    checkState(this.#state);
  }

  /**
   * @param now read when the input is taken up, not when it arrived: an older reading would shorten promises and waits;
   * never before that of an earlier step
   */
  step(input: Input, now: Now): Effects {
    const state = this.#state;
    this.#lockView = null;
    const before = remember(state, this.#lastNow);
    this.#lastNow = now;
    const out = new Outbox();
    expire(state, now, out);
    this.#dispatch(input, now, out);
    doWhatIsDue(state, now, out);
    compactWhenDue(state, out);
    forgetPartner(state);
    checkState(state);
    checkTransition(before, state, now);
    return out.finish(state.hardState);
  }

  /** The next instant at which a `tick` would do something. A late tick delays, it never endangers. */
  wakeAt(now: Now): MonotonicMs {
    const { leadership, electionDeadline } = this.#state;
    if (leadership === null) return electionDeadline;
    const { resignation, tenancy, issuedDeadline: toldUntil } = leadership;
    const instants: number[] = [leadership.nextRoundAt];
    // What was still ahead at the last step and is past by now has not been acted upon yet.
    const last = this.#lastNow;
    if (leadership.waitUntil > last.monotonicMs) instants.push(leadership.waitUntil);
    if (resignation !== null && resignation.stepsDownAt !== null) instants.push(resignation.stepsDownAt);
    const { groupLeaseEnd } = this.#state;
    if (!tenancy.held && toldUntil !== null && toldUntil > last.monotonicMs) instants.push(toldUntil);
    for (const end of [leaseEnd(this.#state), groupLeaseEnd, quorumDeadline(this.#state)]) {
      if (end !== null && end > last.holderMs) instants.push(now.monotonicMs + (end - now.holderMs));
    }
    return monotonicMs(Math.min(...instants));
  }

  /** When this node will hold the lock, if nothing but time is missing; else null. */
  get holdsAt(): MonotonicMs | null {
    const { leadership } = this.#state;
    return leadership?.tenancy.isSecured === true && !leadership.tenancy.held ? leadership.waitUntil : null;
  }

  view(now: Now): CoreView {
    return viewOf(this.#state, now);
  }

  /** The part of `view` that an application's poll needs, without the cost of the rest. */
  lockView(now: Now): LockView {
    if (this.#lockView?.now !== now) this.#lockView = { now, view: lockViewOf(this.#state, now) };
    return this.#lockView.view;
  }

  /** What named locks rest on, at every use of them. */
  leadershipView(): LeadershipView {
    return leadershipViewOf(this.#state);
  }

  /** Whom a resignation at `now` would hand over to; null: nobody who is able. */
  transferTarget(to: string | null, now: Now): Member | null {
    return transferTarget(this.#state, to, now) ?? pendingSuccessor(this.#state, to, now);
  }

  /** The token that a claim at this index has or had. */
  tokenOf(claim: LogIndex): FencingToken {
    return this.#state.lock.tokenOf(claim);
  }

  /** The token that the end of the log stands for, and the ceiling that this node knows (G8). */
  get tokenUsage(): { readonly used: number; readonly ceiling: number } {
    const { tokenBase, tokenCeiling, log } = this.#state;
    return { used: tokenBase + log.lastIndex, ceiling: tokenCeiling };
  }

  /** Whether the log known so far says that the tenure of this claim was released by its holder. */
  wasReleased(claim: LogIndex): boolean {
    const { lock, log } = this.#state;
    const last = log.lastOf("release");
    return (
      (last?.kind === "release" && last.claim === claim) ||
      lock.state.some((tenure) => tenure.claim === claim && tenure.released)
    );
  }

  /** Everyone in the latest configuration, this node included. */
  get members(): readonly Member[] {
    return this.#state.log.members;
  }

  /** The newest configuration of the log, committed or not. */
  get configuration(): Configuration {
    return this.#state.log.configuration;
  }

  /** Whether `configuration` names this node. */
  get isMember(): boolean {
    return this.#state.isMember(this.#state.self.id);
  }

  /** Everyone votes and nobody asks to leave: there is no change to be made, unless somebody asks to come in. */
  get isSettled(): boolean {
    const { log, leadership } = this.#state;
    if (log.configuration.learners.length > 0 || leadership === null) return false;
    for (const { leaving } of leadership.progress.values()) if (leaving) return false;
    return true;
  }

  /** Incarnations that are out for good, the last one first. */
  get removed(): readonly MemberId[] {
    return this.#state.removed;
  }

  /** The newest configuration that cannot be lost. */
  get committedConfiguration(): Configuration {
    return this.#state.committedConfiguration;
  }

  /** Whether this node leads, and every promise to earlier leaders that it heard of is over (L5). */
  isWaitOver(now: Now): boolean {
    const { leadership } = this.#state;
    return leadership !== null && now.monotonicMs >= leadership.waitUntil;
  }

  /** Whether a `change` would be taken up at `now`. */
  mayChange(now: Now): boolean {
    return mayChange(this.#state, now);
  }

  /** Null unless this is one of two voters. */
  get pair(): PairView | null {
    return pairOf(this.#state);
  }

  /** Whether the group's object has to name this leader alone before that change. */
  needsToBeAlone(change: MemberChange): boolean {
    return needsTiebreaker(this.#state, change);
  }

  /** Until when this node has promised to stand by a leader, itself included; and the longest D. */
  get promise(): { readonly until: MonotonicMs; readonly largestMs: number } {
    return { until: this.#state.promise.deadline, largestMs: this.#state.largestPromiseMs };
  }

  /** The committed state, for a member that has nothing yet. */
  snapshot(): CoreSnapshot {
    return snapshotOf(this.#state);
  }

  /** Whether a committed configuration has left this incarnation out. */
  isRemoved(id: MemberId): boolean {
    return this.#state.removed.includes(id);
  }

  #dispatch(input: Input, now: Now, out: Outbox): void {
    const state = this.#state;
    switch (input.kind) {
      case "tick":
        if (state.role !== "leader" && now.monotonicMs >= state.electionDeadline) startPreVote(state, now, out);
        return;
      case "message":
        assert(input.from.id !== state.self.id, "a node sends nothing to itself");
        this.#receive(input.from, input.message, input.isEarlier === true, now, out);
        return learnPartner(state, input.from, input.message, input.isEarlier === true, now);
      case "persisted":
        return onPersisted(state, input.index, input.term, now, out);
      case "resign":
        return resign(state, input.to, input.stopped, now, out);
      case "reclaim":
        return reclaim(state, out);
      case "reserve":
        return reserveTokens(state, input.entries, now, out);
      case "groupLease":
        return state.extendGroupLease(input.end, ceilingOf({ ...input, tokenBase: state.tokenBase }));
      case "namedAlone":
        return setTiebreaker(state.leadership, input.leadership);
      case "setEligible":
        state.eligible = input.eligible;
        return replyToLeader(state, now, out);
      case "setAsking":
        state.asking = input.asking;
        state.named = input.named;
        return;
      case "leave":
        state.leaving = true;
        return replyToLeader(state, now, out);
      case "change":
        return changeMembers(state, input.change, now, out);
      default:
        unreachable(input);
    }
  }

  #receive(from: Member, message: Message, isEarlier: boolean, now: Now, out: Outbox): void {
    const state = this.#state;
    switch (message.kind) {
      case "preVoteRequest":
        return mayLead(state, from, isEarlier) ? onPreVoteRequest(state, from, message, now, out) : undefined;
      case "preVoteReply":
        return onPreVoteReply(state, from, message, now, out);
      case "voteRequest":
        return mayLead(state, from, isEarlier) ? onVoteRequest(state, from, message, now, out) : undefined;
      case "voteReply":
        return onVoteReply(state, from, message, now, out);
      case "appendRequest":
        return onAppendRequest(state, from, message, now, out);
      case "appendReply":
        return onAppendReply(state, from, message, now, out);
      case "installSnapshot":
        return onInstallSnapshot(state, from, message, now, out);
      case "handover":
        return takeOver(state, from, message, now, out);
      default:
        unreachable(message);
    }
  }
}
