/** Checks whether a pod can succeed the leader, and prepares it: first a voter's seat, then the leader's log. */
import { TenureError } from "../../base/errors.ts";
import { MAX_VOTERS } from "../../base/limits.ts";
import type { Now } from "../../base/types.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import type { Core } from "../raft/core.ts";
import { isCaughtUp } from "../raft/responsiveness.ts";
import { demandRank } from "../raft/succession.ts";
import type { PeerView } from "../raft/view.ts";

/** The queries of the Raft core on which changes of leader depend. */
export type Group = Pick<
  Core,
  | "committedConfiguration"
  | "configuration"
  | "lockView"
  | "preferredLearner"
  | "ranking"
  | "ticketPlan"
  | "transferTarget"
  | "view"
>;

/** `seating` and `catchingUp` are waits, and `unseated` and `lagging` are their timeouts. */
export type Readiness = "seating" | "unseated" | "catchingUp" | "lagging" | "ready";

export class Preparation {
  readonly target: string;
  /** When the current wait times out. */
  deadlineMs: number;
  readonly #timing: LeaseTiming;
  readonly #logMs: number;
  #isSeating: boolean;

  /** Waits up to `seatMs` for the committed promotion of the target, and then up to `logMs` for its log. */
  constructor(target: string, seatMs: number, logMs: number, timing: LeaseTiming, now: Now) {
    this.target = target;
    this.#timing = timing;
    this.#logMs = logMs;
    this.#isSeating = seatMs > 0;
    this.deadlineMs = now.monotonicMs + (seatMs > 0 ? seatMs : logMs);
  }

  /** A target that can no longer take over is "ready", because waiting would not help it. */
  advance(group: Group, now: Now): Readiness {
    const { target } = this;
    if (this.#isSeating) {
      const learner = learnerNamed(group, target, now);
      const needsSeat = learner?.eligible === true;
      const isVoter = group.configuration.voters.some(({ name }) => name === target);
      const isCommitted = group.committedConfiguration.voters.some(({ name }) => name === target);
      const isPossible = group.lockView(now).role === "leader" && learner?.isSilent !== true;
      if (isPossible && (needsSeat || isVoter !== isCommitted) && now.monotonicMs < this.deadlineMs) return "seating";
      if (needsSeat) return "unseated";
      this.#isSeating = false;
      this.deadlineMs = now.monotonicMs + this.#logMs;
    }
    const peer = successorOf(group, target, now);
    if (peer === undefined || isCaughtUp(peer.lagMs, this.#timing)) return "ready";
    return now.monotonicMs < this.deadlineMs ? "catchingUp" : "lagging";
  }
}

/** The name of the best successor if its application is active. With "identified", only a client with an ID counts. */
export function activeSuccessor(group: Group, demand: "any" | "identified", now: Now): string | null {
  const peer = successorOf(group, null, now);
  return peer?.[demand === "identified" ? "hasClientId" : "wantsLock"] === true ? peer.member.name : null;
}

/**
 * The best successor of a newly elected leader, if it is healthy and has a higher priority. A learner gets a seat only
 * if the quorum would not depend on it, which after a crash requires five voters.
 */
export function preferredSuccessor(group: Group, ownPriority: number, now: Now): string | null {
  const view = group.view(now);
  if (view.configuration.voters.length < MAX_VOTERS) return null;

  const [first] = group.ranking(now);
  const best = view.peers.find(({ member }) => member.id === first?.id);
  if (best === undefined || best.hasFailed || best.hasApiAccess === false) return null;
  return best.priority > ownPriority && demandRank(best) >= Math.max(1, demandRank(view)) ? best.member.name : null;
}

/** Whether the pod has a committed seat and the whole log, so that a handover to it would wait for nothing. */
export function canTakeOverNow(group: Group, name: string, now: Now): boolean {
  const isSeated = group.committedConfiguration.voters.some((voter) => voter.name === name);
  return isSeated && successorOf(group, name, now)?.matchIndex === group.view(now).lastIndex;
}

/** Whether the best voter's application has recently failed as the leader, and the learner's has not. */
export function avoidsFailedPod(group: Group, learner: string, now: Now): boolean {
  return successorOf(group, null, now)?.hasFailed === true && learnerNamed(group, learner, now)?.hasFailed === false;
}

/**
 * Explains why the named pod, or every pod if `to` is null, cannot take over. Returns null if it can.
 *
 * @param mayPromote Whether there is time to give a learner a seat.
 */
export function targetError(group: Group, to: string | null, mayPromote: boolean, now: Now): TenureError | null {
  if (group.transferTarget(to, now) !== null) return null;
  const { current } = group.lockView(now);
  const learner = learnerNamed(group, to, now);
  if (to === null) return unknownTarget("there is no other voter that is connected and eligible");
  if (to === current?.holder.name) return unknownTarget(`"${to}" is already the leader`);
  if (learner === undefined)
    return unknownTarget(`there is no other member named "${to}" that is connected and eligible`);
  if (learner.locksOnly)
    return unknownTarget(`"${to}" cannot become the leader because TENURE_LOCKS_ONLY is true there; name another pod`);
  if (!learner.eligible) return unknownTarget(`"${to}" is ineligible or shutting down; name another pod`);
  if (!mayPromote)
    return unknownTarget(
      `"${to}" is a learner. If it is connected, run "tenure transfer --to ${to}", which promotes it`,
    );
  return learner.isSilent ? unknownTarget(`"${to}" is not responding to the leader; name another pod`) : null;
}

export function unknownTarget(message: string): TenureError {
  return new TenureError("unknown_target", message);
}

function successorOf(group: Group, to: string | null, now: Now): PeerView | undefined {
  const id = group.transferTarget(to, now)?.id;
  return id === undefined ? undefined : group.view(now).peers.find(({ member }) => member.id === id);
}

/** The newest incarnation of the pod, unless the pod has a seat. */
function learnerNamed(group: Group, to: string | null, now: Now): PeerView | undefined {
  const { voters, learners } = group.configuration;
  const id = voters.some(({ name }) => name === to) ? undefined : learners.findLast(({ name }) => name === to)?.id;
  return id === undefined ? undefined : group.view(now).peers.find(({ member }) => member.id === id);
}
