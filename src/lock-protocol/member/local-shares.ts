/** The shares that processes of this pod ask for, beside the locks that they ask for by name. */
import type { Now } from "../../base/types.ts";
import type { LockOutbox, ShareStatus } from "../effect.ts";
import type { LocalGrantee, LocalLock, ReportItem } from "./local-lock.ts";
import { LocalShare } from "./local-lock.ts";
import type { Assignee, LockUpdate, ShareReportRow } from "../message.ts";
import { readShareName, setOf, shareName } from "../name.ts";
import type { LeaderSession } from "./leader-session.ts";

export class LocalShares {
  readonly #shares = new Map<string, LocalShare>();
  /** Their processes ask no more. */
  readonly #left = new Set<LocalShare>();
  #isEligible = true;

  /** False: that is the name of a lock. */
  ask(
    name: string,
    client: string,
    wants: "lock" | "look",
    session: LeaderSession<ReportItem> | null,
    now: Now,
  ): boolean {
    const asked = readShareName(name);
    if (asked === null) return false;
    const key = keyOf(name, client);
    const share = this.#shares.get(key) ?? new LocalShare(name, asked.set, { client, of: asked.of });
    this.#shares.set(key, share);
    if (wants === "look") this.leave(name, client, session);
    else if (share.request(now)) session?.enqueue(share);
    return true;
  }

  /** It keeps what it has. */
  leave(name: string, client: string, session: LeaderSession<ReportItem> | null): void {
    const share = this.#shares.get(keyOf(name, client));
    if (share === undefined) return;
    this.#left.add(share);
    if (share.since === null) return;
    share.since = null;
    session?.enqueue(share);
  }

  /** The process that asks for a share with that lock in it; null: it does so no more. */
  granteeOf(lock: string, seat: Assignee, session: LeaderSession<ReportItem>): LocalGrantee | null {
    const name = shareName(lock.slice(0, lock.lastIndexOf("/")), seat.of);
    const key = keyOf(name, seat.client);
    const share = this.#shares.get(key) ?? new LocalShare(name, setOf(lock), seat);
    if (share.since !== null) return { client: seat.client, since: share.since, share };
    // The leader does not know it yet, or has missed it: else it would give the lock to that process again and again.
    this.#shares.set(key, share);
    this.#left.add(share);
    session.enqueue(share);
    return null;
  }

  /** Null if the client has no such share. */
  holdsOf(name: string, client: string): ReadonlySet<LocalLock> | null {
    return this.#shares.get(keyOf(name, client))?.holds ?? null;
  }

  /** Null: it has not asked for it. */
  issueStatus(name: string, client: string, now: Now): ShareStatus | null {
    return this.#shares.get(keyOf(name, client))?.issueStatus(this.#isEligible, now) ?? null;
  }

  applyUpdate({ shares = [], heard }: LockUpdate, outbox: LockOutbox): void {
    if (shares.length === 0) return;
    const rows = new Map(shares.map((row) => [row.set, row]));
    for (const share of this.#shares.values()) {
      const row = rows.get(share.set);
      const visibleState = row === undefined ? null : share.applyUpdate(row, heard);
      if (visibleState === "change") outbox.markChanged(share.name);
      if (visibleState === "answer") outbox.markAnswered(share.name);
    }
  }

  /** Whether their processes may get locks has changed: for those of one set, or for all. */
  requeue(session: LeaderSession<ReportItem> | null, set: string | null = null): void {
    for (const share of this.#shares.values()) if (set === null || share.set === set) session?.enqueue(share);
  }

  setEligible(isEligible: boolean, session: LeaderSession<ReportItem> | null, outbox: LockOutbox): void {
    this.#isEligible = isEligible;
    this.requeue(session);
    for (const { name } of this.#shares.values()) outbox.markChanged(name);
  }

  /** There is no leader who could say again what was said. */
  clearResponses(outbox: LockOutbox): void {
    for (const share of this.#shares.values()) {
      share.clearResponse();
      outbox.markChanged(share.name);
    }
  }

  /**
   * @param blocked locks under which a process of this pod may still act by what it was told: it cannot get them again
   * yet, so nobody here asks for a share with them
   */
  toReportRows(
    items: readonly ReportItem[],
    blocked: Iterable<{ readonly name: string }>,
    now: Now,
  ): readonly ShareReportRow[] {
    const sets = new Set([...blocked].map(({ name }) => setOf(name)));
    const shares = items.filter((item) => item instanceof LocalShare);
    return shares.map((share) => share.toReportRow(this.#isEligible && !sets.has(share.set), now));
  }

  /** Forgets those that have nothing and do not ask, once the leader knows. */
  prune(session: LeaderSession<ReportItem> | null): void {
    for (const share of this.#left) {
      const isBack = share.since !== null;
      if (!isBack && (share.holds.size > 0 || session?.isSynced(share) === false)) continue;
      this.#left.delete(share);
      if (!isBack) this.#shares.delete(keyOf(share.name, share.client));
    }
  }
}

function keyOf(name: string, client: string): string {
  return `${client} ${name}`;
}
