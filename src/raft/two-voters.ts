/**
 * The core's part of the two-voter rules (docs/internals/group-lease.md#two-voters).
 *
 * With two voters a quorum needs both, so the Lease serves as a tiebreaker: a voter that loses contact with the other
 * may bootstrap a new group, unless the Lease names only the other one. A leader therefore changes the voters only
 * while it holds the tiebreaker. Otherwise the other voter could bootstrap while the leader forms a quorum without it
 * (two-voter rule P3).
 *
 * Versions before 0.3.0 do not implement this. A node therefore records its *partner*: the other voter, once it is
 * known to follow the rules. If the partner is rolled back in place to such a version, the node does not let it become
 * the leader (two-voter rule P5).
 */
import type { Member, MemberId, MonotonicMs, Now } from "../base/types.ts";
import type { MemberChange } from "./effect.ts";
import type { Configuration } from "./entry.ts";
import type { Message } from "./message.ts";
import type { CoreState, Leadership } from "./state.ts";

export interface PairView {
  readonly voters: readonly MemberId[];
  readonly other: MemberId;
  /** Whether the two-voter configuration is known to be committed. */
  readonly isCommitted: boolean;
  /** Whether both voters are known to follow the two-voter rules. */
  readonly isMutual: boolean;
  /** The number of this node's leadership, or null if it is not the leader. */
  readonly leadership: number | null;
  readonly holdsTiebreaker: boolean;
  /** When the last message from the other voter was received, or null if none has been in a two-voter configuration. */
  readonly lastContactAt: MonotonicMs | null;
}

/** Returns null unless this node is one of exactly two voters. */
export function pairOf(state: CoreState): PairView | null {
  const { voterIds: voters, leadership, log, commitIndex, partner } = state;
  const other = otherVoter(state, log.configuration);
  if (other === null) return null;
  const { number = null, holdsTiebreaker = false } = leadership ?? {};
  const isCommitted = commitIndex >= log.votersIndex;
  const isMutual = partner === other;
  return {
    voters,
    other,
    isCommitted,
    isMutual,
    leadership: number,
    holdsTiebreaker,
    lastContactAt: state.otherVoterContactAt,
  };
}

function otherVoter({ self }: CoreState, { voters }: Configuration): MemberId | null {
  if (voters.length !== 2 || voters.every(({ id }) => id !== self.id)) return null;
  return voters.find(({ id }) => id !== self.id)?.id ?? null;
}

/** Records that a Lease write during leadership `number` acquired the tiebreaker. Null gives the tiebreaker up. */
export function setTiebreaker(leadership: Leadership | null, number: number | null): void {
  if (leadership !== null) leadership.holdsTiebreaker = number === leadership.number;
}

/** Whether this leader must acquire the tiebreaker before it can make the change. */
export function needsTiebreaker(state: CoreState, change: MemberChange): boolean {
  const changesVoters = change.kind === "promote" || (change.kind !== "addLearner" && state.isVoter(change.id));
  return changesVoters && pairOf(state)?.holdsTiebreaker === false;
}

/**
 * Whether the member may become the leader. A partner that was rolled back may not: it would change the voters without
 * the tiebreaker, while this node may be about to bootstrap a group.
 */
export function mayLead({ partner }: CoreState, { id }: Member, isLegacy: boolean): boolean {
  return !isLegacy || id !== partner;
}

/**
 * Runs after each message. Records the other voter as the partner once it is known to follow the rules and to have the
 * two-voter configuration.
 */
export function learnPartner(state: CoreState, { id }: Member, message: Message, isLegacy: boolean, now: Now): void {
  const { log, leadership, term } = state;
  const isOther = otherVoter(state, log.configuration) === id;
  if (isOther) state.otherVoterContactAt = now.monotonicMs;
  switch (message.kind) {
    case "appendRequest":
    case "installSnapshot":
      if (state.leader !== id || message.term !== term) return;
      if (isLegacy) state.partner = null;
      // A log with an entry of the leader's term also has everything that preceded that leader.
      else if (isOther && log.lastTerm === term) state.partner = id;
      return;
    case "appendReply": {
      const progress = leadership?.progress.get(id);
      if (progress === undefined || message.term !== term) return;
      progress.isLegacy = isLegacy;
      if (isOther && !isLegacy && progress.match >= log.votersIndex) state.partner = id;
      return;
    }
    default:
  }
}

/** Runs after each step. Forgets the partner once neither the latest nor the committed configuration pairs with it. */
export function forgetPartner(state: CoreState): void {
  const { partner, log, committedConfiguration } = state;
  if (partner === null || otherVoter(state, log.configuration) === partner) return;
  if (otherVoter(state, committedConfiguration) !== partner) state.partner = null;
}
