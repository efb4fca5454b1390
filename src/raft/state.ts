/**
 * Everything the core knows, in one place, and the few moves that keep it consistent.
 *
 * See invariants.ts, which checks this state after every step. `leadership` is present exactly while the role is
 * leader; it goes with the role, so that nothing of a lease survives a step-down (yugabyte-db#18121).
 */
import { assert } from "../base/assert.ts";
import {
  type HolderMs,
  type LogIndex,
  type Member,
  type MemberId,
  type MonotonicMs,
  monotonicMs,
  type Now,
  type Term,
} from "../base/types.ts";
import type { HolderLease } from "../lease/holder-lease.ts";
import { VoterPromise } from "../lease/promise.ts";
import { LockRegister, type LockState } from "../lease/register.ts";
import type { ClaimState } from "../lease/claim-state.ts";
import { type LeaseTiming, usableLeaseMs } from "../lease/timing.ts";
import { ceilingOf } from "../lease/token.ts";
import type { HardState, Role } from "./effect.ts";
import type { Configuration, Entry } from "./entry.ts";
import { type LogBase, RaftLog } from "./log.ts";
import type { LeaseTerms, OriginTimestamp } from "./message.ts";
import type { Outbox } from "./outbox.ts";
import { Prng } from "./random.ts";

export interface CoreOptions {
  readonly self: Member;
  readonly timing: LeaseTiming;
  /** Orders candidates inside the election window; larger first. 0 to 100. */
  readonly priority: number;
  /** For election timeouts, and to tell this process from others; any 32-bit integer. */
  readonly seed: number;
  readonly base: LogBase;
  readonly tokenBase: number;
  readonly lock: LockState;
  /** As the snapshot has it. */
  readonly removed: readonly MemberId[];
  readonly hardState: HardState;
  readonly entries: readonly Entry[];
  readonly bootedAt: Now;
  /** Null after every restart: nothing on the disk says how long the group lease lasts. */
  readonly groupLeaseEnd: HolderMs | null;
  /** The token ceiling that the Lease showed together with `groupLeaseEnd`; see TokenRange. */
  readonly tokenCeiling?: number | undefined;
  /** Until when this process has promised in the group before; null: by the disk. */
  readonly promisedUntil?: MonotonicMs | null;
}

/** What the leader knows of another member. */
export interface Progress {
  readonly member: Member;
  /** The last index known to be on its disk and equal to ours. */
  match: LogIndex;
  next: LogIndex;
  /** The last index sent since; an ack of less than this is not answered with the same entries again. */
  sent: LogIndex;
  heardAt: MonotonicMs | null;
  eligible: boolean;
  asking: boolean;
  named: boolean;
  priority: number;
  leaving: boolean;
  /** Its release does not know the rule of two-voters.ts. */
  isEarlier: boolean;
  origin: OriginTimestamp | null;
  /** When `word` was heard. */
  originReceivedAt: HolderMs;
}

/** A resignation, from the moment on which this leader does not hold any more. */
export interface Resignation {
  /** What it held, or was about to. */
  readonly claim: LogIndex | null;
  /** The name of the successor that was asked for; null: anybody. */
  readonly to: string | null;
  /** The last deadline that the application was told; null: it has stopped, or was told none. */
  readonly issuedDeadline: MonotonicMs | null;
  readonly startedAt: MonotonicMs;
  /** Nobody can: when this node gives up the term, so that there is a new one. */
  stepsDownAt: MonotonicMs | null;
}

export interface Leadership {
  /** Tells it from all others of this process. */
  readonly number: number;
  /** See two-voters.ts. */
  holdsTiebreaker: boolean;
  readonly electedAt: Now;
  /** L5: the lock is not held before it. Later votes may bring it forward. */
  waitUntil: MonotonicMs;
  /** The last deadline that this node's own application may have been told; after a lapse it holds no sooner again. */
  issuedDeadline: MonotonicMs | null;
  readonly firstRound: number;
  /** Of its own entries. */
  readonly firstIndex: LogIndex;
  /** All before `firstIndex` is committed, and no elected leader ever claims there (L7). */
  readonly tookOver: boolean;
  /** The last of our own entries that is durable. */
  persisted: LogIndex;
  readonly progress: Map<MemberId, Progress>;
  readonly lease: HolderLease;
  readonly tenancy: ClaimState;
  nextRoundAt: MonotonicMs;
  resignation: Resignation | null;
}

