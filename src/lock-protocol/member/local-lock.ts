/**
 * One lock as this pod knows it: which of its processes has it or waits for it, and what the leader has said of it.
 *
 * What one process of this pod has of a set, and what the leader has said to its question.
 */
import {
  type FencingToken,
  type HolderMs,
  holderMs,
  monotonicMs,
  type MonotonicMs,
  type Now,
} from "../../base/types.ts";
import type { LocalHold, LockReason, LockStatus, ShareStatus } from "../effect.ts";
import type { Assignee, LockReportRow, LockUpdateRow, ShareReportRow, ShareUpdateRow } from "../message.ts";
import type { LeaderSession } from "./leader-session.ts";

export class LocalShare {
  readonly client: string;
  /** See `shareName`. */
  readonly name: string;
  readonly set: string;
  readonly seat: Assignee;
  readonly holds = new Set<LocalLock>();
  /** When it began to ask; null: it does not. */
  since: MonotonicMs | null = null;
  /** When the leader was first told so, and the newest ask that the leader had heard as it answered. */
  #reportedAt: HolderMs | null = null;
  #answeredAt: HolderMs | null = null;
  /** What the leader has said of the set; null: nothing yet. */
  #row: ShareUpdateRow | null = null;

  constructor(name: string, set: string, seat: Assignee) {
    this.name = name;
    this.set = set;
    this.seat = seat;
    this.client = seat.client;
  }

  /** False: it has asked the same before. */
  ask(now: Now): boolean {
    if (this.since !== null) return false;
    this.since = now.monotonicMs;
    this.#reportedAt = null;
    this.#row = null;
    return true;
  }

