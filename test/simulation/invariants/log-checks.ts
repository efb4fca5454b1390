/**
 * Checks the Raft log properties (Raft paper, figure 3), and that state is durable before a message reports it. The
 * checker retains every committed entry, even after all nodes that stored it are gone.
 */
import type { MemberId, Term } from "../../../src/base/types.ts";
import type { JobRecord } from "../../../src/core/job-records/table.ts";
import type { Snapshot } from "../../../src/ports/storage.ts";
import { MAX_REMOVED } from "../../../src/base/limits.ts";
import { majoritySize } from "../../../src/core/lease/majority.ts";
import type { Configuration, Entry, Member } from "../../../src/core/raft/entry.ts";
import type { Message } from "../../../src/core/raft/message.ts";
import { type Append, isAppend } from "./appends.ts";
import type { ObservedStep, CheckContext } from "./checks.ts";
import type { NodeProcess } from "../engine/node-process.ts";
import type { LogMirror } from "./mirror.ts";
import type { Disk } from "../engine/ports/storage-port.ts";
import { check, ROUNDING_MS } from "./violation.ts";

interface Known {
  readonly entry: Entry;
  readonly previousTerm: number | null;
}

interface Committed {
  readonly entry: Entry;
  /** The term of the leader that committed it. */
  readonly inTerm: Term;
}

/** The global view of one group's log. */
class GroupLog {
  readonly known = new Map<Term, Map<number, Known>>();
  /** Starts at the entry after `base`. */
  readonly committed: Committed[] = [];
  /** The committed configurations and job records. Most entries are neither, so the checks avoid scanning them all. */
  readonly records: Committed[] = [];
  /** The group's initial snapshot; null until a node has saved it. */
  base: Snapshot | null = null;
  /** All members of committed configurations. */
  readonly allMembers = new Set<MemberId>();

  /** Records a committed configuration. */
  configure(configuration: Configuration): void {
    for (const { id } of [...configuration.voters, ...configuration.learners]) this.allMembers.add(id);
  }

  commit(committed: Committed): void {
    const { entry } = committed;
    this.committed.push(committed);
    if (entry.kind === "config" || (entry.kind === "noop" && entry.job !== undefined)) this.records.push(committed);
  }

  get baseIndex(): number {
    return this.base?.index ?? 0;
  }

  get lastIndex(): number {
    return this.baseIndex + this.committed.length;
  }

  at(index: number): Committed | undefined {
    return this.committed[index - this.baseIndex - 1];
  }
}

export class LogChecks {
  readonly #context: CheckContext;
  readonly #groups = new Map<string, GroupLog>();
  /**
   * Entries that are being persisted together with a node's vote for itself. If that write is lost, the node never led
   * the term.
   */
  readonly #unsaved = new WeakMap<NodeProcess, readonly Entry[]>();
  /** For each disk, the latest promise expiry that its node has sent, on that machine's CLOCK_MONOTONIC. */
  readonly #promisedUntil = new WeakMap<Disk, number>();

  constructor(context: CheckContext) {
    this.#context = context;
  }