/** One campaign, also after it was won: who granted, and until when each of them has promised. */
export interface Campaign {
  readonly granted: Map<MemberId, MonotonicMs>;
  readonly refused: Set<MemberId>;
}

export class CoreState {
  readonly self: Member;
  readonly timing: LeaseTiming;
  readonly priority: number;
  readonly dice: Prng;
  readonly log: RaftLog;
  readonly tokenBase: number;
  readonly lock: LockRegister;
  readonly promise: VoterPromise;
  readonly bootedAt: Now;
  /** Tells this process from those before it. */
  readonly bootId: number;

  term: Term;
  /** The newest round of this term that this node has sent or heard. */
  round = 0;
  votedFor: MemberId | null;
  /** When the promises end that this node made in earlier terms, or before it started. */
  earlierPromiseEnd: MonotonicMs;
  role: Role = "follower";
  leader: MemberId | null = null;
  commitIndex: LogIndex;
  /** The newest configuration up to `commitIndex`. */
  committedConfiguration: Configuration;
  /** Incarnations that a committed configuration has left out, the last one first; replicated. */
  removed: readonly MemberId[];
  eligible = true;
  /** This node's application asks for the lock. */
  asking = false;
  /** One of its processes does, by name. */
  named = false;
  /** Asks to be removed. */
  leaving = false;
  /** No lock is held after it (docs/internals/group-lease.md#g4). */
  groupLeaseEnd: HolderMs | null = null;
  /** No token above it is issued (G8). The highest that this node has seen in the Lease or been sent by a member. */
  tokenCeiling: number;

  /** When this node begins its next PreVote, if it may. */
  electionDeadline: MonotonicMs;
  /** The last append of a current leader, accepted or not. */
  lastAppendAt: MonotonicMs | null = null;
  /** When a majority last acknowledged a round of this node's last leadership, or when that began. */
  ledAt: MonotonicMs | null = null;
  /** D of the leader last heard: it shapes this node's own patience. */
  leaderLeaseMs: number;
  /** PreVotes begun since a leader was last heard. */
  attempts = 0;
  /** The claim under which the leader said it holds, and until when that can be believed. */
  leaderHolding: { readonly claim: LogIndex; readonly until: MonotonicMs } | null = null;
  /** Who is, as the leader last said; null: it did not say. */
  ineligible: readonly MemberId[] | null = null;
  /** To whom this node has handed the term over, until it hears its next leader. */
  handedOverTo: Member | null = null;
  campaign: Campaign | null = null;
  leadership: Leadership | null = null;
  leaderships = 0;
  /** See two-voters.ts. */
  partner: MemberId | null = null;
  otherHeardAt: MonotonicMs | null = null;

  constructor(options: CoreOptions) {
    this.self = options.self;
    this.timing = options.timing;
    this.priority = options.priority;
    this.dice = new Prng(options.seed);
    this.log = new RaftLog(options.base, options.entries);
    this.lock = new LockRegister(options.tokenBase, options.lock);
    const { largestPromiseMs } = options.hardState;
    this.promise = new VoterPromise(options.bootedAt.monotonicMs, largestPromiseMs, options.promisedUntil);
    this.earlierPromiseEnd = this.promise.deadline;
    this.bootedAt = options.bootedAt;
    this.bootId = options.seed;
    this.tokenBase = options.tokenBase;
    this.tokenCeiling = options.tokenBase;
    if (options.groupLeaseEnd !== null) this.extendGroupLease(options.groupLeaseEnd, ceilingOf(options));
    // A node that has just joined has a snapshot of a term in which it has never voted.
    const behind = options.hardState.term < options.base.term;
    this.term = behind ? options.base.term : options.hardState.term;
    this.votedFor = behind ? null : options.hardState.votedFor;
    this.commitIndex = options.base.index;
    this.committedConfiguration = options.base.configuration;
    this.removed = options.removed;
    this.leaderLeaseMs = options.timing.leaseDurationMs;
    assert(this.log.lastTerm <= this.term, "no entry is newer than the current term");
    // Nobody has promised anything to anybody in a new group, so its first election need not wait for U.
    const patience = this.largestPromiseMs === 0 ? 0 : this.electionTimeoutMs;
    const isOnlyVoter = this.voters.length === 1 && this.isVoter(this.self.id);
    // There is nobody else to hear, or to leave the first try to.
    this.electionDeadline = isOnlyVoter
      ? options.bootedAt.monotonicMs
      : this.drawFirstTry(options.bootedAt.monotonicMs, patience);
  }

  get voters(): readonly Member[] {
    return this.log.configuration.voters;
  }

