/**
 * Graceful shutdown after SIGTERM. The kubelet may allow a pod only 2 s, and the pod cannot know whether it will. No
 * step that the other pods depend on therefore waits for the application:
 *
 * 1. The pod starts to drain its locks, and announces that it is leaving. The Raft leader takes its vote at once, and
 *    removes it when its named locks are released.
 * 2. A Raft leader hands over after its drain, and is then removed in the same way.
 * 3. The last voter has no successor. While a lock may still be in use, it closes the group and writes a notice, which
 *    shortens the Lease (G9).
 * 4. It then releases the group (G7). So does the survivor of a lost quorum, with its recovery ticket (R6).
 */
import { MAX_JOB_RECORDS, SHUTDOWN_REPLY_TIMEOUT_MS, SHUTDOWN_TIMEOUT_MS } from "../base/limits.ts";
import { holderMs, type Now } from "../base/types.ts";
import { unexpired } from "../core/job-records/rules.ts";
import { usableLeaseMs } from "../core/lease/timing.ts";
import { allMembers } from "../core/raft/entry.ts";
import type { Release } from "../ports/group-lease.ts";
import { type Hooks, overhangOf } from "../ports/hooks.ts";
import { unixMs } from "../ports/wall-clock.ts";
import type { GroupLeaseManager } from "./group-lease/manager.ts";
import { hasPublishedTicket } from "./group-lease/policy.ts";
import { asNotice, noticeDurationMs } from "./group-lease/release.ts";
import type { NodeOptions } from "./options.ts";
import type { ReplicaManager } from "./replica-manager.ts";
import type { Replica } from "./replica.ts";
import { RunningTimeout, Sleeper } from "./timers.ts";

/** How often the conditions of each step are checked in the absence of events. */
const POLL_INTERVAL_MS = 100;
/** The API server counts as available for this long after a response. A pod without a leader reads every second. */
const RECENT_RESPONSE_MS = 2_000;
const NO_LEADER = "this pod is shutting down, and waits to be removed or to release the group";

export interface ShutdownOptions {
  readonly node: NodeOptions;
  readonly replicas: ReplicaManager;
  readonly groupLease: GroupLeaseManager;
  readonly features: readonly Hooks[];
  /** How long to keep the locks for an application that does not confirm that it has stopped. */
  readonly drainTimeoutMs: number;
}

/** Resolves once the process may exit. */
export async function shutDown(options: ShutdownOptions): Promise<void> {
  const { replicas, groupLease } = options;
  // Complete a bootstrap or join that is in progress, and then leave that group.
  if (replicas.current === null) await groupLease.stop();
  if (replicas.isInTransition) await replicas.settled();
  const replica = replicas.current;
  if (replica === null) return;
  const departure = new Departure(replica, options);
  const outcome = await departure.leave();
  // This pod had started a bootstrap before it began to leave, and that bootstrap succeeded.
  if (replicas.current !== replica || replicas.isInTransition) return shutDown(options);
  if (outcome !== "exit") await departure.release(outcome === "releaseWithTicket");
}

type Outcome = "exit" | "release" | "releaseWithTicket";

class Departure {
  readonly #replica: Replica;
  readonly #options: ShutdownOptions;
  readonly #startedAtMs: number;
  /** Runs while this member has neither a Raft leader nor a way to release the group. */
  readonly #timeout: RunningTimeout;
  #hasReportedWait = false;

  constructor(replica: Replica, options: ShutdownOptions) {
    this.#replica = replica;
    this.#options = options;
    this.#startedAtMs = options.node.clock.monotonic();
    this.#timeout = new RunningTimeout(options.node.clock, SHUTDOWN_TIMEOUT_MS);
  }

