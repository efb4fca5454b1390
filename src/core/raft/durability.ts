/** Implements the rules in effect.ts on what must be durable before a message is sent. */
import { logIndex } from "../../base/types.ts";
import type { Effects, HardState } from "./effect.ts";
import type { AppendReply, AppendRequest, Message } from "./message.ts";

/** The writes of one step. */
export type Writes = Pick<Effects, "persist" | "snapshot">;

/**
 * Whether all messages must wait for the unsynced writes, because a crash could lose the term, the vote or the promise.
 *
 * @param durable the hard state on the disk
 */
export function blocksMessages(durable: HardState, unsynced: readonly Writes[], requiredPromiseMs: number): boolean {
  const isInsufficient = ({ term, votedFor, largestPromiseMs }: HardState): boolean =>
    term !== durable.term || votedFor !== durable.votedFor || largestPromiseMs < requiredPromiseMs;
  // A crash can leave any of these states on the disk.
  return isInsufficient(durable) || unsynced.some(({ persist }) => isInsufficient(persist?.hardState ?? durable));
}

/**
 * Returns the part of a message that may be sent while log writes are in progress, which is the message itself if it
 * depends on none of them. The rest of an append or a reply still renews the lease.
 *
 * @param unsynced the writes that are not yet durable, in order
 * @param voters the number of voters, or the smaller number during a change
 * @param snapshotIndex an index that a durable snapshot covers
 */
export function durablePart(message: Message, unsynced: readonly Writes[], voters: number, snapshotIndex = 0): Message {
  if (message.kind === "appendRequest") return withoutUnsyncedEntries(message, unsynced, voters);
  if (message.kind !== "appendReply" || !message.accepted) return message;
  return upToDurableIndex(message, unsynced, snapshotIndex);
}

/**
 * Returns one message that replaces two consecutive ones to the same member, of which the first was sent only in part.
 * Every append repeats the unacknowledged entries, but a reply may acknowledge less than the one before it.
 */
export function supersede(earlier: Message, later: Message): Message {
  if (earlier.kind !== "appendReply" || later.kind !== "appendReply") return later;
  if (!later.accepted || later.term !== earlier.term) return later;
  const matchIndex = logIndex(Math.max(earlier.matchIndex, later.matchIndex));
  return { ...later, round: Math.max(earlier.round, later.round), matchIndex };
}

/**
 * A leader may send entries while it writes them (dissertation, 10.2.1), except for those whose loss in a crash could
 * block elections. A voter with a configuration that the leader has lost might no longer count as a voter. With two
 * voters, any entry could survive only on the other one, which may be leaving the group.
 */
function withoutUnsyncedEntries(request: AppendRequest, unsynced: readonly Writes[], voters: number): AppendRequest {
  for (const { persist } of unsynced) {
    const first = persist?.entries.find(({ kind }) => kind === "config" || voters <= 2);
    if (first === undefined) continue;
    const entries = request.entries.filter(({ index }) => index < first.index);
    return entries.length === request.entries.length ? request : { ...request, entries };
  }
  return request;
}

function upToDurableIndex(reply: AppendReply, unsynced: readonly Writes[], snapshotIndex: number): AppendReply {
  let durableIndex = Infinity;
  for (const { persist, snapshot } of unsynced) {
    // A snapshot may replace a log that conflicts with the leader's at any index after the previous snapshot.
    if (snapshot !== null) durableIndex = Math.min(durableIndex, snapshotIndex);
    // A truncation is always followed by the entry that caused it.
    const first = persist?.entries[0];
    if (first !== undefined) durableIndex = Math.min(durableIndex, first.index - 1);
  }
  return reply.matchIndex <= durableIndex ? reply : { ...reply, matchIndex: logIndex(durableIndex) };
}
