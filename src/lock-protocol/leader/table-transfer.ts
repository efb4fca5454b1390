/**
 * The table on its way from a leader to its successor, in parts. It comes right behind the `handover`, and may be lost:
 * then the successor does as if it had been elected.
 */
import { MAX_TRANSFERRED_WAITERS, MAX_LOCK_PEERS, MAX_LOCK_ROWS } from "../../base/limits.ts";
import { present } from "../../base/assert.ts";
import { monotonicMs, type MonotonicMs, type Now, type Term } from "../../base/types.ts";
import type { LockTableHolder, LockTablePeer as PartPeer, LockTableChunk as Part, LockTableRow } from "../message.ts";
import type { MemberSession } from "./member-session.ts";
import type { Grantee } from "./lock-set.ts";
import type { LockEntry, LockTable } from "./lock-table.ts";

/**
 * @param closedUntil see Closing; null: no majority has reported yet
 * @returns nothing where it would name more processes than a group can have: then it is as if it were lost
 */
export function writeTable(
  table: LockTable,
  closedUntil: MonotonicMs | null,
  from: { readonly term: Term; readonly round: number },
  now: Now,
): readonly Part[] {
  const locks = [...table.locks].filter(({ holder, kept, interests }) => holder ?? kept ?? interests.size > 0);
  const parts = Math.max(1, Math.ceil(locks.length / MAX_LOCK_ROWS));
  const closedMs = closedUntil === null ? null : Math.max(0, closedUntil - now.monotonicMs);
  const messages = Array.from({ length: parts }, (_, part): Part => {
    const rowsOfPart = locks.slice(part * MAX_LOCK_ROWS, (part + 1) * MAX_LOCK_ROWS);
    return { kind: "lockTable", ...from, part, parts, closedMs, ...writeRows(rowsOfPart, now) };
  });
  return messages.some(({ peers }) => peers.length > MAX_LOCK_PEERS) ? [] : messages;
}

function writeRows(locks: readonly LockEntry[], now: Now): Pick<Part, "peers" | "rows"> {
  const peers = new Map<MemberSession, number>();
  const placeOf = (peer: MemberSession): number => {
    const place = peers.get(peer) ?? peers.size;
    peers.set(peer, place);
    return place;
  };
  const rows = locks.map(({ name, holder, token, kept, interests }): LockTableRow => {
    const waiting = [...interests].flatMap(([peer, since]) => (since === null ? [] : [{ peer, since }]));
    const heads = waiting.toSorted((a, b) => a.since - b.since).slice(0, MAX_TRANSFERRED_WAITERS);
    return {
      name,
      holder: holder === null || token === null ? null : { peer: placeOf(holder.peer), token, ...seatOf(holder) },
      kept: kept === null ? null : { by: kept.by, forMs: Math.max(0, kept.until - now.monotonicMs) },
      waiting: heads.map(({ peer, since }) => ({ peer: placeOf(peer), waitedMs: now.monotonicMs - since })),
    };
  });
  return { peers: [...peers.keys()].map(({ member, bootId: life }) => ({ member, life })), rows };
}

function seatOf({ seat }: Grantee): Pick<LockTableHolder, "seat"> {
  return seat === undefined ? {} : { seat };
}

/** What has come of the newest table. */
export class TableAssembler {
  #parts: (Part | undefined)[] = [];

  take(part: Part): void {
    const known = this.#parts.find((each) => each !== undefined);
    const isNewer =
      known === undefined || part.term > known.term || (part.term === known.term && part.round > known.round);
    if (isNewer) this.#parts = Array.from({ length: part.parts });
    else if (part.term !== known.term || part.round !== known.round || part.parts !== known.parts) return;
    if (part.part < part.parts) this.#parts[part.part] = part;
  }

  /** All parts of the table that the leader of that round has left; null: some are missing. */
  complete(term: Term, round: number): readonly Part[] | null {
    const parts = this.#parts.filter((part) => part !== undefined);
    const [first] = parts;
    if (first === undefined || first.term !== term || first.round !== round) return null;
    return parts.length === first.parts ? parts : null;
  }
}

/** Fills an empty table. The peer that a row names is in the list of its part: the codec has checked that. */
export function readTable(
  parts: readonly Part[],
  table: LockTable,
  peerOf: (from: PartPeer) => MemberSession,
  now: Now,
): void {
  for (const part of parts) {
    const peers = part.peers.map(peerOf);
    const at = (place: number): MemberSession => present(peers[place], "a row names a peer of its part");
    for (const { name, holder, kept, waiting } of part.rows) {
      // A lock that was only watched is added when a watcher reports it. Otherwise it would occupy the table for good.
      if (holder === null && kept === null && waiting.length === 0) continue;
      const lock = table.add(name);
      if (holder !== null) table.hold(lock, { peer: at(holder.peer), seat: holder.seat }, holder.token, null);
      if (kept !== null) table.keep(lock, kept.by, monotonicMs(now.monotonicMs + kept.forMs));
      for (const { peer, waitedMs } of waiting) {
        table.interest(lock, at(peer), monotonicMs(now.monotonicMs - waitedMs), now);
      }
    }
  }
}
