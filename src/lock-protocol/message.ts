/**
 * What members say to each other of named locks (docs/internals/named-locks.md). A row says how things are, not what to
 * do, and is said until the other side has confirmed it: so a message may be lost, late or repeated.
 *
 * Only peers of revision 2 get them, and those of revision 3 what is about shares. They carry spans, never instants.
 */
import { unreachable } from "../base/assert.ts";
import type { FencingToken, HolderMs, Member, Term } from "../base/types.ts";
import type { OriginTimestamp } from "../raft/message.ts";

/** A process that asks for a share of a set, and into how many locks it wants the set to be shared out. */
export interface Assignee {
  /** The name that the process gives itself; "" for those without one. */
  readonly client: string;
  readonly of: number;
}

/** A member to its leader, in the term and after the round that it last heard. One at a time is under way. */
export interface LockReport {
  readonly kind: "lockAsk";
  readonly term: Term;
  /** The newest round heard in this term: it tells leaderships of one term apart. */
  readonly round: number;
  /** The newest tell of this leadership up to which none is missing; 0: none yet. */
  readonly heard: number;
  /** A `lockTell` that answers it renews what this member holds, from this moment on (N1). */
  readonly word: OriginTimestamp;
  /** What may be left of answers of earlier terms, by this voter's promises to their leaders, in ms (N5). */
  readonly promisedMs: number;
  /** What has changed; all that there is, for a new leader. At most MAX_LOCK_ROWS, each name once. */
  readonly rows: readonly LockReportRow[];
  /** Revision 3. The same for shares. Together with `rows`, at most MAX_LOCK_ROWS. */
  readonly shares?: readonly ShareReportRow[];
}

export interface ShareReportRow extends Assignee {
  /** See `setOf`. */
  readonly set: string;
  /** For how long the process has asked for a share, in ms; null: it asks for none any more. */
  readonly waitedMs: number | null;
}

export interface LockReportRow {
  /** See `isLockName`. */
  readonly name: string;
  /** The newest token that this process of the member has had for this lock; null: none. */
  readonly token: FencingToken | null;
  /** It has the lock under that token. False: given back, or lapsed. */
  readonly held: boolean;
  /** This leadership has renewed that hold: so the leader knows that nobody has had the lock since. */
  readonly renewed: boolean;
  /** Given back, but nobody is to have the lock for so long, in ms. 0 nearly always, and while it is held. */
  readonly keepMs: number;
  /** For how long the process of its pod has waited that waits longest, in ms; null: nobody does. */
  readonly waitedMs: number | null;
  /** Wants to know who has the lock, also where nobody waits. */
  readonly looks: boolean;
  /** Revision 3. Who holds it as a part of a share; missing: who holds it has asked for this lock. */
  readonly seat?: Assignee;
}

/** The leader to a member. It answers a `lockAsk` or a heartbeat's reply, or comes when the member gets a lock. */
export interface LockUpdate {
  readonly kind: "lockTell";
  readonly term: Term;
  /** The first round of this leadership. What another one has confirmed is not renewed by it (N6). */
  readonly firstRound: number;
  /** Tells of this leadership to this member are counted; one without rows has the number of the one before. */
  readonly number: number;
  /** The rows contain all that is new since the tell of this number: `number` - 1, unless one was lost. */
  readonly since: number;
  /** When the newest `lockAsk` was said that the leader has taken in, by the receiver's word in it; null: none. */
  readonly heard: HolderMs | null;
  /** The newest one of the receiver's that the leader has heard, in a `lockAsk` or in a heartbeat's reply. */
  readonly word: OriginTimestamp;
  /** For so long after that word the receiver has its locks, in ms (N1, N3). */
  readonly goodForMs: number;
  /**
   * What may be left of answers of earlier terms, in ms; null: the leader does not know yet. The receiver tells the
   * next leader, to whom a voter may report that has come since (N5).
   */
  readonly closedMs: number | null;
  /** At most MAX_LOCK_ROWS, each name once. */
  readonly rows: readonly LockUpdateRow[];
  /** Revision 3. Sets of which the receiver asks for a share. Together with `rows`, at most MAX_LOCK_ROWS. */
  readonly shares?: readonly ShareUpdateRow[];
}

