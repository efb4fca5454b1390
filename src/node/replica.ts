/**
 * One life: this incarnation as a member of one group, from its first state to its end. It joins the core with its
 * runner, the application's lock, and those who want to join. Group id and token base never change in a life.
 *
 * What the group lease needs to know of the group that this pod is in.
 */
import type { HolderMs, Member, MonotonicMs, Now } from "../base/types.ts";
import type { LeaseTiming } from "../lease/timing.ts";
import type { PastTenure } from "../ports/application.ts";
import type { Clock } from "../ports/clock.ts";
import type { NodeEvent } from "../ports/observer.ts";
import type { Snapshot, Storage, StoredState } from "../ports/storage.ts";
import type { Transport } from "../ports/transport.ts";
import { Core } from "../raft/core.ts";
import type { Effects, Input } from "../raft/effect.ts";
import { historyOf } from "./cluster-view.ts";
import { DefaultLock } from "./default-lock/default-lock.ts";
import { IdleHandover } from "./default-lock/idle-handover.ts";
import { eventOf } from "./event.ts";
import { GroupLeaseDuration } from "./group-lease/duration.ts";
import type { OwnGroup } from "./group-lease/policy.ts";
import { ownPairOf } from "./group-lease/policy.ts";
import { HolderWatch } from "./holder-watch.ts";
import { JoinRequests } from "./membership/join-requests.ts";
import { NamedLockDriver } from "./named-locks/driver.ts";
import { capacityLimits, type NodeOptions } from "./options.ts";
import type { PodState } from "./pod-state.ts";
import { CoreRunner } from "./runner.ts";
import { GracefulShutdown } from "./shutdown.ts";
import { DeadlineTimer } from "./timers.ts";

interface Membership {
  readonly groupId: string;
  readonly tokenBase: number;
  readonly wantedTokenCeiling: number;
  readonly isShortOfTokens: boolean;
  readonly core: Core;
  readonly lock: DefaultLock;
  readonly joinRequests: JoinRequests;
}

interface Around {
  readonly self: Member;
  readonly node: { readonly timing: LeaseTiming; readonly transport: Pick<Transport, "address"> };
  /** For how long nobody has held. */
  readonly vacantMs: number;
}

export function ownGroupOf(life: Membership, { self, node, vacantMs }: Around, now: Now): OwnGroup {
  const { groupId, tokenBase, wantedTokenCeiling, isShortOfTokens, core, lock, joinRequests } = life;
  const { timing, transport } = node;
  const { role, leader, leaseRuns, groupLeaseEnd, current } = core.lockView(now);
  const leads = role === "leader" && leaseRuns;
  const follows = role !== "leader" && leader !== null && !lock.isLeaderless(now);
  const known = core.members.find(({ id }) => id === leader);
  return {
    groupId,
    tokenBase,
    wantedTokenCeiling,
    isShortOfTokens,
    standing: leads ? "leads" : follows ? "follows" : "alone",
    end: groupLeaseEnd,
    leader: leads ? transport.address : (known?.address ?? null),
    holder: current === null ? null : { name: current.holder.name, token: current.token },
    pair: ownPairOf(core, self, joinRequests.wantsTiebreaker, timing.clockDrift, now),
    isVacant: vacantMs > 2 * timing.leaseDurationMs,
  };
}

const GROUP_LEASE_TRIGGERS: ReadonlySet<string> = new Set([
  "roleChanged",
  "leaderChanged",
  "holding",
  "configurationCommitted",
]);

/** What a life needs of the node's ports and settings. */
export type ReplicaDependencies = Omit<NodeDependencies, "storage" | "transport"> & {
  readonly storage: Pick<Storage, "append" | "saveSnapshot">;
  readonly transport: Pick<Transport, "address" | "send" | "sendTo">;
};
type NodeDependencies = Pick<
  NodeOptions,
  | "applicationTimeoutMs"
  | "clock"
  | "drainTimeoutMs"
  | "entropy"
  | "groupLeaseDurationMs"
  | "limits"
  | "priority"
  | "storage"
  | "timing"
  | "transport"
>;

export interface ReplicaOptions {
  readonly node: ReplicaDependencies;
  readonly pod: PodState;
  readonly self: Member;
  /** What the log starts from. */
  readonly snapshot: Snapshot;
  readonly state: Pick<StoredState, "hardState" | "entries">;
  readonly groupLeaseEnd: HolderMs | null;
  /** The token ceiling that the Lease showed together with `groupLeaseEnd`. */
  readonly tokenCeiling?: number | undefined;
  /** Until when this process has promised in the group before; null: by the disk. */
  readonly promisedUntil: MonotonicMs | null;
  readonly observe: (event: NodeEvent) => void;
  /** After each batch, with everything durable, sent and observed. */
  readonly after: (batch: readonly Effects[], now: Now) => void;
  /** Something that answers depend on may have changed. `now`: a reading of this moment, if there is one. */
  readonly changed: (now?: Now) => void;
  readonly fail: (error: unknown) => void;
}

