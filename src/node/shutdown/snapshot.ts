/** Collects the facts about the application, the group and the Lease from which policy.ts chooses a step. */
import type { Now } from "../../base/types.ts";
import { allMembers } from "../../core/raft/entry.ts";
import type { GroupLeaseManager } from "../group-lease/manager.ts";
import { hasPublishedTicket } from "../group-lease/policy.ts";
import { sinceContactMsOf } from "../membership/group.ts";
import type { NodeOptions } from "../options.ts";
import type { Replica } from "../replica.ts";
import type { ApplicationFacts, GroupFacts, LeaseFacts } from "./policy.ts";

export function applicationFacts({ lock }: Replica, usesNamedLocks: boolean, now: Now): ApplicationFacts {
  return { usesNamedLocks, isDraining: lock.drainer.isWaiting, hasDeadline: lock.outstandingDeadline(now) !== null };
}

export function groupFacts(replica: Replica, node: NodeOptions, drainTimeoutMs: number, now: Now): GroupFacts {
  const { core, lock, hasLeft, membership } = replica;
  const view = core.view(now);
  const { role, peers, revoked } = view;
  const learners = peers.filter(({ member }) => view.configuration.learners.some(({ id }) => id === member.id));
  const { addedAt } = membership.joinRequests;
  const silences = learners.map((learner) => sinceContactMsOf(learner, { view, addedAt, now }));

  return {
    hasLeft,
    role: role === "leader" ? "leader" : lock.isLeaderless(now) ? "leaderless" : "follower",
    leaderlessMs: lock.leaderlessMs(now),
    isVoter: core.configuration.voters.some((voter) => voter.name === node.name),
    isSoleVoter: core.isSoleVoter,
    isClosed: core.isClosed,
    size: core.members.length,
    committedSize: allMembers(core.committedConfiguration).length,
    isWaitOver: core.isWaitOver(now),
    canHandOver: !revoked && core.transferTarget(null, now) !== null,
    hasSilentLearner: silences.some((silenceMs) => silenceMs > node.timing.leaseDurationMs),
    drainMs: Math.max(drainTimeoutMs, ...peers.map(({ drainMs = 0 }) => drainMs)),
    peers: peers.map(({ member, leaving, lastContactAt }) => ({
      isLeaving: leaving,
      isConnected: node.transport.connectedId(member.name) === member.id,
      silentMs: now.monotonicMs - (lastContactAt ?? -Infinity),
    })),
  };
}

export function leaseFacts(replica: Replica, groupLease: GroupLeaseManager, now: Now): LeaseFacts {
  const nowMs = now.monotonicMs;
  const { observed, record, isTicketInUse } = groupLease;
  const { id: ticket, pledgeEnd, recoveryAt } = replica.core.ticket;
  const isPublished = hasPublishedTicket({ groupId: replica.groupId, ticket }, record);
  const isUsable = !isTicketInUse && nowMs >= Math.max(pledgeEnd, recoveryAt);
  return {
    hasGroupEnded: groupLease.hasGroupEnded(now),
    leftMs: replica.groupLease.leftMs(now) ?? 0,
    sinceResponseMs: nowMs - (observed?.lastResponseAt ?? -Infinity),
    hasError: groupLease.lastError !== null,
    failingMs: groupLease.failingMs(now),
    ticket: isPublished ? (isUsable ? "usable" : "pending") : "none",
    isPledged: nowMs < pledgeEnd,
  };
}
