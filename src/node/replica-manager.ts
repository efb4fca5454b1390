/**
 * Who this pod is, and which group it is in: one life after the other. The last write of one is done before the first
 * of the next, and an incarnation that is over never acts again.
 */
import { present } from "../base/assert.ts";
import { TenureError } from "../base/errors.ts";
import { logIndex, type Member, type MonotonicMs, type Now, term } from "../base/types.ts";
import { tokenBaseAfter } from "../lease/token.ts";
import type { GroupRecord } from "../ports/group-lease.ts";
import type { NodeEvent } from "../ports/observer.ts";
import type { LegacyGroup, HardState, Identity, Snapshot, StoredState } from "../ports/storage.ts";
import type { LocalPeer } from "../ports/transport.ts";
import type { Effects } from "../raft/effect.ts";
import { NEW_GROUP_MS, UNKNOWN_GROUP_MS } from "./group-lease/duration.ts";
import type { Validity } from "./group-lease/tracker.ts";
import { Replica } from "./replica.ts";
import type { PodState } from "./pod-state.ts";
import { capacityLimits, type NodeOptions } from "./options.ts";
import type { Membership } from "./peers.ts";

type LogState = Pick<StoredState, "hardState" | "entries">;

const NO_STATE: HardState = { term: term(0), votedFor: null, largestPromiseMs: 0 };
const NO_LOG: LogState = { hardState: NO_STATE, entries: [] };

export interface ReplicaManagerOptions {
  readonly node: NodeOptions;
  readonly pod: PodState;
  readonly observe: (event: NodeEvent) => void;
  /** After each batch of the core of this life. */
  readonly after: (life: Replica, batch: readonly Effects[], now: Now) => void;
  /** Something that answers depend on may have changed. */
  readonly changed: (now?: Now) => void;
  /** This pod is in another group than before, or in none. */
  readonly moved: () => void;
  readonly fail: (error: unknown) => void;
}

export class ReplicaManager {
  readonly #options: ReplicaManagerOptions;
  #earlier: LegacyGroup | null = null;
  #self: Identity | null = null;
  #replica: Replica | null = null;
  #isChanging = false;
  #change: Promise<void> = Promise.resolve();

  constructor(options: ReplicaManagerOptions) {
    this.#options = options;
  }

  /** The group of an earlier version that this pod's directory was in. */
  get earlier(): LegacyGroup | null {
    return this.#earlier;
  }

  get current(): Replica | null {
    return this.#replica;
  }

  get self(): Member | null {
    return this.#self === null ? null : this.me();
  }

  /** One life is over and the next has not begun. */
  get isChanging(): boolean {
    return this.#isChanging;
  }

