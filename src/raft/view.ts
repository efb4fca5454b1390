/**
 * The core's state as others may see it, made at each call.
 *
 * `held` is computed from the clock of this very call; a view that is kept goes stale.
 *
 * Draining and eligibility are added by the node.
 */
import {
  type HolderMs,
  type LogIndex,
  type Member,
  type MemberId,
  type MonotonicMs,
  type Now,
  type Term,
} from "../base/types.ts";
import type { Tenure } from "../lease/register.ts";
import type { Role } from "./effect.ts";
import type { Configuration } from "./entry.ts";
import { heldClaim, leaseRuns, lockEnd, tenureOf } from "./leadership.ts";
import type { CoreState } from "./state.ts";

export interface PeerView {
  readonly member: Member;
  readonly matchIndex: LogIndex;
  readonly heardAt: MonotonicMs | null;
  /** When the newest round was sent that it has answered: a late answer is no proof that it is still there. */
  readonly answeredAt: HolderMs | null;
  /** That was the newest round of all. */
  readonly isUpToNow: boolean;
  readonly eligible: boolean;
  readonly asking: boolean;
  readonly named: boolean;
  readonly priority: number;
  readonly leaving: boolean;
  /** Its release does not know the rule of two-voters.ts. */
  readonly isEarlier: boolean;
}

/** What the lock looks like from this node, cheap enough for every poll. */
export interface LockView {
  readonly role: Role;
  readonly term: Term;
  readonly leader: MemberId | null;
  /** The tenure under which this node holds the lock now, and the end of its lease; null if it does not hold. */
  readonly held: { readonly tenure: Tenure; readonly end: HolderMs } | null;
  /** The tenure that is current as far as this node can know now: its own, or what its leader said within U. */
  readonly current: Tenure | null;
  /** Until when the leader's word for `current` is fresh; null where `current` is its own, or none. */
  readonly currentUntil: MonotonicMs | null;
  /** Until when this node may rely on its group; null: not at all. */
  readonly groupLeaseEnd: HolderMs | null;
  /** A majority has acknowledged a round lately, so that a leader's lease runs. */
  readonly leaseRuns: boolean;
  /** This leader has given up the lock for the rest of its term. */
  readonly revoked: boolean;
  /** When this node last heard a leader, led, or was elected; null when nothing of that since the start. */
  readonly leaderSeenAt: MonotonicMs | null;
  /** D of the leader last heard, in ms. */
  readonly leaderLeaseMs: number;
}

export interface CoreView extends LockView {
  readonly eligible: boolean;
  /** This node is on its way out. */
  readonly leaving: boolean;
  readonly commitIndex: LogIndex;
  readonly lastIndex: LogIndex;
  readonly configuration: Configuration;
  /** What a leader knows of the others; empty elsewhere. */
  readonly peers: readonly PeerView[];
  /** Who may not be made leader, as this node's leader says; null: it does not, or this node leads. */
  readonly ineligible: readonly MemberId[] | null;
  /** Newest first. */
  readonly history: readonly Tenure[];
}

export function lockViewOf(state: CoreState, now: Now): LockView {
  const held = heldNow(state, now);
  const named = held === null ? namedByLeader(state, now) : null;
  return {
    role: state.role,
    term: state.term,
    leader: state.leader,
    held,
    current: held?.tenure ?? named,
    currentUntil: named === null ? null : (state.leaderHolding?.until ?? null),
    groupLeaseEnd: state.groupLeaseEnd,
    leaseRuns: leaseRuns(state, now),
    revoked: state.leadership?.tenancy.revoked ?? false,
    leaderSeenAt: state.leadership?.electedAt.monotonicMs ?? state.lastAppendAt ?? state.ledAt,
    leaderLeaseMs: state.leaderLeaseMs,
  };
}

export function viewOf(state: CoreState, now: Now): CoreView {
  const { leadership } = state;
  const progress = leadership === null ? [] : [...leadership.progress.values()];
  const newest = leadership?.lease.ackedAt(state.self.id) ?? null;
  return {
    ...lockViewOf(state, now),
    eligible: state.eligible,
    leaving: state.leaving,
    commitIndex: state.commitIndex,
    lastIndex: state.log.lastIndex,
    configuration: state.log.configuration,
    peers: progress.map(
      ({ member, match: matchIndex, heardAt, eligible, asking, named, priority, leaving, isEarlier }) => {
        const answeredAt = leadership?.lease.ackedAt(member.id) ?? null;
        const isUpToNow = answeredAt !== null && answeredAt === newest;
        const about = { eligible, asking, named, priority, leaving, isEarlier };
        return { member, matchIndex, heardAt, answeredAt, isUpToNow, ...about };
      },
    ),
    ineligible: leadership === null && state.leader !== null ? state.ineligible : null,
    history: state.lock.state,
  };
}

function heldNow(state: CoreState, now: Now): LockView["held"] {
  const claim = heldClaim(state, now);
  if (claim === null) return null;
  const [end, tenure] = [lockEnd(state), tenureOf(state, claim)];
  return end === null || tenure === null ? null : { tenure, end };
}

/** Never a holder of yesterday: a follower names one only while its leader's word is fresh (contrib#690). */
function namedByLeader(state: CoreState, now: Now): Tenure | null {
  const { leaderHolding } = state;
  if (leaderHolding === null || now.monotonicMs >= leaderHolding.until) return null;
  const tenure = tenureOf(state, leaderHolding.claim);
  return tenure?.released === false ? tenure : null;
}
