/**
 * What named locks rest on (docs/internals/named-locks.md): who leads, and for how long a leader's answers may count.
 * It is computed at each call; nobody keeps it.
 */
import type { HolderMs, LogIndex, Member, MemberId, MonotonicMs, Term } from "../base/types.ts";
import { leaseEnd } from "./leadership.ts";
import type { OriginTimestamp } from "./message.ts";
import type { CoreState, Leadership } from "./state.ts";

export interface LeadershipView {
  readonly term: Term;
  /** The newest round of this term that this node has sent or heard. */
  readonly round: number;
  /** As the latest configuration has it; null: none is known. */
  readonly leader: Member | null;
  /** Of this process, as its words have it. */
  readonly bootId: number;
  /** When the promises end that this node made in earlier terms, or may have made before it started. */
  readonly earlierPromiseEnd: MonotonicMs;
  /** The longest D that it has promised, as long as anything may rest on that. */
  readonly largestPromiseMs: number;
  /** By this time, every named lock that was granted under a longer lease than the current one has expired (N10). */
  readonly longGrantsEnd: MonotonicMs;
  /** To whom it has handed the term over, until it hears its next leader. */
  readonly handedOverTo: Member | null;
  /** Null unless it leads. */
  readonly leads: LeadingView | null;
}

export interface LeadingView {
  /** Tells this leadership from others: a term can be led by several in turn, also twice by one. */
  readonly firstRound: number;
  /** Of its own entries. */
  readonly firstIndex: LogIndex;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  /** The highest index that may become a fencing token (G8). */
  readonly lastTokenIndex: number;
  /** Another one has handed the term over to it. */
  readonly tookOver: boolean;
  /** L5: the promises to earlier leaders are over from then on. */
  readonly waitUntil: MonotonicMs;
  /** L1: when the newest round was noted that a majority has accepted; null: none of this leadership yet. */
  readonly acceptedAt: HolderMs | null;
  /** When the lock lease ends that rests on it. */
  readonly leaseEnd: HolderMs | null;
  readonly groupLeaseEnd: HolderMs | null;
  readonly voters: readonly MemberId[];
  /** No entries can be reserved, because a handover waits for the log. */
  readonly isResigning: boolean;
  /** Whether the latest configuration has this member. */
  hasMember(member: MemberId): boolean;
  /** The newest word of a member, and when it was heard; null: none yet. */
  lastContactOf(member: MemberId): { readonly word: OriginTimestamp; readonly at: HolderMs } | null;
}

export function leadershipViewOf(state: CoreState): LeadershipView {
  const { term, round, bootId: life, earlierPromiseEnd, largestPromiseMs, handedOverTo, leadership, log } = state;
  const leader = log.members.find(({ id }) => id === state.leader) ?? null;
  const leads = leadership === null ? null : leadingViewOf(state, leadership);
  const { longGrantsEnd } = state.promise;
  return { term, round, leader, bootId: life, earlierPromiseEnd, largestPromiseMs, longGrantsEnd, handedOverTo, leads };
}

function leadingViewOf(state: CoreState, leadership: Leadership): LeadingView {
  const { firstRound, firstIndex, tookOver, waitUntil, resignation, lease, progress } = leadership;
  return {
    firstRound,
    firstIndex,
    commitIndex: state.commitIndex,
    lastIndex: state.log.lastIndex,
    lastTokenIndex: state.lastTokenIndex,
    tookOver,
    waitUntil,
    acceptedAt: lease.start(state.voterIds),
    leaseEnd: leaseEnd(state),
    groupLeaseEnd: state.groupLeaseEnd,
    voters: state.voterIds,
    isResigning: resignation !== null,
    hasMember: (member) => state.isMember(member),
    lastContactOf: (member) => {
      const { origin: word = null, originReceivedAt: wordAt } = progress.get(member) ?? {};
      return word === null || wordAt === undefined ? null : { word, at: wordAt };
    },
  };
}