  me(): Member {
    const { id, name } = present(this.#self, "the identity comes first");
    return { id, name };
  }

  local(): LocalPeer {
    const { group, version } = this.#options.node;
    return { group, groupId: this.#replica?.groupId ?? null, self: this.me(), version };
  }

  membership(): Membership | null {
    const core = this.#replica?.core;
    if (core === undefined) return null;
    const { configuration, committedConfiguration } = core;
    return { self: this.me(), configuration, committedConfiguration };
  }

  /** T, as this pod would set it, in ms. */
  groupLeaseDurationMs(now: Now): number {
    return this.#replica?.groupLeaseDurationMs(now) ?? this.#options.node.groupLeaseDurationMs ?? UNKNOWN_GROUP_MS;
  }

  async settled(): Promise<void> {
    while (this.#isChanging) await this.#change;
  }

  /** Reads the disk: the life that the process was in, if it was this pod's. Throws `storage_*`. */
  async resume(): Promise<void> {
    const { storage, podUid } = this.#options.node;
    let stored: StoredState = await storage.load();
    this.#earlier = stored.earlier ?? null;
    const isCutShort = stored.snapshot === null && stored.hardState.largestPromiseMs > 0;
    if (stored.identity !== null && (stored.identity.podUid !== podUid || isCutShort)) {
      // Another pod's directory, or a founding that was not finished: that incarnation must never act again.
      await storage.wipe();
      stored = { identity: null, snapshot: null, ...NO_LOG };
    }
    await this.#identify(stored.identity);
    const { snapshot } = stored;
    if (snapshot === null) return;
    this.#createReplica(snapshot, stored, null, null);
    const lastIndex = stored.entries.at(-1)?.index ?? snapshot.index;
    this.#options.observe({ kind: "rejoined", groupId: snapshot.groupId, term: stored.hardState.term, lastIndex });
  }

  /** A leader has taken this incarnation in. */
  join(snapshot: Snapshot, validity: Validity | null): Promise<void> {
    return this.#transition(async () => {
      const { groupId, term: atTerm, index } = snapshot;
      await this.#options.node.storage.saveSnapshot(snapshot);
      this.#enter(snapshot, validity);
      this.#options.observe({ kind: "joined", groupId, term: atTerm, index });
    });
  }

  /** The record of a group that this pod may found. */
  newGroup(before: GroupRecord | null): GroupRecord {
    const { clock, entropy, transport, groupLeaseDurationMs } = this.#options.node;
    const life = this.#replica;
    const own = life && { tokenBase: life.tokenBase, tokenCeiling: life.wantedTokenCeiling };
    const predecessors = [before, own, this.#earlier].filter((range) => range !== null);
    const tokenBase = tokenBaseAfter(predecessors, clock.wallSeconds());
    return {
      groupId: entropy.id(),
      tokenBase,
      tokenCeiling: tokenBase + capacityLimits(this.#options.node).tokenHeadroom,
      isReleased: false,
      durationMs: groupLeaseDurationMs ?? NEW_GROUP_MS,
      leader: transport.address,
      holder: null,
    };
  }

  /** G6: a group of one, as a new incarnation, on the disk before anything is claimed in it. */
  async bootstrap(record: GroupRecord, predecessor: GroupRecord | null, validity: Validity | null): Promise<void> {
    const { groupId, tokenBase } = record;
    await this.settled();
    const before = this.#replica?.core ?? null;
    await this.#transition(async () => {
      const { clock, storage, transport } = this.#options.node;
      if (before !== null) await this.#resetIdentity();
      // The other one of two voters may hold until this promise is over, and it made the last one until just now.
      const promise = before?.promise ?? null;
      // N10: named locks of the previous group may outlive it, and may have been granted under a longer lease.
      const largestPromiseMs = Math.max(promise?.largestMs ?? 0, predecessor?.longestLeaseMs ?? 0);
      const hardState = { ...NO_STATE, largestPromiseMs };
      if (largestPromiseMs > 0) await storage.append({ hardState, entries: [] });
      const configuration = { voters: [{ ...this.me(), address: transport.address }], learners: [] };
      const start = { index: logIndex(0), term: term(0), removed: [], lock: [] };
      const snapshot: Snapshot = { ...start, groupId, tokenBase, configuration };
      await storage.saveSnapshot(snapshot);
      this.#enter(snapshot, validity, { hardState, entries: [] }, promise?.until ?? clock.monotonic());
      this.#options.observe({ kind: "founded", groupId, tokenBase });
    });
  }

  /** Its group is over, or goes on without it. */
  end(): Promise<void> {
    return this.#transition(() => this.#resetIdentity());
  }

  /** For good: who starts on this disk is somebody else. Peers stay connected: the last word may be on its way. */
  async finish(): Promise<void> {
    await this.#replica?.stop();
    this.#replica = null;
    await this.#options.node.storage.wipe();
  }

  #transition(change: () => Promise<void>): Promise<void> {
    this.#isChanging = true;
    this.#change = this.#runTransition(change);
    return this.#change;
  }

  async #runTransition(change: () => Promise<void>): Promise<void> {
    const { changed, moved, fail } = this.#options;
    try {
      await this.#replica?.stop();
      this.#replica = null;
      changed();
      await change();
    } catch (error) {
      fail(error);
    } finally {
      this.#isChanging = false;
      moved();
      changed();
    }
  }

  /** What this incarnation knows is worth nothing, and who it is must never act again. */
  async #resetIdentity(): Promise<void> {
    const { storage, transport } = this.#options.node;
    await storage.wipe();
    await this.#identify(null);
    transport.setLocal(this.local());
  }

  /** The identity on the disk, or a new one. */
  async #identify(stored: Identity | null): Promise<void> {
    const { name, podUid, storage, entropy, version } = this.#options.node;
    if (stored !== null && stored.name !== name) {
      const owner = `the data directory belongs to "${stored.name}", this pod is "${name}"`;
      throw new TenureError("storage_in_use", `${owner}: give each pod a directory of its own`);
    }
    const identity = stored ?? { id: entropy.id(), name, podUid };
    if (stored === null) await storage.saveIdentity(identity);
    this.#self = identity;
    this.#options.observe({ kind: "started", member: name, incarnation: identity.id, version });
  }

  #enter(snapshot: Snapshot, validity: Validity | null, state = NO_LOG, until: MonotonicMs | null = null): void {
    const life = this.#createReplica(snapshot, state, validity, until);
    this.#options.moved();
    this.#options.node.transport.setLocal(this.local());
    life.start();
    this.#options.changed();
  }

  /** @param promisedUntil in the life before; null: by the disk */
  #createReplica(
    snapshot: Snapshot,
    { hardState, entries }: LogState,
    validity: Validity | null,
    promisedUntil: MonotonicMs | null,
  ): Replica {
    const { after, moved: _, ...options } = this.#options;
    const life = new Replica({
      ...options,
      self: this.me(),
      snapshot,
      state: { hardState, entries },
      groupLeaseEnd: validity?.end ?? null,
      tokenCeiling: validity?.tokenCeiling,
      promisedUntil,
      after: (batch, now) => after(life, batch, now),
    });
    this.#replica = life;
    // The application said so before there was this group.
    if (!this.#options.pod.eligible) life.offer({ kind: "setEligible", eligible: false });
    return life;
  }
}
