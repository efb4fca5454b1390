/**
 * Peer discovery for a pod without a Raft leader. Each round probes the leader that the Lease names and, if that finds
 * no member, the group appears to be lost or this member remains without a leader, every address that the Service
 * lists. Rounds repeat with exponential backoff.
 *
 * Probe results are only hints. The identity of a peer is established by the handshake.
 */
import { messageOf } from "../../base/errors.ts";
import { hostPort, parseHostPort } from "../../base/host-port.ts";
import { MAX_DNS_RECORDS, MAX_VOTERS } from "../../base/limits.ts";
import { type Member, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import type { BootstrapWait } from "../../ports/application.ts";
import type { PeerAddress } from "../../ports/discovery.ts";
import type { ProbeResult } from "../../ports/transport.ts";
import type { LocalState } from "../group-lease/policy.ts";
import type { NodeParts } from "../parts.ts";
import { Sleeper } from "../timers/sleeper.ts";
import { IncompatiblePeers } from "./incompatible-peers.ts";

/** Backoff between rounds. A new pod should join within a second, but a fruitless search should cause little load. */
const MIN_BACKOFF_MS = 50;
const MAX_BACKOFF_MS = 1_000;
/**
 * How long a full probe is deferred for a slow leader or a slow first read of the Lease, per address that the Service
 * lists. If many starting pods all probed each other, the handshakes could overload a busy machine.
 */
const DEFERRAL_MS_PER_ADDRESS = 2_000;
/** The wait for the Lease ends sooner, because a request to an overloaded API server can hang for much longer. */
const LEASE_WAIT_MS = 5_000;
/** How long a new pod tries to connect to the leader that it has found before it probes that address again. */
const LEADER_DIAL_MS = 1_000;
/**
 * How long a member probes only the leader's address while another member responds there. After a reboot, that may be
 * a member that cannot win an election, and the others must then find each other's new addresses.
 */
const LEADER_ONLY_MS = 2_000;
/** How long a round waits for its probes after a release, when DNS may still list the deleted pods for a while. */
const RELEASED_PROBE_TIMEOUT_MS = 500;
/** That timeout runs down in steps, so that a stall of this process does not use it up while responses are queued. */
const TIMEOUT_STEP_MS = 50;
/** How many addresses of a truncated lookup a pod probes, unless it needs to find particular pods. */
const SAMPLE_SIZE = 16;
const UNCLEAR: ProbeResult = { kind: "unclear" };

export interface PeerSearchOptions extends Pick<NodeParts, "groupLease" | "lifecycle" | "node"> {
  /** Whether this pod is without a Raft leader, or is a witness that new pods cannot find (G10). */
  readonly isNeeded: () => boolean;
  /** Whether this pod wants a free place in a running group, and so probes only the leader's address. */
  readonly needsOnlyLeader: () => boolean;
  /** Whether a few probes suffice in a workload that is too large for one lookup. */
  readonly maySample: () => boolean;
  /** Whether a bootstrap is far enough away that this pod does not yet need to probe every address. */
  readonly canDeferFullProbe: () => boolean;
  /** Whether the group has missed a renewal of the Lease. `recover` then needs to know all of its running members. */
  readonly isRenewalOverdue: () => boolean;
  /** Called with the probed pods that are members of a group. */
  readonly onMembersFound: (members: readonly Member[]) => void;
  /** Called for each probed pod that is in no group. */
  readonly onWaitingPodFound: (pod: Member) => void;
  /** Called after a round if the last full probe found no member of any group. */
  readonly onNoGroupFound: () => void;
}

interface Round {
  readonly results: readonly (ProbeResult | null)[];
  /** When the round started, or null if it did not probe every address. */
  readonly fullProbeAt: MonotonicMs | null;
}

interface FoundLeader {
  readonly address: string;
  readonly result: Extract<ProbeResult, { kind: "peer" }>;
  readonly at: MonotonicMs;
}

const NO_ROUND: Round = { results: [], fullProbeAt: null };

export class PeerSearch {
  readonly incompatiblePeers: IncompatiblePeers;
  readonly #options: PeerSearchOptions;
  readonly #sleeper: Sleeper;
  #isStopped = false;
  #isRunning = false;
  #foundNoGroup = false;
  /** The last round was a sample, or its lookup was truncated and had a pod that waits outside a group. */
  #mayHaveMissedGroup = false;
  #hasEveryPodResponded = false;
  #dnsError: string | null = null;
  /** When all addresses were last probed, or else when the search started. */
  #probedAllAt = monotonicMs(0);
  #lastRound = NO_ROUND;
  /** The member that the last probe of the leader's address found. An incarnation never changes its group. */
  #leader: FoundLeader | null = null;
  /** Applies the timeout after a release to the probes in flight, if there are any. */
  #shortenRound: (() => void) | null = null;

  constructor(options: PeerSearchOptions) {
    this.#options = options;
    this.#sleeper = new Sleeper(options.node.clock);
    this.incompatiblePeers = new IncompatiblePeers(options.node.timing.leaseDurationMs);
  }

  findings(at: MonotonicMs): Pick<LocalState, "foundNoGroup" | "incompatiblePeerMayHold" | "isIncompatiblePeerKnown"> {
    return {
      foundNoGroup: this.#foundNoGroup && !this.#mayHaveMissedGroup,
      incompatiblePeerMayHold: this.incompatiblePeers.mayHold(at),
      isIncompatiblePeerKnown: this.incompatiblePeers.isAnyKnown(at),
    };
  }

  /**
   * Whether the Service lists any pod, and each one but this has responded that it is in no group. This pod need not be
   * listed, because DNS can repeat a response from before its start for 30 s.
   */
  get isEveryPodWaiting(): boolean {
    return this.#foundNoGroup && this.#hasEveryPodResponded && !this.#mayHaveMissedGroup;
  }

  /** Whether the Service listed no other pod in the last round, whose first result is that of the leader's address. */
  get isServiceEmpty(): boolean {
    return this.#lastRound.fullProbeAt !== null && this.#lastRound.results.length === 1;
  }

  /** Whether another pod responded to the last round of probes. */
  get hasReachedPeer(): boolean {
    return this.#lastRound.results.some((result) => result?.kind === "peer");
  }

  /**
   * The other members of the given group that are known to be running.
   *
   * @param connected The connected pods of this pod's configuration. The Service may no longer list them all.
   */
  survivorsOf(
    groupId: string | undefined,
    connected: readonly Member[],
    now: Now,
  ): Pick<BootstrapWait, "survivors" | "probedAgoMs"> {
    const { results, fullProbeAt } = this.#lastRound;
    const peers = results.filter((result) => result?.kind === "peer");
    // The probe takes precedence, because a configuration can list a learner that never completed its join.
    const members = [
      ...connected.filter(({ id }) => peers.every(({ member }) => member.id !== id)),
      ...peers.filter((peer) => peer.groupId === groupId).map(({ member }) => member),
    ];
    const byId = new Map(members.map(({ name, id, address }) => [id, { name, id, address: address ?? null }]));
    return {
      survivors: [...byId.values()].toSorted((a, b) => a.name.localeCompare(b.name)),
      probedAgoMs: fullProbeAt === null ? null : Math.ceil(now.monotonicMs - fullProbeAt),
    };
  }

  /** The error of the last DNS lookup, or null if it succeeded. */
  get lastError(): string | null {
    return this.#dnsError;
  }

  /** Starts a search that runs for as long as it is needed. Does nothing if one is already running. */
  start(): void {
    if (!this.#isRunning && !this.#isStopped && this.#options.isNeeded()) void this.#run();
  }

  /** The Lease is now marked as released. Any pod may bootstrap a group, so a full round should complete soon. */
  onReleased(): void {
    this.#shortenRound?.();
    this.#sleeper.wake();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #run(): Promise<void> {
    const { node, onNoGroupFound, isNeeded } = this.#options;
    this.#isRunning = true;
    this.incompatiblePeers.startSearch(node.clock.monotonic());
    this.#foundNoGroup = false;
    this.#probedAllAt = node.clock.monotonic();
    let backoffMs = MIN_BACKOFF_MS;
    while (!this.#isStopped && isNeeded()) {
      this.#lastRound = await this.#probeRound();
      if (this.#foundNoGroup) onNoGroupFound();
      await this.#sleeper.sleep(backoffMs);
      backoffMs = Math.min(2 * backoffMs, MAX_BACKOFF_MS);
    }
    this.#lastRound = NO_ROUND;
    this.#leader = null;
    this.#isRunning = false;
  }

  async #probeRound(): Promise<Round> {
    const { node, lifecycle } = this.#options;
    const startedAt = node.clock.monotonic();
    const leader = await this.#probeLeader();
    const isOverdue = this.#options.isRenewalOverdue();
    const isLeaderEnough = !isOverdue && (lifecycle.needsGroup || startedAt < this.#probedAllAt + LEADER_ONLY_MS);
    if (this.#reportMembers([leader]) && isLeaderEnough) return { results: [leader], fullProbeAt: null };
    if (this.#options.needsOnlyLeader()) {
      // Incompatible peers have not been ruled out, which must block a bootstrap if the group is released now.
      this.incompatiblePeers.startSearch(node.clock.monotonic());
      return { results: [leader], fullProbeAt: null };
    }
    const listed = await this.#probeAll(leader?.kind === "unclear" && !isOverdue);
    return {
      results: [leader, ...(listed?.results ?? [])],
      fullProbeAt: listed?.isSample === false ? startedAt : null,
    };
  }

  async #probeLeader(): Promise<ProbeResult | null> {
    const { clock, transport } = this.#options.node;
    const { lifecycle, groupLease } = this.#options;
    const address = parseHostPort(groupLease.record?.leader ?? "");
    if (address === null || groupLease.record?.leader === transport.address) return null;
    // A probe costs the leader a handshake, which would only delay the admission that this pod is waiting for.
    const known = this.#leader;
    if (lifecycle.needsGroup && known?.address === hostPort(address)) {
      const { name, id } = known.result.member;
      if (transport.connectedId(name) === id || clock.monotonic() < known.at + LEADER_DIAL_MS) return known.result;
    }
    const [result = null] = (await this.#probe([address], 0)).values();
    const isMember = result?.kind === "peer" && result.groupId !== null;
    this.#leader = isMember ? { address: hostPort(address), result, at: clock.monotonic() } : null;
    return result;
  }

  /** Resolves once every probe has a result, or `releasedTimeoutMs` after the group is seen to be released. */
  async #probe(addresses: readonly PeerAddress[], releasedTimeoutMs: number): Promise<Map<string, ProbeResult | null>> {
    const { clock, transport } = this.#options.node;
    const results = new Map<string, ProbeResult | null>(addresses.map((address) => [hostPort(address), UNCLEAR]));

    const timeout = Promise.withResolvers<void>();
    const timer = new Sleeper(clock);
    let isOver = false;
    const countDown = async (): Promise<void> => {
      this.#shortenRound = null;
      for (let leftMs = releasedTimeoutMs; leftMs > 0; leftMs -= TIMEOUT_STEP_MS) {
        await timer.sleep(TIMEOUT_STEP_MS);
        if (isOver) return;
      }
      timeout.resolve();
    };
    this.#shortenRound = () => void countDown();
    if (this.#options.groupLease.isReleased) this.#shortenRound();

    const probe = async (address: PeerAddress): Promise<unknown> =>
      results.set(hostPort(address), await transport.probe(address));
    await Promise.race([Promise.all(addresses.map(probe)), timeout.promise]);

    this.#shortenRound = null;
    isOver = true;
    timer.wake();
    return new Map(results);
  }

  /**
   * Resolves to the results for the other pods, or to null if the lookup failed or the probes were deferred.
   *
   * @param isLeaderSlow The probe of the leader was inconclusive, so the leader may be alive but slow.
   */
  async #probeAll(isLeaderSlow: boolean): Promise<{ results: Round["results"]; isSample: boolean } | null> {
    const { node, lifecycle, groupLease, canDeferFullProbe } = this.#options;
    const { addresses, clock, observer, transport } = node;
    const awaitsLease = lifecycle.needsGroup && groupLease.observed === null && groupLease.lastError === null;
    // The Lease may arrive during the lookup, and the next round then starts with the leader.
    const isLeaderUnknown = awaitsLease && clock.monotonic() < this.#probedAllAt + LEASE_WAIT_MS;

    let listed: readonly PeerAddress[];
    try {
      listed = await addresses();
      this.#dnsError = null;
    } catch (error) {
      this.#dnsError = messageOf(error);
      this.#foundNoGroup = false;
      if (!this.#isStopped)
        observer.observe({ kind: "fault", code: "discovery_failed", where: "DNS", message: this.#dnsError });
      return null;
    }

    // A new pod connects to every voter anyway, so it saves nothing by waiting for the Lease in a small group.
    const mayDefer = isLeaderUnknown ? listed.length > MAX_VOTERS : isLeaderSlow && canDeferFullProbe();
    if (mayDefer && clock.monotonic() < this.#probedAllAt + listed.length * DEFERRAL_MS_PER_ADDRESS) {
      // Incompatible peers have not been ruled out, which must block a bootstrap if the group is released now.
      this.incompatiblePeers.startSearch(clock.monotonic());
      return null;
    }

    const isTruncated = listed.length >= MAX_DNS_RECORDS;
    const isSample = isTruncated && this.#options.maySample();
    const chosen = isSample ? listed.slice(0, SAMPLE_SIZE) : listed;
    const results = await this.#probe(chosen, RELEASED_PROBE_TIMEOUT_MS);
    this.#probedAllAt = clock.monotonic();

    this.incompatiblePeers.onProbeResults(results, this.#probedAllAt, groupLease.isReleased || isSample, isTruncated);
    this.#foundNoGroup = !this.#reportMembers([...results.values()]);
    this.#mayHaveMissedGroup =
      isSample ||
      (isTruncated && [...results.values()].some((result) => result?.kind === "peer" && result.wasTurnedAway === true));

    const others = [...results].filter(([address]) => address !== transport.address);
    for (const [, result] of others)
      if (result?.kind === "peer" && result.groupId === null) this.#options.onWaitingPodFound(result.member);
    this.#hasEveryPodResponded = results.size > 0 && others.every(([, result]) => result?.kind === "peer");
    return { results: others.map(([, result]) => result), isSample };
  }

  /** Reports the members among the results, and returns whether there were any. */
  #reportMembers(results: readonly (ProbeResult | null)[]): boolean {
    const members = results.flatMap((result) =>
      result?.kind === "peer" && result.groupId !== null ? [result.member] : [],
    );
    if (members.length > 0 && !this.#isStopped) this.#options.onMembersFound(members);
    return members.length > 0;
  }
}