  get voterIds(): readonly MemberId[] {
    return this.log.voterIds;
  }

  isMember(id: MemberId): boolean {
    return this.log.hasMember(id);
  }

  isVoter(id: MemberId): boolean {
    return this.voters.some((voter) => voter.id === id);
  }

  /** The longest D that may have been promised and still counts. */
  get largestPromiseMs(): number {
    return this.promise.longestMs;
  }

  get hardState(): HardState {
    return { term: this.term, votedFor: this.votedFor, largestPromiseMs: this.largestPromiseMs };
  }

  /** U of the leader last heard, in ms: within it a follower neither campaigns nor grants a PreVote. */
  get electionTimeoutMs(): number {
    return usableLeaseMs(this.leaderLeaseMs, this.timing.clockDrift);
  }

  /** `from` + `delayMs` + a random part of the election window: the first try, inside the drift margin. */
  drawFirstTry(from: MonotonicMs, delayMs: number): MonotonicMs {
    return monotonicMs(from + delayMs + this.dice.next() * (this.leaderLeaseMs - this.electionTimeoutMs));
  }

  /** A try that follows one that failed or another's: `delayMs`, then a random part of the wide spread. */
  drawNextTry(from: MonotonicMs, delayMs: number): MonotonicMs {
    return this.drawSoon(monotonicMs(from + delayMs));
  }

  /** A random instant soon after `from`; spread wider than the network is slow even where the drift bound is small. */
  drawSoon(from: MonotonicMs): MonotonicMs {
    const spreadMs = Math.max(this.leaderLeaseMs - this.electionTimeoutMs, this.leaderLeaseMs / 8);
    return monotonicMs(from + this.dice.next() * spreadMs);
  }

  /** The same while this node's promise lasts: a leader that is elected before its end costs nobody any time. */
  drawRetry(from: MonotonicMs): MonotonicMs {
    const leftMs = this.promise.remainingMs(from);
    if (leftMs === 0) return this.drawSoon(from);
    return monotonicMs(from + this.dice.next() * Math.max(leftMs, this.leaderLeaseMs / 32));
  }

  /**
   * When a leader was last heard, or may have been: a node that has just restarted does not remember, and must not help
   * to depose a leader that it would hear a moment later. Null: never.
   */
  get leaderHeardAt(): MonotonicMs | null {
    const { lastAppendAt, bootedAt, largestPromiseMs } = this;
    return lastAppendAt ?? (largestPromiseMs > 0 ? bootedAt.monotonicMs : null);
  }

  /** Its rounds are counted from 0, and what was promised before is promised to others. */
  enterTerm(next: Term): void {
    this.term = next;
    this.round = 0;
    this.earlierPromiseEnd = this.promise.deadline;
  }

  /** Neither the end nor the ceiling ever falls, so an older report changes nothing. */
  extendGroupLease(end: HolderMs, tokenCeiling: number): void {
    if (this.groupLeaseEnd === null || end > this.groupLeaseEnd) this.groupLeaseEnd = end;
    this.tokenCeiling = Math.max(this.tokenCeiling, tokenCeiling);
  }

  /** The highest log index that may become a fencing token (G8). */
  get lastTokenIndex(): number {
    return this.tokenCeiling - this.tokenBase;
  }

  /** L2, L3: promises D to the leaders of this term; the longest one that counts is persisted with this step. */
  makePromise(now: Now, { leaseDurationMs, longGrantsMs }: LeaseTerms, out: Outbox): void {
    const before = this.largestPromiseMs;
    this.promise.make(now.monotonicMs, leaseDurationMs);
    if (longGrantsMs !== undefined) this.promise.learnLongGrants(now.monotonicMs, longGrantsMs);
    if (this.largestPromiseMs !== before) out.hardStateChanged();
  }

  /** What this leader asks of its followers in an append or a snapshot. */
  leaseTerms(now: Now): LeaseTerms {
    const longGrantsMs = this.promise.longGrantsEnd - now.monotonicMs;
    return { leaseDurationMs: this.timing.leaseDurationMs, ...(longGrantsMs > 0 && { longGrantsMs }) };
  }

  setLeader(leader: MemberId | null, out: Outbox): void {
    if (this.leader === leader) return;
    this.leader = leader;
    out.event({ kind: "leaderChanged", leader, term: this.term });
  }

  setRole(role: Role, out: Outbox): void {
    if (this.role === role) return;
    this.role = role;
    out.event({ kind: "roleChanged", role, term: this.term });
  }
}
