/**
 * The running node: it joins a group or founds one, is a member of it, and begins again as somebody new when that is
 * over (docs/internals/group-lease.md). What fails for good is reported once, and ends every answer but "no".
 */
import type { Member, Now } from "../base/types.ts";
import type { NodeEvent } from "../ports/observer.ts";
import type { Snapshot } from "../ports/storage.ts";
import { isLockMessage } from "../lock-protocol/message.ts";
import { MIN_REVISION_TWO_VOTERS, type PeerMessage, type TransportHandlers } from "../ports/transport.ts";
import type { Effects } from "../raft/effect.ts";
import { isMemberOf } from "../raft/entry.ts";
import { PodState } from "./pod-state.ts";
import { waitsFor } from "./cluster-view.ts";
import { GroupLeaseManager, type Outcome } from "./group-lease/manager.ts";
import type { LocalState } from "./group-lease/policy.ts";
import { PeerSearch } from "./membership/peer-search.ts";
import type { Replica } from "./replica.ts";
import { ReplicaManager } from "./replica-manager.ts";
import type { NodeOptions } from "./options.ts";
import { Peers } from "./peers.ts";

const SEEDS = 2 ** 32;

export class TenureNode {
  readonly options: NodeOptions;
  readonly peers: Peers;
  readonly pod: PodState;
  readonly #keeper: GroupLeaseManager;
  readonly #search: PeerSearch;
  readonly replicas: ReplicaManager;
  readonly #listeners = new Set<(now?: Now) => void>();
  #failed = false;
  #leaving = false;

