/**
 * Implements the `Overview` port, which serves `/cluster`, `/history` and `/jobs`, and samples the node for metrics.
 *
 * Invariant: these reads neither count as application activity nor issue a deadline.
 */
import { type FencingToken, type Now, term } from "../../base/types.ts";
import { maxStretchOf } from "../../lease/stretch.ts";
import { usableLeaseMs } from "../../lease/timing.ts";
import type { JobRecord } from "../../job-records/table.ts";
import type {
  Application,
  ClusterMember,
  ChangeCause,
  ClusterResponse,
  GroupLeaseState,
  HistoryResponse,
  JobListResponse,
  LeaderProgram,
  Overview,
  PastTenure,
  PeerError,
} from "../../ports/application.ts";
import type { NodeSample } from "../../ports/observer.ts";
import { hasFailed } from "../../features/programs/api.ts";
import { allMembers } from "../../raft/entry.ts";
import type { CoreView } from "../../raft/view.ts";
import { membersOf, describeIdleApplication, describeQuorumProblem, ticketOwnersOf } from "../cluster-view.ts";
import { countJobs, listJobs } from "../../features/jobs/listing.ts";
import { unixMs } from "../../ports/wall-clock.ts";
import { outsideGroup } from "../leader-wait.ts";
import type { LocalLocks } from "../../features/locks/pod/local-locks.ts";
import type { TenureNode } from "../node.ts";
import type { PodState } from "../pod-state.ts";

/** `tenure-run` reports every two seconds. A relay that has stopped reporting has exited, and holds nothing. */
const RELAY_REPORT_TTL_MS = 10_000;

export class NodeOverview implements Overview {
  readonly #node: TenureNode;
  readonly #application: Pick<Application, "priority" | "status">;
  readonly #externalProblem: () => string | null;
  readonly #faults: () => readonly PeerError[];
  readonly #startedAtMs: number;

  /**
   * @param externalProblem Describes a problem outside the node, such as a stale leader Service, or returns null.
   * @param faults Returns recent errors in connecting to peers.
   */
  constructor(
    node: TenureNode,
    application: Pick<Application, "priority" | "status">,
    externalProblem: () => string | null = () => null,
    faults: () => readonly PeerError[] = () => [],
  ) {
    this.#node = node;
    this.#application = application;
    this.#externalProblem = externalProblem;
    this.#faults = faults;
    this.#startedAtMs = node.options.clock.monotonic();
  }

