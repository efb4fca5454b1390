/**
 * The holder's side of the leader lease: tracks heartbeat rounds and their acknowledgements, and derives the lease
 * expiry from them.
 *
 * The lease starts at the time recorded *before* a round was sent, and only once a quorum of voters has acknowledged
 * that round or a later one (L1). Measured from the acknowledgement instead, the lease would outlast the promises that
 * back it (hashicorp/raft#108).
 */
import { assert } from "../../base/assert.ts";
import { type HolderMs, holderMs, type MemberId } from "../../base/types.ts";
import { largestOfMajority } from "./majority.ts";

interface Round {
  readonly number: number;
  readonly sentAt: HolderMs;
  /** The multiple of the configured lease duration that the round requests (L9). */
  readonly stretch: number;
}

interface Acknowledgement extends Round {
  /** The part of `stretch` that the member's promise would retain across a restart (L4). The lease rests on this. */
  readonly durableStretch: number;
}

/** What a quorum has acknowledged. */
interface Backing {
  readonly start: HolderMs;
  readonly stretch: number;
  readonly end: HolderMs;
}

/** The lease state that the previous leader passes on in a handover (L7). */
export interface TransferredLease {
  /** The previous leader's last round. */
  readonly round: number;
  /** When the remainder of the previous leader's lease expires, or null if nothing remained. */
  readonly end: HolderMs | null;
}

export class HolderLease {
  readonly #usableMs: number;
  readonly #self: MemberId;
  readonly #maxOpenRounds: number;
  #lastRound: number;
  /** The expiry of the transferred lease. Applies only until a quorum has acknowledged one of this leader's rounds. */
  #transferredEnd: HolderMs | null;
  /** Rounds that may still be acknowledged, oldest first. */
  readonly #openRounds: Round[] = [];
  /** The newest round that each member has acknowledged. */
  readonly #acked = new Map<MemberId, Acknowledgement>();
  /** The stretch that each member is known to have on its disk, if it exceeds 1. */
  readonly #stretchOnDisk = new Map<MemberId, number>();
  /** The last result of `#backing`. Every poll reads the lease, but only rounds and acknowledgements change it. */
  #cached: { readonly voters: readonly MemberId[]; readonly backing: Backing | null } | null = null;

  /** @param usableMs the part of the configured lease duration that the holder may use */
  constructor(self: MemberId, usableMs: number, transferred: TransferredLease, maxOpenRounds: number) {
    assert(usableMs > 0, "the usable lease is positive");
    this.#self = self;
    this.#usableMs = usableMs;
    this.#maxOpenRounds = maxOpenRounds;
    this.#lastRound = transferred.round;
    this.#transferredEnd = transferred.end;
  }

