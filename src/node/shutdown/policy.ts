/**
 * The shutdown policy: a pure function from a snapshot of facts to the next step of a pod that has received SIGTERM.
 * snapshot.ts collects the facts, and departure.ts executes the step.
 *
 * The kubelet may allow a pod only 2 s, and the pod cannot know whether it will. No step that the other pods depend on
 * therefore waits for the application. The rules are specified in docs/internals/group-lease.md.
 */
import { SHUTDOWN_REPLY_TIMEOUT_MS, SHUTDOWN_TIMEOUT_MS } from "../../base/limits.ts";

export type Step =
  /**
   * Announces that the pod is leaving. The Raft leader takes its vote at once, and removes it when it has announced
   * that it no longer uses named locks.
   */
  | { readonly kind: "drain"; readonly usesNamedLocks: boolean }
  /** A Raft leader passes its term on, and is then removed like any other member. */
  | { readonly kind: "handOver" }
  /** The last voter closes the group and shortens the Lease, because a lock may still be in use (G9). */
  | { readonly kind: "giveNotice"; readonly drainMs: number }
  /** The last member ends the group (G7). So does the survivor of a lost quorum, with its recovery ticket (R6). */
  | { readonly kind: "release"; readonly withTicket: boolean }
  /** For the application to stop, or for the group to remove this member or its others. */
  | { readonly kind: "wait"; readonly for: "application" | "group" }
  /** For a Raft leader or a usable ticket. The timeout runs unless one of them is to be expected. */
  | { readonly kind: "wait"; readonly for: "leader"; readonly isTimed: boolean }
  | { readonly kind: "exit" };

export interface ShutdownFacts {
  readonly sinceSignalMs: number;
  /** What this member has last announced, or null if it has not announced that it is leaving. */
  readonly announced: { readonly usesNamedLocks: boolean } | null;
  /** The timeout of the wait for a leader has expired. */
  readonly hasTimedOut: boolean;
  /** A kubelet will end the process, and may do so early. */
  readonly hasGracePeriod: boolean;
  readonly application: ApplicationFacts;
  readonly group: GroupFacts;
  readonly lease: LeaseFacts;
}

export interface ApplicationFacts {
  readonly usesNamedLocks: boolean;
  /** The drain of the default lock still prevents a handover. */
  readonly isDraining: boolean;
  /** The application may still act on a deadline of the default lock. */
  readonly hasDeadline: boolean;
}

export interface GroupFacts {
  /** This member has been removed, or has stopped. */
  readonly hasLeft: boolean;
  /** `follower`: in recent contact with a Raft leader. */
  readonly role: "leader" | "follower" | "leaderless";
  readonly leaderlessMs: number;
  readonly isVoter: boolean;
  readonly isSoleVoter: boolean;
  readonly isClosed: boolean;
  /** The number of members. The others learn of their removal only once it is committed. */
  readonly size: number;
  readonly committedSize: number;
  /** Every deadline of an earlier holder has passed. */
  readonly isWaitOver: boolean;
  /** This Raft leader may hand over, and has a target. */
  readonly canHandOver: boolean;
  /** A learner has not replied to this Raft leader for one lease duration. */
  readonly hasSilentLearner: boolean;
  /** The longest drain timeout of this pod and the other members. */
  readonly drainMs: number;
  /** The other members, if this pod is the Raft leader. */
  readonly peers: readonly PeerFacts[];
}

export interface PeerFacts {
  readonly isLeaving: boolean;
  readonly isConnected: boolean;
  /** The time since the member's last reply, or Infinity if it has sent none. */
  readonly silentMs: number;
}

export interface LeaseFacts {
  /** The Lease shows that this pod's group was released or superseded. */
  readonly hasGroupEnded: boolean;
  /** The time until this pod's group lease expires. */
  readonly leftMs: number;
  /** The time since the API server's last response, or Infinity if it has sent none. */
  readonly sinceResponseMs: number;
  readonly hasError: boolean;
  /** For how long requests have been failing or the current one has been waiting. */
  readonly failingMs: number;
  /** `none` unless the Lease has this pod's ticket. `pending` until the ticket may be used for a release. */
  readonly ticket: "none" | "pending" | "usable";
  /** This pod's pledge has not expired yet (R2). */
  readonly isPledged: boolean;
}

/** A healthy API server responds within this time. A pod without a leader reads every second. */
const RECENT_RESPONSE_MS = 2_000;
/** Pods that are deleted together announce their shutdowns within this time of each other. */
const JOINT_SHUTDOWN_MS = 250;
const EXIT: Step = { kind: "exit" };

