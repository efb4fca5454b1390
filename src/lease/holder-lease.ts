/**
 * The holder's side of the leader lease: tracks heartbeat rounds and their acknowledgements, and derives the lease
 * expiry from them.
 *
 * The lease starts at the time recorded *before* a round was sent, and only once a quorum of voters has acknowledged
 * that round or a later one (L1). Measured from the acknowledgement instead, the lease would outlast the promises that
 * back it (hashicorp/raft#108).
 */
import { assert } from "../base/assert.ts";
import { type HolderMs, holderMs, type MemberId } from "../base/types.ts";
import { largestOfMajority } from "./majority.ts";

interface Round {
  readonly number: number;
  readonly sentAt: HolderMs;
  /** The multiple of the configured lease duration that the round requests (L9). */
  readonly stretch: number;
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
  readonly #acked = new Map<MemberId, Round>();
  /** The last result of `#quorumRound`. Every poll reads the lease, but only rounds and acknowledgements change it. */
  #cachedStart: { readonly voters: readonly MemberId[]; readonly round: Round | null } | null = null;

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
    this.#acked.set(this.#self, round);
    this.#cachedStart = null;
    return this.#lastRound;
  }

  /** Records an accepted append of this term. Unknown, discarded and duplicate rounds are ignored. */
  acknowledge(member: MemberId, round: number): void {
    const acked = this.#openRounds.find((open) => open.number === round);
    if (acked === undefined) return;
    const previous = this.#acked.get(member);
    if (previous !== undefined && acked.number <= previous.number) return;
    this.#acked.set(member, acked);
    this.#cachedStart = null;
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
    return this.#quorumRound(voters)?.sentAt ?? null;
  }

  /** Returns the stretch of the round at which the lease starts, or 1 if there is none. */
  stretch(voters: readonly MemberId[]): number {
    return this.#quorumRound(voters)?.stretch ?? 1;
  }

  /** The members with a recorded acknowledgement, including this node. */
  get acknowledged(): readonly MemberId[] {
    return [...this.#acked.keys()];
  }

  /** Discards the acknowledgements of all other members, so that membership churn does not leak memory. */
  retainMembers(members: readonly MemberId[]): void {
    for (const id of this.#acked.keys()) if (!members.includes(id)) this.#acked.delete(id);
    this.#cachedStart = null;
  }

  /** Returns the exclusive end of the lease: `start` plus the usable lease, or else the transferred expiry. */
  end(voters: readonly MemberId[], maxStretch = Infinity): HolderMs | null {
    const start = this.start(voters);
    const usableMs = this.#usableMs * Math.min(this.stretch(voters), maxStretch);
    return start === null ? this.#transferredEnd : holderMs(start + usableMs);
  }

  /** An acknowledgement of a later round counts too, because its promise does not expire earlier (L9). */
  #quorumRound(voters: readonly MemberId[]): Round | null {
    if (this.#cachedStart?.voters !== voters) {
      const rounds = voters.map((voter) => this.#acked.get(voter));
      const number = largestOfMajority(rounds.map((each) => each?.number ?? null));
      const round = rounds.find((each) => each?.number === number) ?? null;
      this.#cachedStart = { voters, round };
      if (round !== null) this.#transferredEnd = null;
    }
    return this.#cachedStart.round;
  }
}
