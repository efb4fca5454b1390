/**
 * What goes into a step of the core, and what must be done after it.
 *
 * The fields of `Effects` are carried out in their order: persist, then send, then apply. Nothing is sent that speaks
 * of state which is not durable yet, but for a leader's own entries (src/node/runner.ts).
 *
 * There are no timers: `Core.wakeAt` names the next instant at which time alone changes something.
 */
import type { HolderMs, LogIndex, Member, MemberId, Term } from "../base/types.ts";
import type { Tenure } from "../lease/register.ts";
import type { Configuration, CoreSnapshot, Entry } from "./entry.ts";
import type { Message } from "./message.ts";

export type Input =
  /** Time has passed; at or after `wakeAt`. */
  | { readonly kind: "tick" }
  /** `isEarlier`: from a release that does not know the rule of two-voters.ts. */
  | { readonly kind: "message"; readonly from: Member; readonly message: Message; readonly isEarlier?: boolean }
  /** The entries of an earlier `persist` up to this one are durable; only then does the leader count itself. */
  | { readonly kind: "persisted"; readonly index: LogIndex; readonly term: Term }
  /**
   * Release the lock and hand leadership over, to the voter of that name or to the best one (L7). `stopped`:
   * the application has confirmed that it stopped, or every deadline that it was told has passed; without it nothing is
   * handed over before the last end of the lease that was ever computed.
   */
  | { readonly kind: "resign"; readonly to: string | null; readonly stopped: boolean }
  /**
   * The process that had the lock has given it back, or is gone and its last deadline has passed. This node releases
   * the tenure and claims again, for another process of its pod (L6).
   */
  | { readonly kind: "reclaim" }
  /** So many entries are to be appended whose indexes become tokens of named locks; at most MAX_APPEND_ENTRIES. */
  | { readonly kind: "reserve"; readonly entries: number }
  /** This node's group is the only one that may have a holder until then (docs/internals/group-lease.md#g4). */
  | { readonly kind: "groupLease"; readonly end: HolderMs; readonly tokenCeiling?: number }
  /**
   * Of two voters, the group's object has named this one alone, by a write of that leadership; or, null, a write is
   * about to be sent that does not (see two-voters.ts).
   */
  | { readonly kind: "namedAlone"; readonly leadership: number | null }
  /** An ineligible node neither campaigns nor claims; what it holds it keeps until it resigns. */
  | { readonly kind: "setEligible"; readonly eligible: boolean }
  /**
   * Whether the application asks for the lock, and whether one of its processes does by name. The leader is told with
   * each reply.
   */
  | { readonly kind: "setAsking"; readonly asking: boolean; readonly named: boolean }
  /** This node is about to go for good: it asks its leader to be removed, for as long as it lives. */
  | { readonly kind: "leave" }
  /** One change of members; nothing happens where it is not allowed now (see change.ts). */
  | { readonly kind: "change"; readonly change: MemberChange };

/** The changes of one member that a leader may propose, one at a time (dissertation, 4.1 and 4.2.1). */
export type MemberChange =
  | { readonly kind: "addLearner"; readonly member: Member }
  | { readonly kind: "promote"; readonly id: MemberId }
  /** A voter becomes a learner. */
  | { readonly kind: "demote"; readonly id: MemberId }
  | { readonly kind: "remove"; readonly id: MemberId };

/** Term and vote (Raft paper, figure 2), and the longest lease duration that was promised and still counts (L2). */
export interface HardState {
  readonly term: Term;
  readonly votedFor: MemberId | null;
  readonly largestPromiseMs: number;
}

/** One append of the log on disk: everything in it becomes durable together. */
export interface Append {
  /** Present when it changed. */
  readonly hardState?: HardState;
  /** Entries after this index are cut off first (a follower's conflict; Raft paper, 5.3). */
  readonly truncateAfter?: LogIndex;
  readonly entries: readonly Entry[];
}

export interface Outgoing {
  readonly to: Member;
  readonly message: Message;
}

export const ROLES = ["follower", "preCandidate", "candidate", "leader"] as const;
export type Role = (typeof ROLES)[number];

export type CoreEvent =
  | { readonly kind: "roleChanged"; readonly role: Role; readonly term: Term }
  | { readonly kind: "leaderChanged"; readonly leader: MemberId | null; readonly term: Term }
  /** `refused`: the PreVote found no majority, so that no term was spent. */
  | { readonly kind: "electionEnded"; readonly outcome: "won" | "lost" | "refused"; readonly term: Term }
  | { readonly kind: "waiting"; readonly term: Term; readonly waitMs: number }
  | { readonly kind: "holding"; readonly tenure: Tenure }
  | { readonly kind: "renewed" }
  | { readonly kind: "lapsed"; readonly claim: LogIndex; readonly term: Term }
  | { readonly kind: "released"; readonly claim: LogIndex; readonly term: Term }
  | { readonly kind: "tenureCommitted"; readonly tenure: Tenure }
  | { readonly kind: "transferStarted"; readonly target: Member; readonly term: Term }
  | { readonly kind: "transferFailed"; readonly term: Term }
  | { readonly kind: "configurationChanged"; readonly configuration: Configuration }
  /** A committed configuration: what was appended before it cannot be lost any more. */
  | { readonly kind: "configurationCommitted"; readonly configuration: Configuration }
  /** A committed configuration no longer names this node. */
  | { readonly kind: "removed" }
  /** The log up to `index` was replaced by a snapshot: this node's own, or one that the leader sent. */
  | { readonly kind: "snapshotTaken"; readonly index: LogIndex; readonly from: "self" | "leader" };

export interface Effects {
  /** Must be durable before anything of `send` leaves and before `apply` is acted upon; null when nothing changed. */
  readonly persist: Append | null;
  /** Must be durable after `persist` and before `send`; it replaces the log up to its index. Null nearly always. */
  readonly snapshot: CoreSnapshot | null;
  /** Handed to the network in this order, after `persist`; each may be lost. */
  readonly send: readonly Outgoing[];
  /** Committed by this step, in log order. The simulation checks commits by it; the node has no use for it. */
  readonly apply: readonly Entry[];
  /** What happened, for observers; changes nothing. */
  readonly events: readonly CoreEvent[];
}
