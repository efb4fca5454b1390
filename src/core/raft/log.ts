/**
 * The in-memory Raft log: the entries after the latest snapshot (the *base*), and the configuration that they define.
 *
 * Indexes are contiguous from the base, and terms never decrease. Committed entries are never truncated; the caller
 * asserts this, because the log does not know the commit index. Compaction never changes the configuration.
 */
import { assert, present } from "../../base/assert.ts";
import { MAX_NAME_LENGTH } from "../../base/limits.ts";
import { type LogIndex, logIndex, type Member, type MemberId, type Term } from "../../base/types.ts";
import { allMembers, type Configuration, type Entry, type ReleaseEntry } from "./entry.ts";

export interface LogBase {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: Configuration;
}

export class RaftLog {
  #base: LogBase;
  #entries: Entry[] = [];
  #lastRelease: ReleaseEntry | null = null;
  #configuration: Configuration;
  #configurationIndex: LogIndex;
  #votersIndex: LogIndex;
  #voterIds: readonly MemberId[];
  #members: readonly Member[];
  /** Has a key for each member; see `joinOrderOf`. */
  #joinOrder: ReadonlyMap<MemberId, number>;

  constructor(base: LogBase, entries: readonly Entry[]) {
    this.#base = base;
    this.#configuration = base.configuration;
    this.#configurationIndex = base.index;
    this.#votersIndex = base.index;
    this.#voterIds = voterIdsOf(base.configuration);
    this.#members = allMembers(base.configuration);
    this.#joinOrder = new Map(this.#members.map(({ id }) => [id, 0]));
    for (const entry of entries) this.append(entry);
  }

  get baseIndex(): LogIndex {
    return this.#base.index;
  }

  get lastIndex(): LogIndex {
    return logIndex(this.#base.index + this.#entries.length);
  }

  get lastTerm(): Term {
    return this.#entries.at(-1)?.term ?? this.#base.term;
  }

  /** The latest appended configuration, committed or not (dissertation, 4.1). */
  get configuration(): Configuration {
    return this.#configuration;
  }

  /** The index of the entry that contains `configuration`, or the base index if the snapshot contains it. */
  get configurationIndex(): LogIndex {
    return this.#configurationIndex;
  }

  /** The index at which the current set of voters took effect. May be too high after a truncation. */
  get votersIndex(): LogIndex {
    return this.#votersIndex;
  }

  /** The voters and learners of `configuration`. */
  get members(): readonly Member[] {
    return this.#members;
  }

  /** Whether `configuration` includes the member. */
  hasMember(id: MemberId): boolean {
    return this.#joinOrder.has(id);
  }

  /**
   * The index at which the member first appeared in this log, or 0 if the log started with it. A node therefore knows
   * the order of the members that joined after it.
   */
  joinOrderOf(id: MemberId): number {
    return this.#joinOrder.get(id) ?? 0;
  }

  /** The voters of `configuration`. The array keeps its identity until the configuration changes. */
  get voterIds(): readonly MemberId[] {
    return this.#voterIds;
  }

  /** Returns null if the index is before the base or after the last entry. */
  termAt(index: LogIndex): Term | null {
    if (index === this.#base.index) return this.#base.term;
    return this.#at(index)?.term ?? null;
  }

  entryAt(index: LogIndex): Entry {
    return present(this.#at(index), "the entry is in the log");
  }

  /** Returns up to `limit` entries starting at `from`, within `maxCharacters`. The first entry is always included. */
  slice(from: LogIndex, limit: number, maxCharacters: number): readonly Entry[] {
    assert(from > this.#base.index, "a slice begins after the base");
    const start = from - this.#base.index - 1;
    const batch = this.#entries.slice(start, start + limit);
    let characters = 0;
    const overflowAt = batch.findIndex((entry, at) => (characters += estimateLength(entry)) > maxCharacters && at > 0);
    return overflowAt < 0 ? batch : batch.slice(0, overflowAt);
  }

  append(entry: Entry): void {
    assert(entry.index === this.lastIndex + 1, "entries are contiguous");
    assert(entry.term >= this.lastTerm, "terms in the log never decrease");
    this.#entries.push(entry);
    if (entry.kind === "release") this.#lastRelease = entry;
    if (entry.kind === "config") this.#configure(entry.configuration, entry.index);
  }

  truncateAfter(index: LogIndex): void {
    assert(index >= this.#base.index, "a truncation does not reach into the snapshot");
    this.#entries.length = index - this.#base.index;
    this.#lastRelease = this.#entries.findLast((entry) => entry.kind === "release") ?? null;
    const latest = this.configurationAt(this.lastIndex);
    this.#configure(latest.configuration, latest.index);
  }

  /** Returns the newest configuration at or before `index`, and the index of its entry. */
  configurationAt(index: LogIndex): { readonly configuration: Configuration; readonly index: LogIndex } {
    const entry = this.#entries.findLast((each) => each.kind === "config" && each.index <= index);
    return entry?.kind === "config" ? entry : { configuration: this.#base.configuration, index: this.#base.index };
  }

  /** Discards the entries up to `base`, which must be a snapshot of this log. */
  compactTo(base: LogBase): void {
    assert(this.termAt(base.index) === base.term, "a log is compacted at one of its own entries");
    this.#entries = this.#entries.slice(base.index - this.#base.index);
    if (this.#lastRelease !== null && this.#lastRelease.index <= base.index) this.#lastRelease = null;
    this.#base = base;
  }

  /** Discards the whole log in favor of a snapshot that does not match it (Raft paper, figure 13, step 7). */
  resetTo(base: LogBase): void {
    this.#entries = [];
    this.#lastRelease = null;
    this.#base = base;
    this.#configure(base.configuration, base.index);
  }

  /** The newest uncompacted release, or null. It is cached, because the log grows with the number of job records. */
  get lastRelease(): ReleaseEntry | null {
    return this.#lastRelease;
  }

  /** Returns the first index with the same term as `index`, for the hint in a rejected append (Raft paper, 5.3). */
  firstIndexOfTermAt(index: LogIndex): LogIndex {
    const term = this.termAt(index);
    let first = index;
    while (first > this.#base.index + 1 && this.termAt(logIndex(first - 1)) === term) first = logIndex(first - 1);
    return first;
  }

  /** Whether a log that ends at the given index and term is at least as up to date as this one (Raft paper, 5.4.1). */
  isCoveredBy(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  #configure(configuration: Configuration, index: LogIndex): void {
    const ids = voterIdsOf(configuration);
    const hasSameVoters = ids.length === this.#voterIds.length && ids.every((id, at) => id === this.#voterIds[at]);
    if (!hasSameVoters || index < this.#configurationIndex) this.#votersIndex = index;
    this.#configurationIndex = index;
    if (configuration === this.#configuration) return;
    this.#configuration = configuration;
    this.#voterIds = ids;
    this.#members = allMembers(configuration);
    this.#joinOrder = new Map(this.#members.map(({ id }) => [id, this.#joinOrder.get(id) ?? index]));
  }

  #at(index: LogIndex): Entry | undefined {
    return index > this.#base.index ? this.#entries[index - this.#base.index - 1] : undefined;
  }
}

/** Estimates the length of the entry as JSON. Only the order of magnitude matters. */
function estimateLength(entry: Entry): number {
  const overhead = 160;
  if (entry.kind !== "config") return overhead + 2 * MAX_NAME_LENGTH;
  return allMembers(entry.configuration).reduce((sum, { name }) => sum + name.length + 64, overhead);
}

function voterIdsOf(configuration: Configuration): readonly MemberId[] {
  return configuration.voters.map((voter) => voter.id);
}
