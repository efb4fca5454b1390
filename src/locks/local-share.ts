/** What one process of this pod has of a set, and what the leader has said to its question. */
import { type HolderMs, holderMs, type MonotonicMs, monotonicMs, type Now } from "../base/types.ts";
import type { ShareStatus } from "./effect.ts";
import { endOf, type LocalLock } from "./local-lock.ts";
import type { Assignee, ShareReportRow, ShareUpdateRow } from "./message.ts";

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
