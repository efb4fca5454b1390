/** Concise builders for Raft messages. Omitted fields get neutral defaults. */
import { holderMs, logIndex, term } from "../../src/base/types.ts";
import type { CoreSnapshot, Entry } from "../../src/core/raft/entry.ts";
import type {
  AppendReply,
  AppendRequest,
  Handover,
  InstallSnapshot,
  Message,
  PreVoteReply,
  PreVoteRequest,
  VoteReply,
  VoteRequest,
  OriginTimestamp,
} from "../../src/core/raft/message.ts";
import { D } from "./timing.ts";

/** The Raft message kinds. The transport has others, which never reach a core. */
export const MESSAGE_KINDS = [
  "preVoteRequest",
  "preVoteReply",
  "voteRequest",
  "voteReply",
  "appendRequest",
  "appendReply",
  "installSnapshot",
  "handover",
] as const satisfies readonly Message["kind"][];

export function preVoteRequest(atTerm: number, lastIndex = 0, lastTerm = 0, priority = 0): PreVoteRequest {
  const last = { lastIndex: logIndex(lastIndex), lastTerm: term(lastTerm) };
  return { kind: "preVoteRequest", term: term(atTerm), ...last, priority };
}

export function preVoteReply(atTerm: number, granted: boolean): PreVoteReply {
  return { kind: "preVoteReply", term: term(atTerm), granted };
}

export function voteRequest(atTerm: number, lastIndex = 0, lastTerm = 0): VoteRequest {
  return { kind: "voteRequest", term: term(atTerm), lastIndex: logIndex(lastIndex), lastTerm: term(lastTerm) };
}

export function voteReply(atTerm: number, granted: boolean, remainingMs = 0): VoteReply {
  return { kind: "voteReply", term: term(atTerm), granted, remainingMs };
}

export interface AppendFields {
  readonly round?: number;
  readonly prevIndex?: number;
  readonly prevTerm?: number;
  readonly entries?: readonly Entry[];
  readonly commitIndex?: number;
  readonly leaseDurationMs?: number;
  readonly holding?: number | null;
}

export function appendRequest(atTerm: number, fields: AppendFields = {}): AppendRequest {
  const { holding = null } = fields;
  return {
    kind: "appendRequest",
    term: term(atTerm),
    round: fields.round ?? 1,
    prevIndex: logIndex(fields.prevIndex ?? 0),
    prevTerm: term(fields.prevTerm ?? 0),
    entries: fields.entries ?? [],
    commitIndex: logIndex(fields.commitIndex ?? 0),
    leaseDurationMs: fields.leaseDurationMs ?? D,
    holding: holding === null ? null : logIndex(holding),
    ineligible: [],
  };
}

export function installSnapshot(atTerm: number, snapshot: CoreSnapshot, round = 1): InstallSnapshot {
  return { kind: "installSnapshot", term: term(atTerm), round, snapshot, leaseDurationMs: D, holding: null };
}

export interface AppendReplyFields {
  readonly round?: number;
  readonly accepted?: boolean;
  readonly matchIndex?: number;
  readonly eligible?: boolean;
  readonly priority?: number;
  readonly wantsLock?: boolean;
  readonly hasClientId?: true;
  readonly leaving?: boolean;
  readonly groupLeaseLeftMs?: number;
  readonly tokenCeiling?: number;
  readonly origin?: OriginTimestamp;
}

export function appendReply(atTerm: number, fields: AppendReplyFields = {}): AppendReply {
  return {
    kind: "appendReply",
    term: term(atTerm),
    round: fields.round ?? 1,
    accepted: fields.accepted ?? true,
    matchIndex: logIndex(fields.matchIndex ?? 0),
    eligible: fields.eligible ?? true,
    wantsLock: fields.wantsLock ?? false,
    ...(fields.hasClientId === undefined ? {} : { hasClientId: fields.hasClientId }),
    priority: fields.priority ?? 0,
    leaving: fields.leaving ?? false,
    groupLeaseLeftMs: fields.groupLeaseLeftMs ?? 0,
    tokenCeiling: fields.tokenCeiling ?? 0,
    origin: fields.origin ?? originAt(0),
  };
}

/** An origin timestamp. The default boot ID is that of a test core, whose seed is 1. */
export function originAt(ms: number, bootId = 1): OriginTimestamp {
  return { bootId, at: holderMs(ms) };
}

export function handover(atTerm: number, fields: Partial<Omit<Handover, "kind" | "term">> = {}): Handover {
  const { round = 1, lastIndex = logIndex(0), leaseLeftMs = 0, origin = originAt(0) } = fields;
  return { kind: "handover", term: term(atTerm), round, lastIndex, leaseLeftMs, origin };
}