  /** @param heard the newest ask that the leader has taken in. @returns what is new to the process; null: nothing */
  applyUpdate(row: ShareUpdateRow, heard: HolderMs | null): "change" | "answer" | null {
    const [reason, wasAnswered] = [this.#reason, this.#isAnswered];
    this.#row = row;
    if (heard !== null) this.#answeredAt = holderMs(Math.max(this.#answeredAt ?? heard, heard));
    if (this.#reason !== reason) return "change";
    return this.#isAnswered && !wasAnswered ? "answer" : null;
  }

  /** There is no leader who could say it again. */
  forgetAnswer(): void {
    this.#row = null;
  }

  /** How things are, for the leader; they are said now. */
  toReportRow(mayHold: boolean, now: Now): ShareReportRow {
    this.#reportedAt ??= now.holderMs;
    const waitedMs = this.since === null || !mayHold ? null : now.monotonicMs - this.since;
    return { set: this.set, ...this.seat, waitedMs };
  }

  /** What its process hears. One deadline holds for all its locks, and is noted. */
  issueStatus(isEligible: boolean, now: Now): ShareStatus {
    const held = [...this.holds].flatMap(({ name, token, hold }) =>
      token !== null && hold?.isDraining === false && now.holderMs < endOf(hold) ? [{ name, token, hold }] : [],
    );
    if (held.length === 0) {
      const otherwise = isEligible ? this.#reason : "ineligible";
      const reason = [...this.holds].some(({ hold }) => hold?.isDraining === true) ? "draining" : otherwise;
      return { locks: [], remainingMs: 0, deadline: null, reason, isAnswered: this.#isAnswered };
    }
    const leftMs = held.reduce((least, { hold }) => Math.min(least, endOf(hold) - now.holderMs), Infinity);
    const deadline = monotonicMs(now.monotonicMs + leftMs);
    for (const { hold } of held) hold.toldUntil = monotonicMs(Math.max(hold.toldUntil ?? deadline, deadline));
    const locks = held.map(({ name, token, hold }) => ({ name, token, wanted: hold.isWanted }));
    return { locks, remainingMs: Math.floor(leftMs), deadline, reason: "holder", isAnswered: true };
  }

  get #isAnswered(): boolean {
    return this.#row !== null && this.#reportedAt !== null && (this.#answeredAt ?? -Infinity) >= this.#reportedAt;
  }

  get #reason(): ShareStatus["reason"] {
    if (this.#row === null) return "unknown";
    if (this.#row.refused) return "too-many-locks";
    return this.#row.of === null || this.#row.of === this.seat.of ? "waiting" : "other-size";
  }
}

export interface Hold {
  /** Null: kept for nobody. */
  client: string | null;
  /** N6: the leadership that has confirmed it by name, after so many answers. */
  confirmedBy: LeaderSession;
  confirmedAfter: number;
  /** It does not end before then, whatever that one says. */
  until: HolderMs;
  keptUntil: MonotonicMs | null;
  /** The last deadline that its process was told. */
  toldUntil: MonotonicMs | null;
  /** Its process has it as a part of this one. */
  readonly share: LocalShare | null;
  /** P2: the leader wants it back. */
  isWanted: boolean;
  /**
   * The pod became ineligible during this hold, so its client may already have sent a release. The hold never gets
   * another deadline, even if the pod becomes eligible again.
   */
  isDraining: boolean;
}

/** N1: when it ends, unless an answer prolongs it before. */
export function endOf({ until, confirmedBy, confirmedAfter }: Hold): HolderMs {
  return holderMs(Math.max(until, confirmedBy.renewals.after(confirmedAfter) ?? until));
}

/** The process that gets the lock. */
export interface LocalGrantee {
  readonly client: string;
  /** When it began to wait. */
  readonly since: MonotonicMs;
  /** It gets the lock as a part of this one; null: it has asked for the lock. */
  readonly share: LocalShare | null;
}

/** A process that waits for the lock or looks at it. */
interface Waiter {
  readonly wants: "lock" | "look";
  readonly since: MonotonicMs;
  /** When the leader was first told so; null: not yet. */
  reportedAt: HolderMs | null;
  /** It keeps its place in the queue but is passed over. */
  isSuspended: boolean;
}

export class LocalLock {
  readonly name: string;
  /** N7: the newest that this pod has had. */
  token: FencingToken | null = null;
  hold: Hold | null = null;
  /** When the last hold ended, and which leadership had confirmed that one. */
  ended: { readonly at: HolderMs; readonly confirmedBy: LeaderSession } | null = null;
  /** After a lapse, its process may still act by what it was told. Nobody here asks for the lock before then. */
  blockedUntil: MonotonicMs | null = null;
  /** The leader is to keep it for nobody until then. */
  keepUntil: MonotonicMs | null = null;
  /** What the leader has said: the pod that has it; null: nobody, or unknown. */
  holder: string | null = null;
  isKnown = false;
  isRefused = false;
  /** The newest ask that the leader had heard as it last said something of this lock. */
  answeredAt: HolderMs | null = null;
  version = 0;
  /** In the order in which they came. */
  readonly #waiters = new Map<string, Waiter>();

  constructor(name: string) {
    this.name = name;
  }

  /** Returns false if nothing has changed that the leader needs to know. */
  addWaiter(client: string, wants: Waiter["wants"], now: Now): boolean {
    const known = this.#waiters.get(client);
    if (known?.wants === wants) {
      if (!known.isSuspended) return false;
      known.isSuspended = false;
      if (this.first?.client !== client) return false;
      known.reportedAt = null;
      return true;
    }
    // Who looked before, and wants it now, is the last in line.
    this.#waiters.delete(client);
    this.#waiters.set(client, { wants, since: now.monotonicMs, reportedAt: null, isSuspended: false });
    return true;
  }

  /** Returns true if the client was first in the queue, which is the only one that the leader knows of. */
  suspend(client: string): boolean {
    const wasFirst = this.first?.client === client;
    const asker = this.#waiters.get(client);
    if (asker !== undefined) asker.isSuspended = true;
    return wasFirst;
  }

  removeWaiter(client: string): boolean {
    return this.#waiters.delete(client);
  }

  get hasWaiters(): boolean {
    return this.#waiters.size > 0;
  }

  /** The process that waits longest, and since when; null: none. */
  get first(): LocalGrantee | null {
    for (const [client, { wants, since, isSuspended }] of this.#waiters) {
      if (wants === "lock" && !isSuspended) return { client, since, share: null };
    }
    return null;
  }

  /** Null: no process has it. */
  get held(): LocalHold | null {
    const { name, token, hold } = this;
    if (token === null || hold === null || hold.client === null) return null;
    const { client, toldUntil, isDraining } = hold;
    return { name, askedAs: hold.share?.name ?? name, token, client, issuedDeadline: toldUntil, isDraining };
  }

  isBlocked(now: Now): boolean {
    return this.blockedUntil !== null && now.monotonicMs < this.blockedUntil;
  }

  /** The leader has heard that ask, and says who has the lock. True: for somebody this is the first answer. */
  applyUpdate({ holder, refused }: LockUpdateRow, heard: HolderMs | null): boolean {
    Object.assign(this, { holder, isKnown: !refused, isRefused: refused });
    const before = this.answeredAt ?? -Infinity;
    if (heard === null || heard <= before) return false;
    this.answeredAt = heard;
    return [...this.#waiters.values()].some(
      ({ reportedAt: saidAt }) => saidAt !== null && saidAt > before && saidAt <= heard,
    );
  }

  /** What its processes hear of it, but for the time that is left. */
  get news(): string {
    return `${this.holder} ${this.isKnown} ${this.isRefused} ${this.token} ${this.hold?.isWanted}`;
  }

  /** How things are, for the leader; they are said now. */
  toReportRow(talk: LeaderSession, isEligible: boolean, now: Now): LockReportRow {
    for (const asker of this.#waiters.values()) asker.reportedAt ??= now.holderMs;
    const { name, token, hold, ended, keepUntil } = this;
    const since = isEligible && !this.isBlocked(now) ? this.first?.since : undefined;
    return {
      name,
      token,
      held: hold !== null,
      renewed: (hold ?? ended)?.confirmedBy === talk,
      keepMs: keepUntil === null ? 0 : Math.max(0, keepUntil - now.monotonicMs),
      waitedMs: since === undefined ? null : now.monotonicMs - since,
      looks: this.#waiters.size > 0,
      ...(hold !== null && hold.share !== null && { seat: hold.share.seat }),
    };
  }

  /** What that process hears. A deadline that it is told is noted. */
  issueStatus(client: string, isEligible: boolean, now: Now): LockStatus {
    const hold = this.hold !== null && now.holderMs < endOf(this.hold) ? this.hold : null;
    const saidAt = this.#waiters.get(client)?.reportedAt ?? null;
    const isAnswered = hold !== null || (saidAt !== null && this.answeredAt !== null && this.answeredAt >= saidAt);
    const about = { holder: this.holder, client: hold?.client ?? null, isAnswered, version: this.version };
    if (hold === null || hold.client !== client || hold.isDraining) {
      const otherwise = isEligible ? this.#reason(hold, isAnswered) : "ineligible";
      const reason = hold?.client === client ? "draining" : otherwise;
      return { isLeader: false, token: null, remainingMs: 0, deadline: null, reason, ...about };
    }
    const leftMs = endOf(hold) - now.holderMs;
    const deadline = monotonicMs(now.monotonicMs + leftMs);
    hold.toldUntil = monotonicMs(Math.max(hold.toldUntil ?? deadline, deadline));
    return { isLeader: true, token: this.token, remainingMs: Math.floor(leftMs), deadline, reason: "holder", ...about };
  }

  /** It is that process's now. */
  acquire({ client, share }: LocalGrantee, isWanted: boolean, confirmedBy: LeaderSession, now: Now): void {
    const rest = { keptUntil: null, toldUntil: null, isWanted, isDraining: false };
    this.removeWaiter(client);
    const confirmedAfter = confirmedBy.renewals.count;
    this.hold = { client, until: now.holderMs, confirmedBy, confirmedAfter, share, ...rest };
    share?.holds.add(this);
  }

  end({ share, confirmedBy }: Hold, now: Now): void {
    share?.holds.delete(this);
    this.ended = { at: now.holderMs, confirmedBy };
    this.hold = null;
    this.holder = null;
    this.isKnown = false;
  }

  #reason(hold: Hold | null, isAnswered: boolean): LockReason {
    if (hold !== null) return hold.client === null ? "kept" : "other-process";
    // The refusal of an earlier request does not apply to this one: there may be room now.
    if (this.isRefused && isAnswered) return "too-many-locks";
    if (!this.isKnown) return "unknown";
    return this.holder === null ? "free" : "follower";
  }
}