export interface ShareUpdateRow {
  readonly set: string;
  /** Into how many locks it is shared out. Who wants another number gets nothing; null: it is not shared out yet. */
  readonly of: number | null;
  /** The group has no room for so many locks (MAX_LOCKS). */
  readonly refused: boolean;
}

export interface LockUpdateRow {
  readonly name: string;
  /** The pod that has the lock; null: nobody. */
  readonly holder: string | null;
  /** The receiver has it under this token; null: it has not. */
  readonly token: FencingToken | null;
  /** The group has no room for another lock (MAX_LOCKS). */
  readonly refused: boolean;
  /** Revision 3. Who of the receiver has it as a part of a share; missing: who has asked for this lock. */
  readonly seat?: Assignee;
  /** Revision 3. P2: the receiver is to give it back when that suits. */
  readonly wanted?: true;
}

/** A leader to its successor, right behind the `handover`: the whole table, in parts. */
export interface LockTableChunk {
  readonly kind: "lockTable";
  readonly term: Term;
  /** The sender's last round, as the `handover` has it. */
  readonly round: number;
  /** From 0, of `parts`. */
  readonly part: number;
  readonly parts: number;
  /** For how long nobody gets what no member has reported (N5), in ms; null: nobody knows yet. */
  readonly closedMs: number | null;
  /** Processes of members that the rows of this part name, by their place in this list. At most MAX_LOCK_PEERS. */
  readonly peers: readonly LockTablePeer[];
  /** At most MAX_LOCK_ROWS, each name once in all parts. */
  readonly rows: readonly LockTableRow[];
}

export interface LockTablePeer {
  readonly member: Member;
  /** As its words have it: of which process (N8). */
  readonly life: number;
}

export interface LockTableRow {
  readonly name: string;
  /** Null: nobody has it. */
  readonly holder: LockTableHolder | null;
  /** The pod that gave it back last and wanted it kept, and for how long nobody is to have it; null: no such wish. */
  readonly kept: { readonly by: string; readonly forMs: number } | null;
  /** Those that wait longest, in that order, at most MAX_LOCK_HEADS. The successor hears of all soon. */
  readonly waiting: readonly { readonly peer: number; readonly waitedMs: number }[];
}

export interface LockTableHolder {
  readonly peer: number;
  readonly token: FencingToken;
  /** Revision 3. Null: who has it has asked for this lock. Missing: the sender does not know. */
  readonly seat?: Assignee | null;
}

export type LockMessage = LockReport | LockUpdate | LockTableChunk;

/** The same, for a peer of revision 2. It knows locks alone, and who has one of a share keeps it. */
export function withoutShares(message: LockMessage): LockMessage {
  switch (message.kind) {
    case "lockAsk": {
      const { shares: _, ...known } = message;
      return { ...known, rows: message.rows.map(({ seat: __, ...row }) => row) };
    }
    case "lockTell": {
      const { shares: _, ...known } = message;
      return { ...known, rows: message.rows.map(({ seat: __, wanted: ___, ...row }) => row) };
    }
    case "lockTable":
      return { ...message, rows: message.rows.map((row) => ({ ...row, holder: holderWithoutSeat(row.holder) })) };
    default:
      return unreachable(message);
  }
}

function holderWithoutSeat(holder: LockTableHolder | null): LockTableHolder | null {
  return holder === null ? null : { peer: holder.peer, token: holder.token };
}

export function isLockMessage(message: { readonly kind: string }): message is LockMessage {
  return message.kind === "lockAsk" || message.kind === "lockTell" || message.kind === "lockTable";
}