  /** Records the start of a round; call this before sending it. The leader acknowledges its own round (L3). */
  openRound(now: HolderMs, stretch = 1): number {
    const last = this.#openRounds.at(-1);
    assert(last === undefined || now >= last.sentAt, "rounds are opened in chronological order");
    this.#lastRound += 1;
    const round = { number: this.#lastRound, sentAt: now, stretch };
    this.#openRounds.push(round);
    if (this.#openRounds.length > this.#maxOpenRounds) this.#openRounds.shift();
    // A member that receives a shorter request may lower the duration on its disk.
    for (const [member, onDisk] of this.#stretchOnDisk) this.#stretchOnDisk.set(member, Math.min(onDisk, stretch));
    this.acknowledge(this.#self, round.number);
    return this.#lastRound;
  }

  /** Records that the member has the duration of the latest round on its disk. Applies to later acknowledgements. */
  confirmStretch(member: MemberId): void {
    const stretch = this.#openRounds.at(-1)?.stretch ?? 1;
    if (stretch > 1) this.#stretchOnDisk.set(member, stretch);
  }

  /** Records an accepted append of this term. Unknown, discarded and older rounds are ignored. */
  acknowledge(member: MemberId, round: number): void {
    const acked = this.#openRounds.find((open) => open.number === round);
    if (acked === undefined) return;
    const previous = this.#acked.get(member);
    if (previous !== undefined && acked.number < previous.number) return;
    const onDisk = Math.max(
      this.#stretchOnDisk.get(member) ?? 1,
      previous?.number === round ? previous.durableStretch : 1,
    );
    this.#acked.set(member, { ...acked, durableStretch: Math.min(acked.stretch, onDisk) });
    this.#cached = null;
  }

  /** Returns when the round was opened, or null if it is unknown or has been discarded. */
  sentAt(round: number): HolderMs | null {
    return this.#openRounds.find((open) => open.number === round)?.sentAt ?? null;
  }

  /** Returns the send time of the newest round that the member has acknowledged, or null if there is none. */
  ackedAt(member: MemberId): HolderMs | null {
    return this.#acked.get(member)?.sentAt ?? null;
  }

  /** Returns the stretch that the member promised with that round, or 1 if there is none. */
  ackedStretch(member: MemberId): number {
    return this.#acked.get(member)?.stretch ?? 1;
  }

  /** Returns the part of `ackedStretch` that the lease rests on. The leader can wait no longer for this member. */
  durableStretch(member: MemberId): number {
    return this.#acked.get(member)?.durableStretch ?? 1;
  }

  /** Discards rounds that are too old to extend the lease. The newest round is always kept. */
  discardRoundsBefore(cutoff: HolderMs): void {
    while (this.#openRounds.length > 1 && (this.#openRounds[0]?.sentAt ?? cutoff) < cutoff) this.#openRounds.shift();
  }

  /**
   * Returns the start of the lease: the send time of the newest round that a quorum has acknowledged, or null.
   *
   * @param voters the voters of the latest configuration. The array's identity is the cache key, so it must not be
   * mutated.
   */
  start(voters: readonly MemberId[]): HolderMs | null {
    return this.#backing(voters)?.start ?? null;
  }

  /** Returns the stretch that a quorum has durably promised since the start of the lease, or 1 if there is none. */
  stretch(voters: readonly MemberId[]): number {
    return this.#backing(voters)?.stretch ?? 1;
  }

  /** The number of members with a recorded acknowledgement, including this node. */
  get acknowledgedCount(): number {
    return this.#acked.size;
  }

  /** Discards the acknowledgements of all other members, so that membership churn does not leak memory. */
  retainMembers(members: readonly MemberId[]): void {
    for (const id of this.#acked.keys()) if (!members.includes(id)) this.#acked.delete(id);
    for (const id of this.#stretchOnDisk.keys()) if (!members.includes(id)) this.#stretchOnDisk.delete(id);
    this.#cached = null;
  }

  /** Returns the exclusive end of the lease: until when a quorum's promises are usable, or else the transferred end. */
  end(voters: readonly MemberId[]): HolderMs | null {
    return this.#backing(voters)?.end ?? this.#transferredEnd;
  }

  #backing(voters: readonly MemberId[]): Backing | null {
    if (this.#cached?.voters !== voters) {
      const backing = this.#backingOf(voters.map((voter) => this.#acked.get(voter) ?? null));
      this.#cached = { voters, backing };
      if (backing !== null) this.#transferredEnd = null;
    }
    return this.#cached.backing;
  }

  /** An acknowledgement of a later round counts too, because its promise does not expire earlier (L9). */
  #backingOf(acks: readonly (Acknowledgement | null)[]): Backing | null {
    const number = largestOfMajority(acks.map((ack) => ack?.number ?? null));
    const round = acks.find((ack) => ack?.number === number) ?? null;
    const end = largestOfMajority(acks.map((ack) => ack && holderMs(ack.sentAt + this.#usableMs * ack.durableStretch)));
    if (round === null || end === null) return null;
    const since = acks.map((ack) => (ack !== null && ack.number >= round.number ? ack.durableStretch : null));
    return { start: round.sentAt, stretch: Math.min(round.stretch, largestOfMajority(since) ?? 1), end };
  }
}
