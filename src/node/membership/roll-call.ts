/**
 * Holds back a change of voters until the members that it relies on have shown that they are alive.
 *
 * A configuration takes effect when it is appended, and blocks every other change until it commits. If its quorum needs
 * a member that has just failed, the leader loses its lease. No earlier acknowledgement rules that out, so the leader
 * opens a round for the purpose. Any later round counts too, so that a busy log or a long round trip cannot starve the
 * change.
 */
import type { LogIndex, MemberId, Now } from "../../base/types.ts";
import { majoritySize } from "../../core/lease/majority.ts";
import type { LeaseTiming } from "../../core/lease/timing.ts";
import type { MemberChange } from "../../core/raft/effect.ts";
import { isResponsive, responseTimeoutMs } from "../../core/raft/responsiveness.ts";
import type { CoreView } from "../../core/raft/view.ts";

export class RollCall {
  readonly #timing: LeaseTiming;
  /**
   * The change that is being confirmed, the commit index when it became due, and the earliest send time of a round that
   * counts for it.
   */
  #current: { readonly subject: string; readonly index: LogIndex; sinceMs: number } | null = null;

  constructor(timing: LeaseTiming) {
    this.#timing = timing;
  }

  /**
   * Returns "due" once if the leader should open a round, and then "pending" until the change is "confirmed".
   *
   * @param isBlocked The change also waits for something else, during which the acknowledgements grow old.
   */
  check(change: MemberChange, view: CoreView, isBlocked: boolean, now: Now): "due" | "pending" | "confirmed" {
    if (change.kind === "addLearner") return "confirmed";

    const { kind, id } = change;
    const before = view.configuration.voters.map((voter) => voter.id);
    const after = kind === "promote" ? [...before, id] : before.filter((voter) => voter !== id);
    const subject = `${kind} ${id} ${before.join(" ")}`;
    if (this.#current?.subject !== subject) this.#current = null;
    if (after.length === before.length || after.length === 1) return "confirmed";

    const timing = this.#timing;
    const current = this.#current;
    const peers = new Map(view.peers.map((peer) => [peer.member.id, peer]));
    // The lease may be about to expire, and every quorum of an even number of voters contains a quorum of the rest.
    const isUnresponsive = !isResponsive(peers.get(id)?.ackedRoundSentAt ?? null, timing, now);
    if (kind === "demote" && before.length % 2 === 0 && isUnresponsive) return "confirmed";

    if (current === null || now.holderMs - current.sinceMs > responseTimeoutMs(timing)) {
      this.#current = { subject, index: current?.index ?? view.commitIndex, sinceMs: now.holderMs };
      return "due";
    }
    if (isBlocked) current.sinceMs = Math.max(current.sinceMs, now.holderMs - timing.heartbeatIntervalMs);

    // A member whose disk hangs still acknowledges rounds for a while, but could not commit the change.
    const isPresent = (voter: MemberId): boolean => {
      const { ackedRoundSentAt = null, matchIndex = 0 } = peers.get(voter) ?? {};
      return (ackedRoundSentAt ?? -Infinity) >= current.sinceMs && matchIndex >= current.index;
    };
    const present = after.filter((voter) => voter === view.leader || isPresent(voter));
    const isConfirmed = present.length >= majoritySize(after.length) && (kind !== "promote" || present.includes(id));
    return isConfirmed ? "confirmed" : "pending";
  }
}
