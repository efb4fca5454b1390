/**
 * What members say to each other.
 *
 * Every message carries the sender's term; spans travel, instants never do, because no clock of one node is ever
 * compared with another's. The one number that looks like time, `round`, is a counter that the receiver only echoes.
 *
 * Sender and receiver are not in it: the transport knows them from the handshake.
 */
import type { HolderMs, LogIndex, MemberId, Term } from "../base/types.ts";
import type { CoreSnapshot, Entry } from "./entry.ts";

/**
 * When a node has said something, for nobody but itself: another one only sends it back, as it does with a round. So
 * the node knows that what it is told now was said later than that.
 */
export interface OriginTimestamp {
  /** Of the process that said it: a number drawn at its start. */
  readonly life: number;
  /** By its own holder clock. */
  readonly at: HolderMs;
}

/** "Would you vote for me in `term`?" Changes nothing at the receiver (dissertation, 9.6). */
export interface PreVoteRequest {
  readonly kind: "preVoteRequest";
  /** The term the sender would campaign in: its own + 1. */
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  /** Larger goes first among candidates that are equal otherwise; stability only. */
  readonly priority: number;
}

export interface PreVoteReply {
  readonly kind: "preVoteReply";
  /** The term asked about when granted; the replier's own when not. */
  readonly term: Term;
  readonly granted: boolean;
}

export interface VoteRequest {
  readonly kind: "voteRequest";
  readonly term: Term;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

export interface VoteReply {
  readonly kind: "voteReply";
  readonly term: Term;
  readonly granted: boolean;
  /** What is left of the voter's promise, in ms, as it replies (L5). */
  readonly remainingMs: number;
}

/** What a follower takes on when it accepts an append or a snapshot. */
export interface LeaseTerms {
  /** The leader's lease duration, which the follower promises (L2). */
  readonly leaseDurationMs: number;
  /** How much longer named locks that were granted under a longer lease may be valid (N10). Absent if none can be. */
  readonly longGrantsMs?: number;
}

/** Entries, heartbeat and lease renewal in one (Raft paper, 5.3; L1 and L2). */
export interface AppendRequest extends LeaseTerms {
  readonly kind: "appendRequest";
  readonly term: Term;
  /** The heartbeat round, echoed by the reply. It rises through the whole term, also from one leader to the next. */
  readonly round: number;
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly entries: readonly Entry[];
  readonly commitIndex: LogIndex;
  /** The claim under which the leader holds the lock right now, or null: followers name the holder by it. */
  readonly holding: LogIndex | null;
  /** Who may not be made leader, for people who ask another member; missing: the leader's release does not say it. */
  readonly ineligible?: readonly MemberId[];
}

export interface AppendReply {
  readonly kind: "appendReply";
  readonly term: Term;
  readonly round: number;
  readonly accepted: boolean;
  /** Accepted: the last index known to match. Refused: where the leader should try next, minus one (5.3, back-up). */
  readonly matchIndex: LogIndex;
  /** Whether the sender may be made leader now. */
  readonly eligible: boolean;
  /** Whether the sender's application asks for the lock: a pod without one is the last choice for a successor. */
  readonly asking: boolean;
  /** A process asks that has named itself. Only that is certain to work when it has the lock. */
  readonly named?: true;
  readonly priority: number;
  /** The sender is about to go for good and asks to be removed. */
  readonly leaving: boolean;
  /**
   * What is left of the sender's group lease, in ms, as it replies; 0: nothing. A leader without a way to the API
   * server goes on by it (docs/internals/group-lease.md#g2).
   */
  readonly groupLeaseLeftMs: number;
  /** The token ceiling that the sender knows (G8). Versions before 0.6.0 do not send it. */
  readonly tokenCeiling?: number;
  readonly word: OriginTimestamp;
}

/**
 * The state that the leader's log starts from, for a member that lacks what was compacted (Raft paper, 7 and figure
 * 13). Whole in one message: it is small. Answered by an `AppendReply`, and a promise like every accepted append.
 */
export interface InstallSnapshot extends LeaseTerms {
  readonly kind: "installSnapshot";
  readonly term: Term;
  readonly round: number;
  readonly snapshot: CoreSnapshot;
  readonly holding: LogIndex | null;
}

/** "Lead this term from here on" (L7). */
export interface Handover {
  readonly kind: "handover";
  readonly term: Term;
  /** The sender's last round. */
  readonly round: number;
  /** The end of the sender's log; all of it is committed. */
  readonly lastIndex: LogIndex;
  /** What was left of the sender's lease, in ms, as it heard `word`; 0: nothing. */
  readonly leaseLeftMs: number;
  /** The last one of the receiver's. */
  readonly word: OriginTimestamp;
}

export type Message =
  PreVoteRequest | PreVoteReply | VoteRequest | VoteReply | AppendRequest | AppendReply | InstallSnapshot | Handover;