  get committed(): number {
    return [...this.#groups.values()].reduce((sum, { committed }) => sum + committed.length, 0);
  }

  onStep(sidecar: NodeProcess, { input, effects, before, view }: ObservedStep): void {
    const { mirror } = sidecar;
    if (mirror === null) return;
    const log = this.#logOf(sidecar.groupId);
    const { position } = sidecar.machine;
    const leads = view.role === "leader";
    const { entries = [], hardState } = effects.persist ?? {};
    if (leads && hardState !== undefined) this.#unsaved.set(sidecar, entries);
    else for (const entry of entries) checkMatching(log, position, mirror, entry);
    if (leads && (before?.role !== "leader" || before.term !== view.term)) {
      checkCompleteness(log, position, mirror, view.term);
    }
    // A leader that hands over may commit in the same step in which it steps down.
    const isCounted = input.kind === "persisted" || (input.kind === "message" && input.message.kind === "appendReply");
    const ledTerm = leads ? view.term : isCounted && before?.role === "leader" ? before.term : null;
    const last = effects.apply.at(-1);
    check(
      ledTerm === null || last === undefined || last.term === ledTerm,
      "figure 8",
      () => `n${position} leads t${ledTerm} and commits ${last?.index} of t${last?.term} by counting replicas`,
    );
    for (const entry of effects.apply) {
      this.#checkCommit(log, position, entry, ledTerm, view.configuration.voters);
    }
  }

  onPersist(sidecar: NodeProcess): void {
    const { mirror, machine, clock } = sidecar;
    const { disk, position } = machine;
    // After a restart, a node assumes that it has just promised the longest lease duration on its disk (L4).
    const untilMs = clock.monotonic() + disk.hardState.largestPromiseMs + ROUNDING_MS;
    const promisedUntilMs = this.#promisedUntil.get(disk) ?? 0;
    check(
      promisedUntilMs <= untilMs,
      "durability",
      () => `n${position} promised until ${promisedUntilMs}, but a restart would cover only ${untilMs}`,
    );
    const entries = this.#unsaved.get(sidecar) ?? [];
    if (mirror === null || entries.some(({ term }) => term > disk.hardState.term)) return;
    this.#unsaved.delete(sidecar);
    for (const entry of entries) checkMatching(this.#logOf(sidecar.groupId), machine.position, mirror, entry);
  }

  /** The entries and the promised lease duration must be durable before they are acknowledged (L2 and L3). */
  onSend({ machine, clock }: NodeProcess, message: Message, acknowledged: Append | null): void {
    const { disk, position } = machine;
    const promisesMs = promiseOf(message, acknowledged);
    this.#promisedUntil.set(disk, Math.max(this.#promisedUntil.get(disk) ?? 0, clock.monotonic() + promisesMs));
    check(
      disk.hardState.largestPromiseMs >= promisesMs,
      "durability",
      () => `n${position} promises ${promisesMs} ms, but its disk records ${disk.hardState.largestPromiseMs} ms`,
    );
    // A leader of a later term may have replaced the entries since.
    if (disk.hardState.term > message.term) return;
    for (const { kind, index, term } of message.kind === "appendRequest" ? message.entries : []) {
      const isAllowed = kind !== "config" || index <= disk.baseIndex || disk.termAt(index) === term;
      check(isAllowed, "durability", () => `n${position} sends the configuration ${index} before it is on its disk`);
    }
    if (message.kind !== "appendReply" || !message.accepted) return;
    check(
      disk.lastIndex >= message.matchIndex,
      "durability",
      () => `n${position} acknowledges ${message.matchIndex}, its disk ends at ${disk.lastIndex}`,
    );
  }

  /** Records the initial snapshot of a group. */
  begin(snapshot: Snapshot): void {
    const log = this.#logOf(snapshot.groupId);
    if (log.base !== null) return;
    log.base = snapshot;
    log.configure(snapshot.configuration);
    for (const id of snapshot.removed) log.allMembers.add(id);
  }

  /**
   * The last configuration committed in or before `term`, which a leader of that term must know. A leader that has been
   * deposed without noticing may continue from it, but its entries are never committed.
   */
  committedConfiguration(groupId: string, term: Term): Configuration | null {
    const log = this.#groups.get(groupId);
    if (log === undefined) return null;
    const last = log.records.findLast(({ entry, inTerm }) => entry.kind === "config" && inTerm <= term)?.entry;
    return last?.kind === "config" ? last.configuration : (log.base?.configuration ?? null);
  }

  /** Each committed version of a job's record, in the order of the log. */
  committedJobRecords(groupId: string, name: string): readonly JobRecord[] {
    const entries = this.#groups.get(groupId)?.records.map(({ entry }) => entry) ?? [];
    return entries.flatMap((entry) =>
      entry.kind === "noop" && entry.job?.record.name === name ? entry.job.record : [],
    );
  }

  wasMember(groupId: string, id: MemberId): boolean {
    return this.#groups.get(groupId)?.allMembers.has(id) ?? false;
  }

  /** A snapshot must equal the result of applying the committed entries that it covers. */
  onSnapshot({ machine }: NodeProcess, snapshot: Snapshot): void {
    const { position } = machine;
    const { index, term, configuration, tokenBase, lock, removed } = snapshot;
    if (index === 0) this.begin(snapshot);
    const log = this.#logOf(snapshot.groupId);
    const { base } = log;
    check(tokenBase === base?.tokenBase, "snapshot", () => `n${position} saves token base ${tokenBase}`);
    if (base === null || index === base.index) return;
    const last = log.at(index)?.entry;
    check(
      last?.term === term,
      "snapshot",
      () => `n${position} saves ${index} of t${term}, committed is t${last?.term}`,
    );
    const before = log.records.map(({ entry }) => entry).filter((entry) => entry.index <= index);
    const changes = before.filter((entry) => entry.kind === "config").map((entry) => entry.configuration);
    const configurations = [base.configuration, ...changes];
    check(
      JSON.stringify(configuration) === JSON.stringify(configurations.at(-1)),
      "snapshot",
      () => `n${position} saves a configuration at ${index} that is not the committed one`,
    );
    check(
      JSON.stringify(removed) === JSON.stringify(removedBy(configurations, base.removed)),
      "snapshot",
      () => `n${position} saves an incorrect list of ${removed.length} removed incarnations at ${index}`,
    );
    const jobs = new Map(base.jobs?.map((record) => [record.name, record]));
    for (const entry of before) {
      if (entry.kind !== "noop" || entry.job === undefined) continue;
      for (const name of [entry.job.evicts ?? "", entry.job.record.name]) jobs.delete(name);
      jobs.set(entry.job.record.name, entry.job.record);
    }
    check(
      JSON.stringify(snapshot.jobs ?? []) === JSON.stringify([...jobs.values()]),
      "snapshot",
      () => `n${position} saves job records at ${index} that are not the committed ones`,
    );
    const claim = log.committed.findLast(({ entry }) => entry.kind === "claim" && entry.index <= index)?.entry;
    const token = claim === undefined ? base.lock[0]?.token : tokenBase + claim.index;
    check(
      lock[0]?.token === token,
      "snapshot",
      () => `n${position} saves a lock with token ${lock[0]?.token}, the last claim up to ${index} has ${token}`,
    );
  }

  /** Checks State Machine Safety, and that a leader commits only entries that are durable on a majority. */
  #checkCommit(
    log: GroupLog,
    position: number,
    entry: Entry,
    leaderTerm: Term | null,
    voters: readonly Member[],
  ): void {
    const known = log.at(entry.index);
    if (known !== undefined) {
      check(
        known.entry.term === entry.term && known.entry.kind === entry.kind,
        "committed prefix",
        () =>
          `n${position} applies ${entry.kind} of t${entry.term} at ${entry.index}, ` +
          `where ${known.entry.kind} of t${known.entry.term} was committed`,
      );
      return;
    }
    check(
      leaderTerm !== null && entry.index === log.lastIndex + 1,
      "committed prefix",
      () => `n${position} applies ${entry.index}, which no leader has committed`,
    );
    const durable = voters.filter(({ id }) => this.#isDurable(id, entry));
    check(
      durable.length >= majoritySize(voters.length),
      "durability",
      () => `n${position} commits ${entry.index}, which is on ${durable.length} of ${voters.length} disks`,
    );
    if (leaderTerm !== null) log.commit({ entry, inTerm: leaderTerm });
    if (entry.kind === "config") log.configure(entry.configuration);
  }

  /** A disk that has since been wiped still counts, because the incarnation that owned it never returns. */
  #isDurable(id: MemberId, { index, term }: Entry): boolean {
    const { disk, machine } = this.#context.members.of(id) ?? {};
    if (machine?.sidecar?.isOffDisk === true && machine.sidecar.node.self?.id === id) return true;
    return disk !== undefined && (index <= disk.baseIndex || disk.termAt(index) === term);
  }

  #logOf(groupId: string): GroupLog {
    let log = this.#groups.get(groupId);
    if (log === undefined) this.#groups.set(groupId, (log = new GroupLog()));
    return log;
  }
}

