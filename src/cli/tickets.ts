/** Describes the group's recovery tickets, for `status` and the status page. */
import type { ClusterResponse } from "../ports/application.ts";

/** Returns null if the pod is in no group or is its only voter. */
export function describeTickets({ groupLease, members }: ClusterResponse): string | null {
  const { recoveryTickets, expectedRecoveryTickets } = groupLease;
  const voters = members.filter(({ voter }) => voter).length;
  if (voters < 2) return null;
  if (recoveryTickets.length === 0) {
    if (expectedRecoveryTickets === 0) return "disabled; quorum loss would last for the group lease";
    return "none yet; a healthy group has them within 30 s";
  }
  const owners = recoveryTickets.length === voters ? `all ${voters} voters` : `only ${recoveryTickets.join(", ")}`;
  const missing = members.filter(({ name, connected }) => !connected && recoveryTickets.includes(name)).length;
  return missing === 0 ? owners : `${owners} (${missing} not connected)`;
}
