/** Concise builders for log entries, hard states, configurations and membership changes. */
import { holderMs, logIndex, monotonicMs, type Now, term } from "../../src/base/types.ts";
import type { HardState, MemberChange } from "../../src/core/raft/effect.ts";
import type {
  ClaimEntry,
  ConfigEntry,
  Configuration,
  Entry,
  NoopEntry,
  ReleaseEntry,
} from "../../src/core/raft/entry.ts";
import type { LogBase } from "../../src/core/raft/log.ts";
import { memberAt } from "./cluster.ts";

export function noop(index: number, entryTerm: number): NoopEntry {
  return { kind: "noop", index: logIndex(index), term: term(entryTerm) };
}

export function claim(index: number, entryTerm: number, position: number): ClaimEntry {
  return { kind: "claim", index: logIndex(index), term: term(entryTerm), holder: memberAt(position) };
}

export function release(index: number, entryTerm: number, claimIndex: number): ReleaseEntry {
  return { kind: "release", index: logIndex(index), term: term(entryTerm), claim: logIndex(claimIndex) };
}

export function config(index: number, entryTerm: number, configuration: Configuration): ConfigEntry {
  return { kind: "config", index: logIndex(index), term: term(entryTerm), configuration };
}

/** A log with these terms, from index 1, as in the figures of the Raft paper. */
export function logOf(...terms: readonly number[]): readonly Entry[] {
  return terms.map((entryTerm, position) => noop(position + 1, entryTerm));
}

export function termsOf(entries: readonly Entry[]): readonly number[] {
  return entries.map((entry) => entry.term);
}

export function configurationOf(voters: readonly number[], learners: readonly number[] = []): Configuration {
  return { voters: voters.map((position) => memberAt(position)), learners: learners.map((at) => memberAt(at)) };
}

/** Members 0 … size − 1, all of them voters. */
export function votersOf(size: number): Configuration {
  return configurationOf([...Array(size).keys()]);
}

/** The base of a log; by default, the state at bootstrap. */
export function baseOf(configuration: Configuration, index = 0, baseTerm = 0): LogBase {
  return { index: logIndex(index), term: term(baseTerm), configuration };
}

export function hardStateOf(atTerm: number, votedFor: number | null = null, largestPromiseMs = 0): HardState {
  return { term: term(atTerm), votedFor: votedFor === null ? null : memberAt(votedFor).id, largestPromiseMs };
}

/** A reading of both clocks. The holder clock equals the monotonic clock by default. */
export function nowOf(ms: number, holder = ms): Now {
  return { monotonicMs: monotonicMs(ms), holderMs: holderMs(holder) };
}

export const add = (position: number): MemberChange => ({ kind: "addLearner", member: memberAt(position) });
export const promote = (position: number): MemberChange => ({ kind: "promote", id: memberAt(position).id });
export const demote = (position: number): MemberChange => ({ kind: "demote", id: memberAt(position).id });
export const remove = (position: number): MemberChange => ({ kind: "remove", id: memberAt(position).id });