  /** Steps 1 to 3. Resolves once the group no longer needs this member. */
  async leave(): Promise<Outcome> {
    const { node, features, drainTimeoutMs } = this.#options;
    const replica = this.#replica;
    const { lock, changes } = replica;
    const drained = replica.drain(drainTimeoutMs).then(() => changes.wake());
    let isDraining: boolean | null = null;
    let outcome: Outcome | null = null;
    while (outcome === null && !replica.hasLeft) {
      const wasDraining: boolean | null = isDraining;
      isDraining = wasDraining !== false && features.some((each) => each.mayLeave?.(node.clock.now()) === false);
      if (isDraining !== wasDraining)
        await replica.perform({ kind: "leave", drainMs: isDraining ? drainTimeoutMs : undefined });
      const now = node.clock.now();
      const hasStopped = !isDraining && !lock.drainer.isWaiting && lock.outstandingDeadline(now) === null;
      outcome = hasStopped ? this.#outcome(now) : null;
      if (outcome !== null) break;
      if (!lock.drainer.isWaiting && this.#hasSuccessor(now)) await replica.handovers.depart();
      else if (this.#mayClose(now)) await this.#giveNotice(now);
      await changes.sleep(POLL_INTERVAL_MS);
    }
    this.#timeout.setRunning(false);
    await drained;
    // This records the end of the tenure.
    if (outcome === "release") await replica.handovers.depart();
    return outcome ?? "exit";
  }

  /** Returns null while this member, whose application has stopped, has to stay. */
  #outcome(now: Now): Outcome | null {
    const { core, lock } = this.#replica;
    const isLeader = core.lockView(now).role === "leader";
    const isLeaderless = !isLeader && lock.isLeaderless(now);
    if (isLeader && this.#isGroupFinished(now)) return "release";
    // The leader of a group that has ended cannot revoke tickets, so it might never remove the other members.
    if ((isLeader || isLeaderless) && !core.isClosed && this.#options.groupLease.hasGroupEnded(now)) return "exit";
    if (isLeaderless) return this.#outcomeWithoutLeader(now);
    this.#timeout.setRunning(false);
    return null;
  }

  #outcomeWithoutLeader(now: Now): Outcome | null {
    const nowMs = now.monotonicMs;
    const { node, groupLease } = this.#options;
    const { core, lock, groupId } = this.#replica;
    const { observed, isTicketInUse } = groupLease;
    const { id: ticket, pledgeEnd, recoveryAt } = core.ticket;
    const hasTicket = hasPublishedTicket({ groupId, ticket }, observed?.object?.record ?? null);
    // The others may need this pod's vote, so it gives up its membership only if the release is likely to succeed.
    const isStoreAvailable = nowMs - (observed?.lastResponseAt ?? -Infinity) < RECENT_RESPONSE_MS;
    const isTicketUsable = hasTicket && !isTicketInUse && nowMs >= Math.max(pledgeEnd, recoveryAt);
    if (isStoreAvailable && isTicketUsable) return "releaseWithTicket";
    // A stalled quorum can return at any time, but only the kubelet would end a wait for it.
    const isVoter = core.configuration.voters.some(({ name }) => name === node.name);
    const awaitsElection = core.isSoleVoter || (isVoter && node.hasGracePeriod === true);
    if (!hasTicket && !awaitsElection && lock.leaderlessMs(now) > SHUTDOWN_TIMEOUT_MS) return "exit";
    this.#timeout.setRunning(!isStoreAvailable || !(awaitsElection || nowMs < pledgeEnd));
    if (!this.#hasReportedWait) node.observer.observe({ kind: "waitingForLeader", why: NO_LEADER, leftMs: null });
    this.#hasReportedWait = true;
    return this.#timeout.hasExpired ? "exit" : null;
  }

  /** Whether no other member is left or can be granted a lock, and every deadline of an earlier holder has passed. */
  #isGroupFinished(now: Now): boolean {
    const { core } = this.#replica;
    // The other members learn of their removal only once it is committed.
    const isAlone = core.members.length === 1 && allMembers(core.committedConfiguration).length === 1;
    const hasExpired = core.isClosed && (this.#replica.groupLeaseLeftMs(now) ?? 0) === 0;
    return (isAlone || hasExpired) && core.isWaitOver(now);
  }

  /** Whether this pod leads, has a handover target, and has been sent a reply by a member that is not leaving. */
  #hasSuccessor(now: Now): boolean {
    const { core } = this.#replica;
    const { peers, revoked } = core.view(now);
    const isAnyStaying = peers.some(({ leaving, lastContactAt }) => !leaving && lastContactAt !== null);
    return isAnyStaying && !revoked && !core.isClosed && core.transferTarget(null, now) !== null;
  }

  /** Whether this pod is the last voter, and no learner will succeed it. */
  #mayClose(now: Now): boolean {
    const { core } = this.#replica;
    const { role, peers } = core.view(now);
    if (core.isClosed || !core.isSoleVoter || (role !== "leader" && core.members.length > 1)) return false;
    const { node, groupLease } = this.#options;
    // A replacement could take over during a drain, so the group closes then only if a notice is likely to help.
    // A closed group cannot renew its group lease, which therefore has to last for the drain.
    const isStoreAvailable = groupLease.lastError === null && groupLease.failingMs(now) < RECENT_RESPONSE_MS;
    const isUseful = node.hasGracePeriod === true && isStoreAvailable;
    if (this.#drainMs(now) > (isUseful ? (this.#replica.groupLeaseLeftMs(now) ?? 0) : 0)) return false;
    // A learner may have been killed, for example while it drained under the previous leader.
    const isLate = now.monotonicMs >= this.#startedAtMs + SHUTDOWN_REPLY_TIMEOUT_MS;
    return peers.every(({ leaving, lastContactAt }) => leaving || (isLate && (lastContactAt ?? 0) < this.#startedAtMs));
  }

  /** The longest drain timeout in the group. */
  #drainMs(now: Now): number {
    const { peers } = this.#replica.core.view(now);
    return Math.max(this.#options.drainTimeoutMs, ...peers.map(({ drainMs = 0 }) => drainMs));
  }

  /** Step 3. The member keeps running in memory, so that its applications can finish their drain. */
  async #giveNotice(now: Now): Promise<void> {
    const { node, replicas, groupLease } = this.#options;
    const replica = this.#replica;
    const { leaseDurationMs, clockDrift } = node.timing;
    const longestLeaseMs = Math.max(replica.core.promise.largestMs, leaseDurationMs);
    const durationMs = noticeDurationMs(longestLeaseMs, this.#drainMs(now), clockDrift);
    const end = holderMs(now.holderMs + usableLeaseMs(durationMs, clockDrift));
    await replica.perform({ kind: "close", end, longestLeaseMs });
    if (!replica.core.isClosed) return;
    await groupLease.stop();
    if (replica.hasLeft) return;
    const notice = asNotice(this.#terms(null), longestLeaseMs);
    await replica.detachFromDisk(() => replicas.storeRelease(notice));
    groupLease.giveNotice(notice, durationMs);
  }

  /**
   * Step 4. The release replaces the member on disk before it is sent. A restart can then neither continue a group that
   * may have been released, nor wait for the group lease because the API server was unavailable now.
   */
  async release(withTicket: boolean): Promise<void> {
    const { node, replicas, groupLease } = this.#options;
    const { clock, storage, observer } = node;
    const { core, groupId } = this.#replica;
    const ticket = withTicket ? core.ticket.id : null;
    await replicas.retire();
    // Until the replica had stopped, an append could extend the pledge or discard the ticket.
    const { id, pledgeEnd } = core.ticket;
    if (withTicket && id !== ticket) return;
    if (withTicket) while (clock.monotonic() < pledgeEnd) await new Sleeper(clock).sleep(pledgeEnd - clock.monotonic());
    const release = this.#terms(ticket);
    const disk = await replicas.storeRelease(release);
    const isDone = await groupLease.release(release);
    if (!isDone) observer.observe({ kind: "releaseAbandoned", groupId });
    // The release must not outlive its purpose, because a Lease that is restored from a backup names the group again.
    if (isDone && disk === "stored") await storage.wipe();
  }

  #terms(ticket: string | null): Release {
    const { node, features } = this.#options;
    const { core, groupId, tokenBase } = this.#replica;
    const jobs = unexpired(core.latestJobRecords(), unixMs(node.clock)).slice(-MAX_JOB_RECORDS);
    const inheritance = { longestLeaseMs: Math.ceil(core.promise.largestMs), ...(jobs.length > 0 && { jobs }) };
    const overhangMs = overhangOf(features, node.clock.now());
    return { groupId, tokenBase, ticket, inheritance, leaseDurationMs: node.timing.leaseDurationMs, overhangMs };
  }
}
