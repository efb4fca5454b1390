/**
 * The seats that neither demand nor priority can take (docs/internals/membership.md#reserved-seats). Only a voter has a
 * recovery ticket, so a group that loses all of its voters waits for the group lease. These seats therefore go to the
 * members that are the most likely to outlive the others.
 */
import type { Member } from "../../base/types.ts";
import { isWitnessOf } from "../../ports/members.ts";
import type { Group, PeerState } from "./group.ts";
import { concentration } from "./spread.ts";

/** Witnesses are entitled to a minority of the seats, so that the group keeps its quorum without them. */
function witnessSeatsAmong(seats: number): number {
  return Math.floor((seats - 1) / 2);
}

function countVotingWitnesses({ groupName, self, view, voters }: Group): number {
  const own = Number(isWitnessOf(groupName, { name: self.name, eligible: view.eligible }));
  return own + voters.filter(({ isWitness }) => isWitness).length;
}

export function hasWitnessSeat(group: Group, voter: PeerState): boolean {
  return voter.isWitness && countVotingWitnesses(group) <= witnessSeatsAmong(group.view.configuration.voters.length);
}

/** Only the name counts, because a new leader has no report from a member that is silent. */
export function isLostWitness({ groupName, view }: Group, { member, sinceContactMs }: PeerState): boolean {
  return sinceContactMs > view.leaderLeaseMs && isWitnessOf(groupName, { name: member.name, eligible: null });
}

/** A witness that is a learner, and whose seat would be reserved after its promotion. */
export function waitingWitness(group: Group): PeerState | undefined {
  const { view, spares, bids } = group;
  if (countVotingWitnesses(group) >= witnessSeatsAmong(view.configuration.voters.length + 1)) return undefined;
  return spares.find(({ isWitness, member }) => isWitness && !bids.isSlow(member.id));
}

/** Whether the member is healthy and eligible, and runs outside a node or zone that has all the other seats. */
export function isOnlyOutsider(
  group: Group,
  { member, location, eligible, isResponsive, leaving }: PeerState,
  seats: readonly Member[] = group.view.configuration.voters,
): boolean {
  if (location === undefined || !eligible || !isResponsive || leaving) return false;
  const others = seats.filter(({ id }) => id !== member.id).map(({ id }) => group.locations?.get(id));
  return concentration([...others, location]) < concentration(others);
}