/** The members that the successive configurations removed, most recent first. */
function removedBy(configurations: readonly Configuration[], before: readonly MemberId[]): readonly MemberId[] {
  const idsOf = ({ voters, learners }: Configuration): readonly MemberId[] =>
    [...voters, ...learners].map(({ id }) => id);
  let removed = before;
  for (const [at, configuration] of configurations.entries()) {
    const next = configurations[at + 1];
    if (next === undefined) break;
    const remaining = idsOf(next);
    removed = [...idsOf(configuration).filter((id) => !remaining.includes(id)), ...removed].slice(0, MAX_REMOVED);
  }
  return removed;
}

/** The duration that must be durable when the message is sent. lease-checks.ts covers a stretch when it is used. */
function promiseOf(message: Message, acknowledged: Append | null): number {
  if (isAppend(message)) return message.baseLeaseMs ?? message.leaseDurationMs;
  if (message.kind !== "appendReply" || !message.accepted) return 0;
  return acknowledged?.baseLeaseMs ?? acknowledged?.leaseDurationMs ?? 0;
}

/**
 * Log Matching: entries with the same index and term are equal and have the same predecessor, so by induction the logs
 * are equal up to that index.
 */
function checkMatching(log: GroupLog, position: number, mirror: LogMirror, entry: Entry): void {
  // The mirror already reflects any truncation and append in this step.
  const previousTerm = mirror.termAt(entry.index - 1);
  let ofTerm = log.known.get(entry.term);
  if (ofTerm === undefined) log.known.set(entry.term, (ofTerm = new Map<number, Known>()));
  const known = ofTerm.get(entry.index);
  if (known === undefined) {
    ofTerm.set(entry.index, { entry, previousTerm });
    return;
  }
  const same = known.entry === entry || JSON.stringify(known.entry) === JSON.stringify(entry);
  check(
    same && (known.previousTerm === previousTerm || previousTerm === null || known.previousTerm === null),
    "log matching",
    () => `n${position} has a different entry at index ${entry.index} of t${entry.term}`,
  );
}

/**
 * Leader Completeness: a leader has every entry committed in earlier terms. Given Log Matching, checking the last such
 * entry suffices.
 */
function checkCompleteness({ committed }: GroupLog, position: number, mirror: LogMirror, term: Term): void {
  const last = committed.findLast(({ inTerm }) => inTerm < term);
  if (last === undefined) return;
  const { entry } = last;
  const found = mirror.termAt(entry.index);
  check(
    found === entry.term || (found === null && entry.index < mirror.lastIndex),
    "leader completeness",
    () => `n${position} leads t${term} without ${entry.kind} ${entry.index} of t${entry.term}`,
  );
}