  constructor(options: NodeOptions) {
    this.options = options;
    const { clock, name, transport, entropy, groupLease, addresses, timing } = options;
    this.pod = new PodState(clock, options.applicationTimeoutMs, timing.leaseDurationMs);
    this.peers = new Peers(name, transport, () => this.replicas.membership());
    this.replicas = new ReplicaManager({
      node: options,
      pod: this.pod,
      observe: (event) => this.observe(event),
      after: (life, batch, now) => this.#afterBatch(life, batch, now),
      changed: (now) => this.changed(now),
      moved: () => {
        this.peers.keep();
        this.#keeper.wake();
      },
      fail: (error) => this.fail(error),
    });
    this.#search = new PeerSearch({
      clock,
      transport,
      addresses,
      leader: () => this.#keeper.observed?.object?.record?.leader ?? null,
      isNeeded: () => this.#hasNoLeader(),
      hasTime: () => this.outsider && this.#keeper.isFresh,
      met: (members) => this.#onMembersFound(members),
      leaseDurationMs: timing.leaseDurationMs,
      foundNobody: () => {
        this.#keeper.wake();
        // Else it founds a group right now.
        if (this.outsider || this.isBesideOthers) this.observe({ kind: "waitingForGroup", why: this.waitsFor });
      },
    });
    this.#keeper = new GroupLeaseManager({
      store: groupLease,
      clock,
      clockDrift: timing.clockDrift,
      random: () => entropy.seed() / SEEDS,
      situation: (now) => this.#situation(now),
      newGroup: (after) => this.replicas.newGroup(after),
      onOutcome: (outcome) => this.#onGroupLeaseOutcome(outcome),
      fail: (error) => this.fail(error),
    });
  }

  get self(): Member | null {
    return this.replicas.self;
  }

  /** Null in no group, and after a failure. */
  get replica(): Replica | null {
    return this.#failed ? null : this.replicas.current;
  }

  get groupId(): string | null {
    return this.replicas.current?.groupId ?? null;
  }

  get tokenBase(): number | null {
    return this.replicas.current?.tokenBase ?? null;
  }

  /** What is known of it, and why it cannot be read or written. */
  get groupLease(): Pick<GroupLeaseManager, "observed" | "trouble"> {
    return this.#keeper;
  }

  /** The group lease names a group, and this pod is not part of it. */
  get outsider(): boolean {
    const record = this.#keeper.observed?.object?.record ?? null;
    return this.replicas.current === null && record !== null && !record.isReleased;
  }

  /** It founds no group yet, because pods of another protocol run, or did a moment ago. */
  get isBesideOthers(): boolean {
    return this.replicas.current === null && this.#search.otherProtocol.isNear(this.options.clock.monotonic());
  }

  get waitsFor(): string {
    const others = this.isBesideOthers ? this.#search.otherProtocol.pods : null;
    const troubles = [this.#keeper.trouble, this.#search.trouble].filter((trouble) => trouble !== null);
    return waitsFor(this.#keeper.observed?.object?.record ?? null, troubles, others);
  }

  onChange(listener: (now?: Now) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Reads the disk, listens, and joins in. Throws `storage_*`, or what the peer port says. */
  async start(): Promise<void> {
    await this.replicas.resume();
    this.#search.otherProtocol.ranHere(this.replicas.earlier?.promiseMs ?? 0, this.options.clock.monotonic());
    this.peers.keep();
    await this.options.transport.start(this.replicas.local(), this.#handlers());
    this.replicas.current?.start();
    this.#keeper.start();
    this.changed();
  }

  /**
   * SIGTERM; see shutdown.ts. Then this member is removed, so that those who stay need not count it; the last one
   * releases the group.
   */
  async leave(drainTimeoutMs: number): Promise<void> {
    this.#leaving = true;
    this.#search.stop();
    // A group that is about to be founded or entered is entered, and then left.
    if (this.replicas.current === null) await this.#keeper.stop();
    if (this.replicas.isChanging) await this.replicas.settled();
    const life = this.replicas.current;
    if (life === null) return;
    const isLast = await life.leave(drainTimeoutMs);
    if (!isLast) return;
    // Nobody may come in any more, nor hear from this member that the group lease goes on, also not after a restart.
    await this.replicas.finish();
    await this.#keeper.release(life.groupId, Math.ceil(life.core.promise.largestMs));
  }

  async close(): Promise<void> {
    this.#search.stop();
    await this.#keeper.close();
    if (this.replicas.isChanging) await this.replicas.settled();
    await this.replicas.current?.stop();
    await this.options.transport.close();
    this.options.groupLease.close();
    await this.options.storage.close();
  }

  observe(event: NodeEvent): void {
    this.options.observer.observe(event);
  }

  fail(error: unknown): void {
    if (this.#failed) return;
    this.#failed = true;
    this.changed();
    // The process may take a moment to end, and what this node knows may not be on its disk.
    void this.options.transport.close().catch(() => {});
    this.options.fatal(error);
  }

  changed(now?: Now): void {
    for (const listener of this.#listeners) listener(now);
    if (this.#hasNoLeader(now)) this.#search.begin();
  }

  /** In no group, nor about to enter one. */
  get #needsGroup(): boolean {
    return this.replicas.current === null && !this.replicas.isChanging && !this.#leaving && !this.#failed;
  }

  #hasNoLeader(now?: Now): boolean {
    if (this.replicas.isChanging || this.#leaving || this.#failed) return false;
    if (this.replicas.current === null) return true;
    const { core, lock } = this.replicas.current;
    const at = now ?? this.options.clock.now();
    return core.lockView(at).role !== "leader" && lock.isLeaderless(at);
  }

  /** Members of a group that this pod may join. They are asked once there is a connection, and again in each round. */
  #onMembersFound(members: readonly Member[]): void {
    const { clock, transport } = this.options;
    for (const member of members) {
      this.peers.welcome(member, clock.monotonic());
      if (this.#needsGroup) transport.sendTo(member.name, { kind: "joinRequest" });
    }
  }

  #handlers(): TransportHandlers {
    const { transport } = this.options;
    return {
      message: (...args) => this.#received(...args),
      connected: (peer, _groupId, version, revision) => {
        this.peers.connected(peer, { version, revision }, this.options.clock.monotonic());
        this.observe({ kind: "peerConnected", peer: peer.name, incarnation: peer.id, version });
        if (this.#needsGroup) transport.sendTo(peer.name, { kind: "joinRequest" });
        // What it said first came before there was a connection to answer on, and its next word may be far off.
        if (this.replicas.current?.core.isRemoved(peer.id) === true)
          this.replicas.current.joinRequests.rejectRemoved(peer);
      },
      disconnected: (peer) => this.observe({ kind: "peerDisconnected", peer }),
      fault: (code, where, message) => this.observe({ kind: "fault", code, where, message }),
      roundTrip: (peer, durationMs) => {
        this.peers.answered(peer, this.options.clock.monotonic());
        this.observe({ kind: "peerRoundTrip", peer, durationMs });
      },
      ...this.#search.handlers,
    };
  }

  #received(from: Member, message: PeerMessage, groupId: string | null, revision: number): void {
    const { clock } = this.options;
    const life = this.replicas.current;
    this.peers.heard(from, clock.monotonic());
    switch (message.kind) {
      case "joinRequest":
        this.peers.welcome(from, clock.monotonic());
        life?.joinRequests.asked(from, clock.now());
        return life?.reconcileMembership(clock.now()) === true ? this.#keeper.wake() : undefined;
      case "joinElsewhere":
        return this.peers.leadsOn(from, message.leader) ? this.#onMembersFound([message.leader]) : undefined;
      case "joinAccepted":
        return this.#joined(message.snapshot);
      case "removed":
        if (message.member === this.self?.id && (life === null || life.groupId === message.groupId)) this.#removed();
        return;
      default:
        if (life === null || groupId !== life.groupId) return;
        // Also one that is in no configuration of this node: those may be old, and the answers say newer ones.
        this.peers.welcome(from, clock.monotonic());
        if (life.core.isRemoved(from.id)) return life.joinRequests.rejectRemoved(from);
        if (isLockMessage(message)) return life.namedLocks.step({ kind: "message", from, message });
        if (life.offer({ kind: "message", from, message, isEarlier: revision < MIN_REVISION_TWO_VOTERS })) return;
        this.observe({ kind: "fault", code: "peer_overflow", where: from.name, message: "the input queue is full" });
    }
  }

  /** A leader says that a committed configuration names this incarnation. It has never voted or promised anything. */
  #joined(snapshot: Snapshot): void {
    const { configuration, groupId, tokenBase } = snapshot;
    const newest = this.#keeper.observed?.object?.record?.tokenBase ?? 0;
    // G5: the group may be over.
    if (!isMemberOf(configuration, this.replicas.me().id) || !this.#needsGroup || tokenBase < newest) return;
    void this.replicas.join(snapshot, this.#keeper.validityOf(groupId));
  }

  #removed(): void {
    if (this.replicas.isChanging || this.#leaving) return;
    this.observe({ kind: "removed" });
    void this.replicas.end();
  }

  #onGroupLeaseOutcome(outcome: Outcome): Promise<void> | void {
    switch (outcome.kind) {
      case "founded":
        return this.replicas.bootstrap(outcome.record, outcome.predecessor, outcome.validity);
      case "over":
        this.observe({ kind: "groupOver", groupId: outcome.groupId });
        return this.replicas.end();
      case "namedAlone":
        return this.replicas.current?.perform(outcome);
      case "prolonged": {
        if (this.replicas.current?.groupId !== outcome.groupId || this.replicas.isChanging) return;
        this.replicas.current.offer({ kind: "groupLease", ...outcome.validity });
        const leftMs = outcome.validity.end - this.options.clock.now().holderMs;
        return this.observe({ kind: "groupLeaseRenewed", leftMs });
      }
      case "troubled":
        return this.observe({ ...outcome, kind: "fault", where: "the group lease" });
    }
  }

  #situation(now: Now): LocalState {
    const own = this.replicas.current?.ownGroup(now) ?? null;
    const [durationMs, isBusy] = [this.replicas.groupLeaseDurationMs(now), this.replicas.isChanging || this.#failed];
    return { own, durationMs, isLeaving: this.#leaving, isBusy, ...this.#search.situation(now) };
  }

  #afterBatch(life: Replica, batch: readonly Effects[], now: Now): void {
    const kinds = batch.flatMap(({ events }) => events).map(({ kind }) => kind);
    if (kinds.some((kind) => kind === "configurationChanged" || kind === "configurationCommitted")) this.peers.keep();
    this.peers.forget(now.monotonicMs);
    if (kinds.includes("removed")) return this.#removed();
    if (!this.#leaving && life.mayBeOut(now)) life.askToJoin();
    if (life.reconcileMembership(now)) this.#keeper.wake();
    life.checkApplicationActivity(now);
    if (life.mayWriteGroupLease(kinds, now)) this.#keeper.wakeDebounced();
  }
}
