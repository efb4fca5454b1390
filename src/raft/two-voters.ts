/**
 * Two voters, of whom either may found the next group when it has lost the other one, as long as the group's object
 * lets it (docs/internals/group-lease.md#two-voters). So a leader leaves two voters only while that names it alone.
 *
 * Releases before that rule know nothing of it. So a node remembers its partner: the other one of two voters, from whom
 * it knows that both follow the rule, also when an earlier release is set back into a running pod.
 */
import type { Member, MemberId, MonotonicMs, Now } from "../base/types.ts";
import type { MemberChange } from "./effect.ts";
import type { Configuration } from "./entry.ts";
import type { Message } from "./message.ts";
import type { CoreState, Leadership } from "./state.ts";

export interface PairView {
  readonly voters: readonly MemberId[];
  readonly other: MemberId;
  /** It cannot be lost any more, as far as this node knows. */
  readonly isCommitted: boolean;
  /** Both follow the rule, as far as this node knows. */
  readonly isMutual: boolean;
  /** The number of this node's leadership; null: it does not lead. */
  readonly leadership: number | null;
  readonly isNamedAlone: boolean;
  /** When the other one was last heard; null: not since it is the other one. */
  readonly heardAt: MonotonicMs | null;
}

/** Null: there are not two voters, or this is none of them. */
export function pairOf(state: CoreState): PairView | null {
  const { voterIds: voters, leadership, log, commitIndex, partner } = state;
  const other = otherVoter(state, log.configuration);
  if (other === null) return null;
  const { number = null, holdsTiebreaker: isNamedAlone = false } = leadership ?? {};
  const isCommitted = commitIndex >= log.votersIndex;
  const isMutual = partner === other;
  return { voters, other, isCommitted, isMutual, leadership: number, isNamedAlone, heardAt: state.otherHeardAt };
}

function otherVoter({ self }: CoreState, { voters }: Configuration): MemberId | null {
  if (voters.length !== 2 || voters.every(({ id }) => id !== self.id)) return null;
  return voters.find(({ id }) => id !== self.id)?.id ?? null;
}

/** The object's writer says that its write has named this node alone in that leadership; or, null, that this ends. */
export function setTiebreaker(leadership: Leadership | null, number: number | null): void {
  if (leadership !== null) leadership.holdsTiebreaker = number === leadership.number;
}

/** Whether the object has to name this leader alone before that change. */
export function needsTiebreaker(state: CoreState, change: MemberChange): boolean {
  const changesVoters = change.kind === "promote" || (change.kind !== "addLearner" && state.isVoter(change.id));
  return changesVoters && pairOf(state)?.isNamedAlone === false;
}

/** An earlier release would change the voters without the object, by which this node may be about to found a group. */
export function mayLead({ partner }: CoreState, { id }: Member, isEarlier: boolean): boolean {
  return !isEarlier || id !== partner;
}

/** After each message: who of two voters follows the rule, and has this configuration. */
export function learnPartner(state: CoreState, { id }: Member, message: Message, isEarlier: boolean, now: Now): void {
  const { log, leadership, term } = state;
  const isOther = otherVoter(state, log.configuration) === id;
  if (isOther) state.otherHeardAt = now.monotonicMs;
  switch (message.kind) {
    case "appendRequest":
    case "installSnapshot":
      if (state.leader !== id || message.term !== term) return;
      if (isEarlier) state.partner = null;
      // With an entry of its term, this log has all that was there before the leader's time.
      else if (isOther && log.lastTerm === term) state.partner = id;
      return;
    case "appendReply": {
      const progress = leadership?.progress.get(id);
      if (progress === undefined || message.term !== term) return;
      progress.isEarlier = isEarlier;
      if (isOther && !isEarlier && progress.match >= log.votersIndex) state.partner = id;
      return;
    }
    default:
  }
}

/** After each step. */
export function forgetPartner(state: CoreState): void {
  const { partner, log, committedConfiguration } = state;
  if (partner === null || otherVoter(state, log.configuration) === partner) return;
  if (otherVoter(state, committedConfiguration) !== partner) state.partner = null;
}
