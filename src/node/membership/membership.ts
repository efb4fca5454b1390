/** A replica's part in the membership of its group: it admits and seats other pods, and rejoins if it was removed. */
import { SEAT_RETENTION_MS } from "../../base/limits.ts";
import type { Member, Now } from "../../base/types.ts";
import type { Core } from "../../core/raft/core.ts";
import type { Input } from "../../core/raft/effect.ts";
import type { Hooks } from "../../ports/hooks.ts";
import type { Snapshot } from "../../ports/storage.ts";
import type { MembershipMessage, Transport } from "../../ports/transport.ts";
import type { Applicant } from "../group-lease/census.ts";
import type { NodeOptions } from "../options.ts";
import type { SnapshotTransfer } from "../snapshot-transfer.ts";
import { Debouncer } from "../timers/debouncer.ts";
import { checkIntervalMs, JoinRequests } from "./join-requests.ts";
import { Places } from "./places.ts";
import { needsDiskProbe } from "./policy.ts";
import { SeatRequests } from "./seat-requests.ts";

export interface MembershipOptions {
  readonly node: Pick<NodeOptions, "clock" | "group" | "location" | "maxMembers" | "timing"> & {
    readonly transport: Pick<Transport, "sendTo">;
  };
  readonly core: Core;
  readonly self: Member;
  readonly snapshot: Pick<Snapshot, "groupId" | "tokenBase">;
  readonly snapshots: Pick<SnapshotTransfer, "prepare">;
  readonly features: readonly Hooks[];
  readonly publishedTickets: () => readonly string[];
  readonly isReleasing: (now: Now) => boolean;
  readonly isStopped: () => boolean;
  readonly offer: (input: Input) => boolean;
}

export class Membership {
  readonly joinRequests: JoinRequests;
  readonly seats: SeatRequests;
  readonly places: Places;
  readonly #options: MembershipOptions;
  readonly #core: Core;
  #nextDiskProbeAtMs = -Infinity;

  constructor(options: MembershipOptions) {
    const { node, core, self } = options;
    this.#options = options;
    this.#core = core;

    const reconcile = (now: Now): void => this.reconcile(now);
    this.seats = new SeatRequests({ core, clock: node.clock, timeoutMs: node.timing.leaseDurationMs, reconcile });
    this.places = new Places(core);
    this.places.record(self.id, node.maxMembers ?? null);
    this.places.locate(self.id, node.location);
    this.joinRequests = this.#createJoinRequests();
  }

  /** Sends a peer the facts by which a Raft leader places this pod. */
  introduceTo({ name }: Member): void {
    const { maxMembers = null, location, transport } = this.#options.node;
    if (maxMembers !== null) transport.sendTo(name, { kind: "memberBound", maxMembers });
    if (location !== undefined) transport.sendTo(name, { kind: "memberLocation", location });
  }

  onJoinRequest(from: Member, applicant: Applicant): void {
    this.joinRequests.onRequest(from, this.#options.node.clock.now(), applicant);
    this.reconcile(this.#options.node.clock.now());
  }

  /** Proposes the next membership change, if this node is the Raft leader and one is due. */
  reconcile(now: Now): void {
    const { publishedTickets, isReleasing } = this.#options;
    const change = this.joinRequests.reconcile(now, publishedTickets(), isReleasing(now));
    if (change !== null) this.#options.offer({ kind: "change", change });
    this.#probeDiskIfDue(now);
  }

  #probeDiskIfDue(now: Now): void {
    const { voters, learners } = this.#core.configuration;
    if (learners.length === 0 || now.monotonicMs < this.#nextDiskProbeAtMs) return;
    const { timing } = this.#options.node;
    const isAlone = voters.length === 1;
    if (!isAlone && !learners.some(({ id }) => this.seats.isSlow(id) && this.places.couldSpread(id, voters))) return;
    this.#nextDiskProbeAtMs = now.monotonicMs + (isAlone ? timing.heartbeatIntervalMs : SEAT_RETENTION_MS / 3);
    // While a vote should move, a disk that stays slow must be measured again before it is forgotten.
    if (!isAlone || needsDiskProbe(this.#core.view(now), timing, now))
      this.#options.offer({ kind: "reserve", entries: 1 });
  }

  /**
   * Whether this member may have been removed without being notified. Either an uncommitted configuration omits it, or
   * it is a learner without a Raft leader, and may have been evicted while it was unreachable.
   */
  mayBeRemoved(now: Now): boolean {
    const { core, self } = this.#options;
    if (!core.isMember) return true;
    return core.configuration.learners.some(({ id }) => id === self.id) && core.lockView(now).leader === null;
  }

  /** The Raft leader responds by admitting this member again. A voter that knows of its removal responds with that. */
  requestToJoin(request: MembershipMessage): void {
    for (const { name } of this.#core.configuration.voters) this.#options.node.transport.sendTo(name, request);
  }

  #createJoinRequests(): JoinRequests {
    const { node, core, features, self, snapshot, snapshots } = this.#options;
    const { groupId, tokenBase } = snapshot;
    const { seats, places } = this;
    const later = new Debouncer(node.clock, checkIntervalMs(node.timing), () => {
      if (!this.#options.isStopped()) this.reconcile(node.clock.now());
    });

    return new JoinRequests({
      reconcileLater: () => later.trigger(),
      core,
      self,
      timing: node.timing,
      groupId,
      groupName: node.group,
      seats,
      places,
      isHolder: (member) => features.some((feature) => feature.isHolder?.(member) === true),
      acceptanceOf: (committed, to) =>
        snapshots.prepare(to, { kind: "joinAccepted", snapshot: { ...committed, groupId, tokenBase } }),
      sendTo: (name, message) => void node.transport.sendTo(name, message),
    });
  }
}
