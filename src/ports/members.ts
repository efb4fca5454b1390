/** Classifies the members of a `/cluster` response, so that `status` and the metrics agree. */
import type { ClusterMember } from "./application.ts";

export type MemberFacts = Pick<ClusterMember, "name" | "eligible"> & Partial<Pick<ClusterMember, "locksOnly">>;

/** The peer protocol shows a witness only as ineligible, so it is recognized by the name that the chart gives it. */
export function isWitnessOf(group: string, { name, eligible }: MemberFacts): boolean {
  return name.startsWith(`${group}-witness-`) && eligible !== true;
}

/** A member of unknown eligibility counts, so that an election does not look like a loss of pods. */
export function canLead(group: string, member: MemberFacts): boolean {
  return member.eligible !== false && member.locksOnly !== true && !isWitnessOf(group, member);
}