  cluster(): ClusterResponse {
    const { name, group, clock, timing, version } = this.#node.options;
    const { replica, groupId, tokenBase, peers, self, pod } = this.#node;
    const status = this.#application.status();
    const { leaseDurationMs } = timing;
    const now = clock.now();
    const durations = {
      leaseDurationMs,
      currentLeaseDurationMs: Math.round(replica?.core.lockView(now).leaderLeaseMs ?? leaseDurationMs),
      maxLeaseDurationMs: leaseDurationMs * maxStretchOf(timing),
    };
    const names = { group, groupId, self: name, namespace: this.#node.options.namespace };
    const rollout = rolloutOf(pod);
    const wait = this.#node.leaderWait.describe(now);
    const base = { ...names, tokenBase, ...durations, wait, standing: status, faults: this.#faults(), ...rollout };
    const groupLease = this.#groupLease(now);
    if (replica === null || self === null) {
      const noGroup = { leader: null, holder: null, holderForMs: null, commitIndex: 0, lastIndex: 0, members: [] };
      const trouble = wait === null ? null : outsideGroup(wait.reason);
      return { ...base, ...noGroup, groupLease, program: null, term: term(0), trouble };
    }
    const view = replica.core.view(now);
    const priority = this.#application.priority();
    const members = pod.workloads.addTo(membersOf(view, { self, version, priority, peers }, pod, now));
    const hasLeader = view.leader !== null && replica.lock.status(now).reason !== "no-quorum";
    return {
      ...base,
      term: view.term,
      leader: members.find((member) => member.id === view.leader)?.name ?? null,
      holder: view.current?.holder.name ?? null,
      holderForMs: replica.holderForMs(now),
      commitIndex: view.commitIndex,
      lastIndex: view.lastIndex,
      groupLease,
      trouble:
        describeQuorumProblem(members, hasLeader) ??
        groupLease.trouble ??
        (usesNamedLocks(pod, now) ? null : describeIdleApplication(pod.activity, status.isLeader, now)) ??
        this.#externalProblem(),
      members,
      program: leaderProgramOf(pod, view, members, leaseDurationMs),
    };
  }

  #groupLease(now: Now): GroupLeaseState {
    const { groupLease, replica, options, bootstrapWait } = this.#node;
    const durationMs = groupLease.observed?.object?.record?.durationMs;
    return {
      leftMs: replica?.groupLeaseLeftMs(now) ?? null,
      trouble: groupLease.lastError,
      wholeMs: durationMs === undefined ? null : usableLeaseMs(durationMs, options.timing.clockDrift),
      bootstrap: bootstrapWait,
      recoveryTickets: this.#ticketOwners(),
      expectedRecoveryTickets: this.#expectedTickets(),
    };
  }

  history(): HistoryResponse {
    const { options, replica, pod } = this.#node;
    const tenures = (replica?.history(options.clock.now()) ?? []).map((tenure): PastTenure => {
      const run = pod.programs.runOf(tenure.token);
      return run === null ? tenure : { ...tenure, program: { state: run.state, exit: run.exit } };
    });
    return { group: options.group, tenures };
  }

  /** Why the most recent tenure that this pod has observed began. */
  cause(): ChangeCause | null {
    return this.#node.replica?.cause ?? null;
  }

  jobs(): JobListResponse {
    const { options } = this.#node;
    const jobs = listJobs(this.#jobRecords);
    return { group: options.group, self: options.name, now: unixMs(options.clock), jobs };
  }

  get #jobRecords(): readonly JobRecord[] {
    return this.#node.replica?.core.jobs.records ?? [];
  }

  /** The current values for a metrics scrape. */
  sample(): NodeSample {
    const { replica, self, pod } = this.#node;
    const now = this.#node.options.clock.now();
    const status = this.#application.status();
    const view = replica?.core.view(now) ?? null;
    const configuration = view?.configuration ?? { voters: [], learners: [] };
    const others = allMembers(configuration).filter((member) => member.id !== self?.id);
    const isLearner = configuration.learners.some((member) => member.id === self?.id);
    return {
      isLeader: status.isLeader,
      token: status.token ?? 0,
      leaseRemainingMs: status.remainingMs,
      currentLeaseDurationMs: view?.leaderLeaseMs ?? this.#node.options.timing.leaseDurationMs,
      groupLeaseLeftMs: replica?.groupLeaseLeftMs(now) ?? null,
      groupLeaseFailingMs: this.#node.groupLease.failingMs(now),
      tickets: { usable: this.#ticketOwners().length, expected: this.#expectedTickets() },
      term: status.term,
      role: view === null ? "none" : isLearner ? "learner" : view.role,
      commitIndex: view?.commitIndex ?? 0,
      lastIndex: view?.lastIndex ?? 0,
      members: { voter: configuration.voters.length, learner: configuration.learners.length },
      peers: others
        .filter(({ id }) => !isLearner || configuration.voters.some((voter) => voter.id === id))
        .map(({ name, id }) => ({ name, connected: this.#node.peers.isConnected({ name, id }) })),
      leaderlessMs: replica?.leaderlessMs(now) ?? now.monotonicMs - this.#startedAtMs,
      ...sampleCandidacy(pod, now),
      draining: replica?.lock.draining ?? false,
      applicationIdleMs: pod.activity.idleMs(now.monotonicMs),
      ...sampleProgram(pod, status.token, now),
      ...sampleJobs(this.#jobRecords),
      ...sampleNamedLocks(pod.locks, now),
    };
  }

  #expectedTickets(): number {
    const voters = this.#node.replica?.core.configuration.voters.length ?? 0;
    const usesTickets = voters === 2 || (voters > 2 && this.#node.options.fastRecovery);
    return usesTickets ? voters : 0;
  }

  #ticketOwners(): readonly string[] {
    const { replica, groupLease } = this.#node;
    const record = groupLease.observed?.object?.record ?? null;
    return replica === null ? [] : ticketOwnersOf(replica.core.configuration, record);
  }
}

/** An application that has only ever used named locks has no reason to send requests while it needs none. */
function usesNamedLocks({ activity, locks, locksOnly }: PodState, now: Now): boolean {
  if (locksOnly || (locks.hasBeenUsed && !activity.hasSeenRequest)) return true;
  return locks.isInUse(now);
}

function rolloutOf({ revisions: { statuses, view } }: PodState): Pick<ClusterResponse, "revisions" | "trial"> {
  return statuses.length === 0 ? {} : { revisions: statuses, trial: view?.trial ?? null };
}

function sampleCandidacy(
  pod: PodState,
  now: Now,
): Pick<NodeSample, "eligible" | "locksOnly" | "verdict" | "wantsLeadership"> {
  const verdict = pod.revisions.reportedVerdict;
  const { eligible, locksOnly, mayHold, activity } = pod;
  return {
    eligible,
    locksOnly,
    verdict,
    wantsLeadership: mayHold && !locksOnly && activity.wantsLock(now.monotonicMs),
  };
}

function leaderProgramOf(
  { programs }: PodState,
  { current }: CoreView,
  members: readonly ClusterMember[],
  leaseDurationMs: number,
): LeaderProgram | null {
  const [{ latest }, recentFailures] = [programs, programs.recentFailures(members)];
  if (latest === null) return null;
  const token = current?.token ?? null;
  // While every container waits for its restart, a sidecar holds the lock without an application.
  const isIdle =
    token === null || members.some(({ role, wantsLeadership }) => role === "leader" && wantsLeadership === false);
  // An application that has exited counts as requesting the lock for one more lease, which must not hide a crash loop.
  const isLooping = hasFailed(latest) && recentFailures > 1 && latest.forMs < 2 * leaseDurationMs;
  const isCurrent = latest.token === token || (latest.state === "exited" && isIdle) || isLooping;
  return isCurrent ? { ...latest, recentFailures } : null;
}

/** @param token the token with which this pod leads */
function sampleProgram(pod: PodState, token: FencingToken | null, now: Now): Pick<NodeSample, "program" | "relay"> {
  const { own, isOwnTaskDone } = pod.programs;
  const isCurrent = own?.token === token;
  const hasOtherApplication = token !== null && !isCurrent && pod.activity.wantsLock(now.monotonicMs);
  const program = own === null || isOwnTaskDone || hasOtherApplication ? null : isCurrent ? own.state : "exited";
  if (pod.relay === null) return { program, relay: null };
  const { held, rejected, atMs } = pod.relay;
  return { program, relay: { held: now.monotonicMs - atMs < RELAY_REPORT_TTL_MS ? held : 0, rejected } };
}

function sampleJobs(records: readonly JobRecord[]): Pick<NodeSample, "jobs" | "jobRecords"> {
  return { jobs: countJobs(records), jobRecords: records.length };
}

function sampleNamedLocks(
  locks: LocalLocks,
  now: Now,
): Pick<NodeSample, "locks" | "locksHeld" | "oldestHoldMs" | "longestWaitMs"> {
  const { holds, waiters } = locks;
  const oldestMs = (items: readonly { readonly since: number }[]): number =>
    items.reduce((oldest, { since }) => Math.max(oldest, now.monotonicMs - since), 0);
  const local = { locksHeld: holds.length, oldestHoldMs: oldestMs(holds), longestWaitMs: oldestMs(waiters) };
  const table = locks.table(now);
  if (table === null) return { ...local, locks: null };
  const held = table.filter(({ holder }) => holder !== null).length;
  const kept = table.filter(({ holder, keptMs }) => holder === null && keptMs > 0).length;
  return { ...local, locks: { held, kept, wanted: table.length - held - kept } };
}
