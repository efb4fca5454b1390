/**
 * What each message must look like, field by field, as the state in src/schemas. The entries of an append follow each
 * other without a gap.
 */
import * as v from "valibot";
import { MAX_APPEND_ENTRIES, MAX_GROUP_LEASE_DURATION_MS, MAX_LEASE_DURATION_MS, MAX_MEMBERS } from "../base/limits.ts";
import { namedLockTtlMs } from "../lease/timing.ts";
import type { PeerMessage } from "../ports/transport.ts";
import type { AppendReply, AppendRequest, InstallSnapshot } from "../raft/message.ts";
import type { Schema } from "../schemas/state.ts";
import * as state from "../schemas/state.ts";
import { lockAsk, lockTable, lockTell } from "./lock-schemas.ts";
import { durationUpTo, word } from "./time-schemas.ts";

const { coreSnapshot, count, entry, entryIndex, groupIdSchema, index, list } = state;
const { liveTerm, memberId, memberSchema, snapshot, term } = state;

const integer = v.custom<number>((value) => Number.isSafeInteger(value), "must be an integer");
const flag = v.boolean();

const spanMs = durationUpTo(MAX_LEASE_DURATION_MS);

/** D of a leader: above 0, or no promise could be made of it. */
const leaseMs = v.pipe(
  spanMs,
  v.check((value) => value > 0, "must be a lease duration in ms, above 0"),
);

const leaseTerms = {
  leaseDurationMs: leaseMs,
  longGrantsMs: v.exactOptional(durationUpTo(namedLockTtlMs(MAX_LEASE_DURATION_MS))),
};

const appendRequest: Schema<AppendRequest> = v.pipe(
  v.object({
    kind: v.literal("appendRequest"),
    term: liveTerm,
    round: count,
    prevIndex: index,
    prevTerm: term,
    entries: list(entry, 0, MAX_APPEND_ENTRIES),
    commitIndex: index,
    ...leaseTerms,
    holding: v.nullable(entryIndex),
    ineligible: v.exactOptional(list(memberId, 0, MAX_MEMBERS)),
  }),
  v.check(isContiguous, "must have entries that follow prevIndex without a gap"),
  v.check(hasRisingTerms, "must have entries whose terms rise from prevTerm to the term of the leader"),
);

const appendReply: Schema<AppendReply> = v.object({
  kind: v.literal("appendReply"),
  term,
  round: count,
  accepted: flag,
  matchIndex: index,
  eligible: flag,
  asking: flag,
  named: v.exactOptional(v.literal(true)),
  priority: integer,
  leaving: flag,
  groupLeaseLeftMs: durationUpTo(MAX_GROUP_LEASE_DURATION_MS),
  tokenCeiling: v.exactOptional(count),
  word,
});

const installSnapshot: Schema<InstallSnapshot> = v.pipe(
  v.object({
    kind: v.literal("installSnapshot"),
    term: liveTerm,
    round: count,
    snapshot: coreSnapshot,
    ...leaseTerms,
    holding: v.nullable(entryIndex),
  }),
  v.check(
    (message) => message.snapshot.term <= message.term,
    "must not have a snapshot of a later term than the leader",
  ),
);

/** A schema per kind: a kind that is added to the port does not compile until it has one. */
export const MESSAGE_SCHEMAS: {
  readonly [Kind in PeerMessage["kind"]]: Schema<Extract<PeerMessage, { readonly kind: Kind }>>;
} = {
  preVoteRequest: v.object({
    kind: v.literal("preVoteRequest"),
    term: liveTerm,
    lastIndex: index,
    lastTerm: term,
    priority: integer,
  }),
  preVoteReply: v.object({ kind: v.literal("preVoteReply"), term, granted: flag }),
  voteRequest: v.object({ kind: v.literal("voteRequest"), term: liveTerm, lastIndex: index, lastTerm: term }),
  voteReply: v.object({ kind: v.literal("voteReply"), term, granted: flag, remainingMs: spanMs }),
  appendRequest,
  appendReply,
  installSnapshot,
  handover: v.object({
    kind: v.literal("handover"),
    term: liveTerm,
    round: count,
    lastIndex: index,
    leaseLeftMs: spanMs,
    word,
  }),
  lockAsk,
  lockTell,
  lockTable,
  joinRequest: v.object({ kind: v.literal("joinRequest") }),
  joinElsewhere: v.object({ kind: v.literal("joinElsewhere"), leader: memberSchema }),
  joinAccepted: v.object({ kind: v.literal("joinAccepted"), snapshot }),
  removed: v.object({ kind: v.literal("removed"), groupId: groupIdSchema, member: memberId }),
};

/** Raft paper, 5.3: an append carries the entries right after `prevIndex`. */
function isContiguous({ prevIndex, entries }: AppendRequest): boolean {
  return entries.every((each, at) => each.index === prevIndex + 1 + at);
}

/** Raft paper, 5.3: terms never fall along a log, and no leader has an entry of a later term. */
function hasRisingTerms({ term: leaderTerm, prevTerm, entries }: AppendRequest): boolean {
  let lastTerm: number = prevTerm;
  for (const each of entries) {
    if (each.term < lastTerm) return false;
    lastTerm = each.term;
  }
  return lastTerm <= leaderTerm;
}