export function nextStep(facts: ShutdownFacts): Step {
  const { announced, application, group } = facts;
  if (group.hasLeft) return EXIT;
  const { usesNamedLocks, isDraining, hasDeadline } = application;
  if (announced === null || announced.usesNamedLocks !== usesNamedLocks) return { kind: "drain", usesNamedLocks };
  const isWorking = usesNamedLocks || isDraining || hasDeadline;
  const otherwise: Step = isWorking ? { kind: "wait", for: "application" } : stepAfterWork(facts);
  if (otherwise.kind !== "wait") return otherwise;
  if (!isDraining && hasSuccessor(group) && !awaitsJointShutdown(facts)) return { kind: "handOver" };
  if (isLastVoter(facts) && isNoticeHarmless(facts)) return { kind: "giveNotice", drainMs: group.drainMs };
  return otherwise;
}

/** Once the application has stopped, the member stays only while the group needs it. */
function stepAfterWork(facts: ShutdownFacts): Step {
  const { group, lease } = facts;
  if (group.role === "leader" && isGroupFinished(facts)) return { kind: "release", withTicket: false };
  // The leader of a group that has ended cannot revoke tickets, so it might never remove the other members.
  if (group.role !== "follower" && !group.isClosed && lease.hasGroupEnded) return EXIT;
  return group.role === "leaderless" ? stepWithoutLeader(facts) : { kind: "wait", for: "group" };
}

/** Whether no other member is left or can be granted a lock, and every deadline of an earlier holder has passed. */
function isGroupFinished({ group, lease }: ShutdownFacts): boolean {
  const isAlone = group.size === 1 && group.committedSize === 1;
  const hasExpired = group.isClosed && lease.leftMs === 0;
  return (isAlone || hasExpired) && group.isWaitOver;
}

function stepWithoutLeader({ group, lease, hasGracePeriod, hasTimedOut }: ShutdownFacts): Step {
  // The others may need this pod's vote, so it gives up its membership only if the release is likely to succeed.
  const hasRecentResponse = lease.sinceResponseMs < RECENT_RESPONSE_MS;
  if (hasRecentResponse && lease.ticket === "usable") return { kind: "release", withTicket: true };
  // A stalled quorum can return at any time, but only the kubelet would end a wait for it.
  const awaitsElection = group.isSoleVoter || (group.isVoter && hasGracePeriod);
  if (lease.ticket === "none" && !awaitsElection && group.leaderlessMs > SHUTDOWN_TIMEOUT_MS) return EXIT;
  const isTimed = !hasRecentResponse || !(awaitsElection || lease.isPledged);
  return isTimed && hasTimedOut ? EXIT : { kind: "wait", for: "leader", isTimed };
}

/** Whether this pod has a handover target, and has been sent a reply by a member that is not leaving. */
function hasSuccessor({ canHandOver, isClosed, peers }: GroupFacts): boolean {
  return canHandOver && !isClosed && peers.some(({ isLeaving, silentMs }) => !isLeaving && silentMs < Infinity);
}

/**
 * A silent learner is removed early only if no other member stays (membership/policy.ts). A successor would have to
 * observe that silence anew, which takes longer than the kubelet may allow, so the others get time to leave too.
 */
function awaitsJointShutdown({ group, sinceSignalMs }: ShutdownFacts): boolean {
  return group.hasSilentLearner && sinceSignalMs < JOINT_SHUTDOWN_MS;
}

/** Whether this pod is the only voter of an open group, and no learner will succeed it. */
function isLastVoter({ group, sinceSignalMs }: ShutdownFacts): boolean {
  if (group.isClosed || !group.isSoleVoter || (group.role !== "leader" && group.size > 1)) return false;
  return group.peers.every((peer) => peer.isLeaving || hasExited(peer, sinceSignalMs));
}

/**
 * A learner may have been killed, for example while it drained under the previous leader. One that is only paused keeps
 * its connection. Closing cannot be undone, so the group stays open for that learner until the leader removes it. A
 * connection proves nothing if the learner has never replied to this leader, because an idle one is rarely checked.
 */
function hasExited({ isConnected, silentMs }: PeerFacts, sinceSignalMs: number): boolean {
  if (isConnected && silentMs < Infinity) return false;
  return sinceSignalMs >= SHUTDOWN_REPLY_TIMEOUT_MS && silentMs > sinceSignalMs;
}

/**
 * A replacement could take over during a drain, so the group closes then only if the notice is likely to be needed and
 * written. A closed group cannot renew its group lease, which therefore has to last for the drain.
 */
function isNoticeHarmless({ group, lease, hasGracePeriod }: ShutdownFacts): boolean {
  if (group.drainMs === 0) return true;
  const areRequestsSucceeding = !lease.hasError && lease.failingMs < RECENT_RESPONSE_MS;
  return hasGracePeriod && areRequestsSucceeding && group.drainMs <= lease.leftMs;
}
