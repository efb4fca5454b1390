/**
 * Graceful shutdown of a member after SIGTERM: drain the locks, hand over, and wait to be removed from the group.
 *
 * The member keeps voting until the others no longer need it for a quorum, so that a shutdown does not cause an outage.
 */
import type { Now } from "../base/types.ts";
import type { Core } from "../core/raft/core.ts";
import type { Input } from "../core/raft/effect.ts";
import { allMembers } from "../core/raft/entry.ts";
import type { Clock } from "../ports/clock.ts";
import type { Hooks } from "../ports/hooks.ts";
import type { DefaultLock } from "./default-lock/default-lock.ts";
import type { HandoverDriver } from "./default-lock/handover-driver.ts";
import type { TicketOutlook } from "./group-lease/last-ticket.ts";
import { Sleeper } from "./timers.ts";

/** A stopping member gives up after this long without a Raft leader, because only a leader can remove it. */
const LEADERLESS_TIMEOUT_MS = 10_000;
/** How often the exit conditions are checked in the absence of events. */
const POLL_INTERVAL_MS = 100;

export interface GracefulShutdownOptions {
  readonly core: Core;
  readonly clock: Clock;
  readonly lock: DefaultLock;
  readonly handovers: HandoverDriver;
  readonly features: readonly Hooks[];
  /** Submits an input to the core. Resolves once its effects have been executed. */
  readonly perform: (input: Input) => Promise<void>;
}

/** Whether the caller releases the group: as its last member (G7), or with its recovery ticket (R6). */
export type Departure = "withoutRelease" | "asLastMember" | "withTicket";

/** What the Lease means for a member that is leaving. */
export interface LeaseOutlook {
  readonly ticket: (now: Now) => TicketOutlook;
  /** Whether the member's group was released or superseded (G5). */
  readonly hasGroupEnded: (now: Now) => boolean;
}

export class GracefulShutdown {
  readonly #options: GracefulShutdownOptions;
  readonly #sleeper: Sleeper;
  #removed = false;

  constructor(options: GracefulShutdownOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.clock);
  }

  /** Called when this member learns that it has been removed from the group, or when its replica stops. */
  onRemoved(): void {
    this.#removed = true;
  }

  /** Re-evaluates the exit conditions. */
  wake(): void {
    this.#sleeper.wake();
  }

  /**
   * Resolves once the group no longer needs this member. If the caller is to release the group, all deadlines that this
   * pod has issued have passed.
   *
   * @param drainTimeoutMs How long to keep the lease for an application that does not confirm that it has stopped.
   */
  async leave(drainTimeoutMs: number, outlook: LeaseOutlook): Promise<Departure> {
    const { core, clock, lock, handovers, features, perform } = this.#options;
    await handovers.leave(drainTimeoutMs);
    let isLeaving = false;
    while (!this.#removed) {
      const now = clock.now();
      // A feature can keep the pod a member, for example for a named lock. The default lock is handed over regardless.
      if (!isLeaving && features.every((feature) => feature.mayLeave?.(now) ?? true)) {
        isLeaving = true;
        await perform({ kind: "leave" });
      }
      const { role, revoked } = core.lockView(now);
      const hasStopped = lock.haveDeadlinesPassed(now);
      const isFinishedLeader = isLeaving && role === "leader" && hasStopped;
      if (isFinishedLeader && this.#isLastMember(now)) {
        await handovers.depart();
        return "asLastMember";
      }
      // The leader of a group that has ended cannot revoke tickets, so it might never remove the other members.
      if (isFinishedLeader && outlook.hasGroupEnded(now)) break;
      // Without a successor, this node remains the Raft leader and removes the other members that are leaving.
      if (role === "leader" && !revoked && this.#hasSuccessor(now)) await handovers.depart();
      if (role !== "leader" && lock.isLeaderless(now)) {
        const ticket = outlook.ticket(now);
        if (ticket === "usable" && isLeaving && hasStopped) return "withTicket";
        if (ticket === "none" && lock.leaderlessMs(now) > LEADERLESS_TIMEOUT_MS) break;
      }
      await this.#sleeper.sleep(POLL_INTERVAL_MS);
    }
    return "withoutRelease";
  }

  /** Whether no other member is left, and every deadline of an earlier holder has passed. */
  #isLastMember(now: Now): boolean {
    const { core } = this.#options;
    // The other members learn of their removal only once it is committed.
    const isLast = core.members.length === 1 && allMembers(core.committedConfiguration).length === 1;
    return isLast && core.isWaitOver(now);
  }

  /** Whether there is a handover target, and some peer has reported to this leader that it is not leaving. */
  #hasSuccessor(now: Now): boolean {
    const { core } = this.#options;
    const { peers } = core.view(now);
    const isAnyStaying = peers.some(({ leaving, lastContactAt }) => !leaving && lastContactAt !== null);
    return isAnyStaying && core.transferTarget(null, now) !== null;
  }
}
