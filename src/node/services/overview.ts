/**
 * What people and scrapes see of a node: `/cluster`, `/history` and the metrics' sample. Nothing here counts as a
 * question of the application.
 */
import { type Now, term } from "../../base/types.ts";
import { usableLeaseMs } from "../../lease/timing.ts";
import type { Application, ClusterResponse, HistoryResponse, Overview, PeerFault } from "../../ports/application.ts";
import type { NodeSample } from "../../ports/observer.ts";
import { allMembers } from "../../raft/entry.ts";
import { membersOf, silence, troubleOf } from "../cluster-view.ts";
import type { NamedLockDriver } from "../named-locks/driver.ts";
import type { TenureNode } from "../node.ts";

export class NodeOverview implements Overview {
  readonly #node: TenureNode;
  readonly #application: Pick<Application, "standing">;
  readonly #sideTrouble: () => string | null;
  readonly #faults: () => readonly PeerFault[];
  readonly #startedAtMs: number;

  /**
   * @param sideTrouble what is wrong beside the lock, in plain words; null: nothing
   * @param faults what keeps this pod and others apart
   */
  constructor(
    node: TenureNode,
    application: Pick<Application, "standing">,
    sideTrouble: () => string | null = () => null,
    faults: () => readonly PeerFault[] = () => [],
  ) {
    this.#node = node;
    this.#application = application;
    this.#sideTrouble = sideTrouble;
    this.#faults = faults;
    this.#startedAtMs = node.options.clock.monotonic();
  }

  cluster(): ClusterResponse {
    const { name, group, clock, timing, version } = this.#node.options;
    const { replica: life, groupId, tokenBase, peers, self, pod } = this.#node;
    const groupLeaseTrouble = this.#node.groupLease.trouble;
    const standing = this.#application.standing();
    const { leaseDurationMs, clockDrift } = timing;
    const base = { group, groupId, self: name, tokenBase, leaseDurationMs, standing, faults: this.#faults() };
    const now = clock.now();
    const durationMs = this.#node.groupLease.observed?.object?.record?.durationMs;
    const groupLease = {
      leftMs: life?.groupLeaseLeftMs(now) ?? null,
      trouble: groupLeaseTrouble,
      wholeMs: durationMs === undefined ? null : usableLeaseMs(durationMs, clockDrift),
    };
    if (life === null || self === null) {
      const nobody = { leader: null, holder: null, holderForMs: null, commitIndex: 0, lastIndex: 0, members: [] };
      return { ...base, ...nobody, groupLease, term: term(0), trouble: this.#node.waitsFor };
    }
    const view = life.core.view(now);
    const members = membersOf(view, { self, version, peers }, pod.eligible, now);
    const hasLeader = view.leader !== null && standing.reason !== "no-quorum";
    return {
      ...base,
      term: view.term,
      leader: members.find((member) => member.id === view.leader)?.name ?? null,
      holder: view.current?.holder.name ?? null,
      holderForMs: life.holderForMs(now),
      commitIndex: view.commitIndex,
      lastIndex: view.lastIndex,
      groupLease,
      trouble:
        troubleOf(members, hasLeader) ??
        groupLeaseTrouble ??
        silence(pod.activity, standing.isLeader, now) ??
        this.#sideTrouble(),
      members,
    };
  }

  history(): HistoryResponse {
    const { options, replica: life } = this.#node;
    return { group: options.group, tenures: life?.history(options.clock.now()) ?? [] };
  }

  /** What a scrape reads. */
  sample(): NodeSample {
    const { replica: life, self, pod } = this.#node;
    const now = this.#node.options.clock.now();
    const standing = this.#application.standing();
    const view = life?.core.view(now) ?? null;
    const configuration = view?.configuration ?? { voters: [], learners: [] };
    const others = allMembers(configuration).filter((member) => member.id !== self?.id);
    const learns = configuration.learners.some((member) => member.id === self?.id);
    return {
      isLeader: standing.isLeader,
      token: standing.token ?? 0,
      leaseRemainingMs: standing.remainingMs,
      groupLeaseLeftMs: life?.groupLeaseLeftMs(now) ?? null,
      term: standing.term,
      role: view === null ? "none" : learns ? "learner" : view.role,
      commitIndex: view?.commitIndex ?? 0,
      lastIndex: view?.lastIndex ?? 0,
      members: { voter: configuration.voters.length, learner: configuration.learners.length },
      peers: others
        .filter(({ id }) => !learns || configuration.voters.some((voter) => voter.id === id))
        .map(({ name, id }) => ({ name, connected: this.#node.peers.isConnected({ name, id }) })),
      leaderlessMs: life?.leaderlessMs(now) ?? now.monotonicMs - this.#startedAtMs,
      eligible: pod.eligible,
      draining: life?.lock.draining ?? false,
      applicationSilentMs: pod.activity.silentMs(now.monotonicMs),
      ...sampleOf(pod.lockRequests.driver, now),
    };
  }
}

function sampleOf(room: NamedLockDriver | null, now: Now): Pick<NodeSample, "locks" | "locksHeld"> {
  const locksHeld = room?.holds.length ?? 0;
  const table = room?.table(now) ?? null;
  if (table === null) return { locksHeld, locks: null };
  const held = table.filter(({ holder }) => holder !== null).length;
  const kept = table.filter(({ holder, keptMs }) => holder === null && keptMs > 0).length;
  return { locksHeld, locks: { held, kept, wanted: table.length - held - kept } };
}