export class Replica {
  readonly groupId: string;
  readonly tokenBase: number;
  readonly core: Core;
  readonly lock: DefaultLock;
  readonly namedLocks: NamedLockDriver;
  readonly joinRequests: JoinRequests;
  readonly #options: ReplicaOptions;
  readonly #clock: Clock;
  readonly #transport: ReplicaDependencies["transport"];
  readonly #duration: GroupLeaseDuration;
  readonly #runner: CoreRunner;
  readonly #watch: HolderWatch;
  readonly #statusTimer: DeadlineTimer;
  readonly #givingWay: IdleHandover;
  readonly #leaving: GracefulShutdown;

  constructor(options: ReplicaOptions) {
    const { node, pod, self, snapshot, state, groupLeaseEnd, promisedUntil, observe, changed, fail } = options;
    const { clock, storage, timing, priority, entropy, drainTimeoutMs, transport } = node;
    const { groupId, tokenBase, index, term, configuration, lock, removed } = snapshot;
    this.groupId = groupId;
    this.tokenBase = tokenBase;
    this.#options = options;
    this.#clock = clock;
    this.#transport = transport;
    this.#duration = new GroupLeaseDuration(node.groupLeaseDurationMs, configuration);
    const base = { index, term, configuration };
    const [bootedAt, seed] = [clock.now(), entropy.seed()];
    const start = { ...state, base, tokenBase, lock, removed, bootedAt, groupLeaseEnd, promisedUntil };
    const core = new Core({ self, timing, priority, seed, ...start, tokenCeiling: options.tokenCeiling });
    this.core = core;
    this.joinRequests = new JoinRequests({
      core,
      self,
      timing,
      groupId,
      welcome: (committed) => ({ kind: "joinAccepted", snapshot: { ...committed, groupId, tokenBase } }),
      sendTo: (name, message) => {
        transport.sendTo(name, message);
      },
    });
    this.#watch = new HolderWatch(clock.monotonic());
    this.#runner = new CoreRunner({
      core,
      clock,
      storage,
      saveSnapshot: (committed) => storage.saveSnapshot({ ...committed, groupId, tokenBase }),
      send: (to, message) => {
        transport.send(to, message);
      },
      holds: changed,
      done: (batch, now) => this.#afterBatch(batch, now),
      fail,
    });
    const perform = (input: Input): Promise<void> => this.#runner.perform(input);
    this.lock = new DefaultLock({ core, clock, perform, drainTimeoutMs, pod, observe, changed });
    this.namedLocks = new NamedLockDriver({
      core,
      self,
      timing,
      maxLocks: capacityLimits(node).maxLocks,
      clock,
      send: (to, message) => {
        transport.send(to, message);
      },
      offer: (input) => this.offer(input),
      observe,
      changed: (names) => pod.lockRequests.notify(names, "change"),
      answered: (names) => pod.lockRequests.notify(names, "answer"),
    });
    this.#givingWay = new IdleHandover({ node, pod, lock: this.lock, offer: (input) => this.offer(input) });
    this.#leaving = new GracefulShutdown({ core, clock, perform, lock: this.lock, namedLocks: this.namedLocks });
    this.#statusTimer = new DeadlineTimer(
      clock,
      (now) => this.lock.nextChangeAt(now),
      () => {
        this.lock.releaseIfOwnerGone(clock.now());
        changed();
      },
    );
  }

  start(): void {
    const { pod } = this.#options;
    this.#runner.start();
    pod.lockRequests.attach(this.namedLocks);
    this.#statusTimer.rearm(this.#clock.now());
  }

  /** One of this pod's processes has closed a connection. */
  processEnded(): void {
    const now = this.#clock.now();
    this.lock.releaseIfOwnerGone(now);
    this.#statusTimer.rearm(now);
  }

  offer(input: Input): boolean {
    return this.#runner.offer(input);
  }

  /** Resolves once the core has it. */
  perform(input: Input): Promise<void> {
    return this.#runner.perform(input);
  }

  /** For how long this node has known of the tenure that is current, in ms; null when there is none. */
  holderForMs(now: Now): number | null {
    const { current } = this.core.lockView(now);
    return current === null ? null : (this.#watch.seenAgo(current.claim, now.monotonicMs).firstSeenMs ?? 0);
  }

  history(now: Now): readonly PastTenure[] {
    return historyOf(this.core.view(now), (claim) => this.#watch.seenAgo(claim, now.monotonicMs));
  }

  /** For how long this pod may still rely on its group; null: it has no group lease yet. */
  groupLeaseLeftMs(now: Now): number | null {
    const { groupLeaseEnd } = this.core.lockView(now);
    return groupLeaseEnd === null ? null : Math.max(0, Math.round(groupLeaseEnd - now.holderMs));
  }

  leaderlessMs(now: Now): number {
    return this.#watch.leaderlessMs(now.monotonicMs);
  }

  syncingMs(now: Now): number {
    return this.#runner.syncingMs(now.monotonicMs);
  }

  /**
   * Proposes the next change of members, if this node leads and there is one. True: the group's object is to be written
   * for it first, or need not name this leader alone any more.
   */
  reconcileMembership(now: Now): boolean {
    const { wantsTiebreaker: wantsToBeAlone } = this.joinRequests;
    const change = this.joinRequests.next(now);
    if (change !== null) this.offer({ kind: "change", change });
    return this.joinRequests.wantsTiebreaker !== wantsToBeAlone;
  }

  /** After these events the group lease may have to be written soon: also where nothing has said its end yet (G3). */
  mayWriteGroupLease(kinds: readonly string[], now: Now): boolean {
    const lacksEnd = kinds.includes("renewed") && this.core.lockView(now).groupLeaseEnd === null;
    return lacksEnd || this.isShortOfTokens || kinds.some((kind) => GROUP_LEASE_TRIGGERS.has(kind));
  }

  /** The token ceiling that this pod would write into the Lease now (G8). */
  get wantedTokenCeiling(): number {
    const { used, ceiling } = this.core.tokenUsage;
    return Math.max(ceiling, used + this.#tokenHeadroom);
  }

  /** Less than half of the token headroom is left below the ceiling that this pod knows. */
  get isShortOfTokens(): boolean {
    const { used, ceiling } = this.core.tokenUsage;
    return ceiling - used < this.#tokenHeadroom / 2;
  }

  /** What the group lease needs to know of this group. */
  ownGroup(now: Now): OwnGroup {
    return ownGroupOf(this, { ...this.#options, vacantMs: this.#watch.vacantMs(now.monotonicMs) }, now);
  }

  /** T, as this group's size asks for it, in ms. */
  groupLeaseDurationMs({ monotonicMs }: Now): number {
    return this.#duration.of(this.core.configuration, monotonicMs);
  }

  /** Tells the peers whether the application of this pod asks, and gives the lock to one that does. */
  checkApplicationActivity(now: Now): void {
    this.#givingWay.tick(now);
  }

  /**
   * Its log says that it is out, but not yet for certain; or it is a learner to whom no leader speaks, and a learner
   * may be removed for silence without a word that reaches it.
   */
  mayBeOut(now: Now): boolean {
    const { core } = this;
    const { self } = this.#options;
    if (!core.isMember) return true;
    return core.configuration.learners.some(({ id }) => id === self.id) && core.lockView(now).leader === null;
  }

  /** The leader takes it in again; a member that knows that it was removed tells it so. */
  askToJoin(): void {
    for (const { name } of this.core.configuration.voters) {
      this.#transport.sendTo(name, { kind: "joinRequest" });
    }
  }

  /** SIGTERM; see shutdown.ts. */
  leave(drainTimeoutMs: number): Promise<boolean> {
    const { pod, changed } = this.#options;
    pod.stop(drainTimeoutMs);
    changed();
    return this.#leaving.leave(drainTimeoutMs);
  }

  stop(): Promise<void> {
    const { lockRequests: asks } = this.#options.pod;
    this.lock.stop();
    this.#statusTimer.stop();
    this.namedLocks.stop();
    if (asks.driver === this.namedLocks) asks.attach(null);
    return this.#runner.stop();
  }

  get #tokenHeadroom(): number {
    return capacityLimits(this.#options.node).tokenHeadroom;
  }

  #afterBatch(batch: readonly Effects[], now: Now): void {
    const { observe, changed, after } = this.#options;
    for (const { events } of batch) {
      for (const event of events) {
        if (event.kind === "removed") this.#leaving.removed();
        const translated = eventOf(event, this.core);
        if (translated !== null) observe(translated);
      }
    }
    this.#watchHolder(now);
    this.#leaving.wake();
    // Its table leaves right behind a handover.
    this.namedLocks.step({ kind: "look" });
    after(batch, now);
    this.#statusTimer.rearm(now);
    changed(now);
  }

  #watchHolder(now: Now): void {
    const { current } = this.core.lockView(now);
    const { last } = this.#watch;
    const released = last !== null && this.core.wasReleased(last.claim);
    const seen = this.#watch.update(current, released, now.monotonicMs);
    if (seen !== null) this.#options.observe({ kind: "tenureSeen", ...seen });
  }
}
