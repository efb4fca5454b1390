/** What a replica knows and wants of the group lease: its expiry and duration, the token ceiling and the tickets. */
import type { Member, Now } from "../base/types.ts";
import { isRaised } from "../core/lease/token.ts";
import type { Core } from "../core/raft/core.ts";
import type { Input } from "../core/raft/effect.ts";
import type { TicketPolicy } from "../core/raft/ticket-state.ts";
import type { Snapshot } from "../ports/storage.ts";
import type { Transport } from "../ports/transport.ts";
import type { DefaultLock } from "./default-lock/default-lock.ts";
import type { Places } from "./membership/places.ts";
import type { NodeOptions } from "./options.ts";
import type { TenureReporter } from "./tenure-reporter.ts";
import { GroupLeaseDuration } from "./group-lease/duration.ts";
import type { LocalGroup } from "./group-lease/policy.ts";
import type { RecoveryTiming } from "./group-lease/recovery-timing.ts";

/** Core events after which the Lease may need to be written. */
const GROUP_LEASE_TRIGGERS: ReadonlySet<string> = new Set([
  "roleChanged",
  "leaderChanged",
  "holding",
  "configurationCommitted",
]);

export interface GroupLeaseStateOptions {
  readonly node: Pick<NodeOptions, "groupLeaseDurationMs" | "timing"> & {
    readonly transport: Pick<Transport, "address">;
  };
  readonly core: Core;
  readonly lock: Pick<DefaultLock, "isLeaderless">;
  readonly places: Pick<Places, "census" | "isBoundReached">;
  readonly tenures: Pick<TenureReporter, "vacantMs">;
  readonly self: Member;
  readonly snapshot: Snapshot;
  readonly recoveryTiming: RecoveryTiming;
  readonly tokenHeadroom: number;
  /** The policy with which the core was created. */
  readonly ticketPolicy: TicketPolicy;
  readonly perform: (input: Input) => Promise<void>;
}

export class GroupLeaseState {
  readonly #options: GroupLeaseStateOptions;
  readonly #core: Core;
  readonly #duration: GroupLeaseDuration;
  /** The policy that was last submitted to the core. */
  #ticketPolicy: TicketPolicy;

  constructor(options: GroupLeaseStateOptions) {
    this.#options = options;
    this.#core = options.core;
    this.#duration = new GroupLeaseDuration(options.node.groupLeaseDurationMs, options.snapshot.configuration);
    this.#ticketPolicy = options.ticketPolicy;
  }

  afterBatch(now: Now): void {
    this.#duration.update(this.#core.configuration, now.monotonicMs, this.#core.hasLocksOnlyMember);
  }

  /** The state of this group, as input to the group-lease policy. */
  localGroup(now: Now): LocalGroup {
    const { node, core, lock, places, tenures, self, snapshot, recoveryTiming } = this.#options;
    const { groupId, tokenBase } = snapshot;
    const { wantedTokenCeiling, isShortOfTokens } = this;
    const { configuration, ticket } = core;
    const needsProbe = configuration.voters.length > 2 && configuration.tickets !== undefined;
    const { role, leader, isLeaseValid, groupLeaseEnd, current } = core.lockView(now);
    const isLeader = role === "leader" && isLeaseValid;
    const isFollower = role !== "leader" && leader !== null && !lock.isLeaderless(now);
    const leaderMember = core.members.find(({ id }) => id === leader);

    return {
      groupId,
      tokenBase,
      wantedTokenCeiling,
      isShortOfTokens,
      role: isLeader ? "leader" : isFollower ? "follower" : "leaderless",
      isVoter: configuration.voters.some(({ id }) => id === self.id),
      census: places.census(now),
      expiresAt: groupLeaseEnd,
      leader: isLeader ? node.transport.address : (leaderMember?.address ?? null),
      holder: current === null ? null : { name: current.holder.name, token: current.token },
      ticket: ticket.id,
      recoveryAt: ticket.recoveryAt,
      ticketPlan: core.ticketPlan(now),
      expectsRevocation: core.expectsRevocation(now),
      probeIntervalMs: needsProbe ? recoveryTiming.probeIntervalMs : Infinity,
      isVacant: tenures.vacantMs(now) > 2 * node.timing.leaseDurationMs,
    };
  }

  /**
   * Whether a batch with these events may have made a write of the Lease due. That includes a renewal of the leader
   * lease while this pod has no group lease (G3), or while the census depends on the members' demand.
   */
  mayNeedWrite(eventKinds: readonly string[], now: Now): boolean {
    const isDueAfterRenewal =
      eventKinds.includes("renewed") &&
      (this.#core.lockView(now).groupLeaseEnd === null || this.#options.places.isBoundReached);
    return isDueAfterRenewal || this.isShortOfTokens || eventKinds.some((kind) => GROUP_LEASE_TRIGGERS.has(kind));
  }

  /** The group-lease duration that is configured, or else the one that suits the size of this group. */
  durationMs({ monotonicMs }: Now): number {
    return this.#duration.msAt(monotonicMs);
  }

  /** The token ceiling that this pod would write into the Lease now (G8). */
  get wantedTokenCeiling(): number {
    const { used, ceiling } = this.#core.tokenUsage;
    return Math.max(ceiling, used + this.#options.tokenHeadroom);
  }

  /** Less than half of the token headroom is left below the ceiling that this pod knows. */
  get isShortOfTokens(): boolean {
    const { used, ceiling } = this.#core.tokenUsage;
    return ceiling - used < this.#options.tokenHeadroom / 2;
  }

  /** An operator has requested a new group (G8). */
  get isCeilingRaised(): boolean {
    const { used, ceiling } = this.#core.tokenUsage;
    return isRaised(this.#options.snapshot.tokenBase, used, ceiling);
  }

  /** Notifies the core if the facts that determine which recovery tickets are wanted have changed. */
  updateTicketPolicy(isStoreUnavailable: boolean, isTicketInUse: boolean): void {
    const previous = this.#ticketPolicy;
    if (previous.isStoreUnavailable === isStoreUnavailable && previous.isTicketInUse === isTicketInUse) return;
    const policy = { ...previous, isStoreUnavailable, isTicketInUse };
    this.#ticketPolicy = policy;
    void this.#options.perform({ kind: "setTicketPolicy", policy });
  }

  /** The time until this pod's group lease expires, or null if it has none yet. */
  leftMs(now: Now): number | null {
    const { groupLeaseEnd } = this.#core.lockView(now);
    return groupLeaseEnd === null ? null : Math.max(0, Math.round(groupLeaseEnd - now.holderMs));
  }
}
