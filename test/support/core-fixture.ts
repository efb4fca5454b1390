/**
 * A fixture for one Raft core. The test acts as the other members, the clock and the disk, so every input is explicit.
 */
import { assert, present } from "../../src/base/assert.ts";
import type { HolderMs, Member, MemberId } from "../../src/base/types.ts";
import type { TenureHistory } from "../../src/core/lease/register.ts";
import type { LeaseTiming } from "../../src/core/lease/timing.ts";
import { Core } from "../../src/core/raft/core.ts";
import type { CoreEvent, Effects, HardState, Input, MemberChange } from "../../src/core/raft/effect.ts";
import type { Configuration, CoreSnapshot, Entry } from "../../src/core/raft/entry.ts";
import type { LogBase } from "../../src/core/raft/log.ts";
import type { AppendRequest, Message } from "../../src/core/raft/message.ts";
import type { TicketPlan, TicketPolicy } from "../../src/core/raft/ticket-state.ts";
import type { CoreView } from "../../src/core/raft/view.ts";
import { memberAt, TOKEN_BASE } from "./cluster.ts";
import { baseOf, hardStateOf, nowOf, votersOf } from "./entries.ts";
import { type AppendReplyFields, appendReply, preVoteReply, voteReply, voteRequest } from "./messages.ts";
import { FOREVER, TIMING, WITHOUT_FAST_RECOVERY } from "./timing.ts";

export interface CoreFixtureOptions {
  /** The number of voters, at positions from 0. Ignored if `base` is given. */
  readonly voters?: number;
  readonly self?: number;
  readonly base?: LogBase;
  readonly timing?: Partial<LeaseTiming>;
  readonly priority?: number;
  readonly locksOnly?: boolean;
  readonly seed?: number;
  readonly tokenBase?: number;
  readonly lock?: TenureHistory;
  readonly removed?: readonly MemberId[];
  readonly hardState?: HardState;
  readonly entries?: readonly Entry[];
  readonly bootedAtMs?: number;
  readonly groupLeaseEnd?: HolderMs | null;
  readonly tokenCeiling?: number;
  readonly ticketPolicy?: TicketPolicy;
}

export class CoreFixture {
  readonly core: Core;
  readonly self: number;
  readonly configuration: Configuration;
  nowMs: number;
  /** How far the holder clock is ahead, as after a suspension. */
  suspendedMs = 0;
  hardState: HardState;
  /** The entries on the disk. */
  entries: Entry[];
  /** The latest snapshot that this process has saved. */
  snapshot: CoreSnapshot | null = null;
  readonly #base: LogBase;
  readonly #lastAppends = new Map<string, AppendRequest>();

  constructor(options: CoreFixtureOptions = {}) {
    this.self = options.self ?? 0;
    this.nowMs = options.bootedAtMs ?? 0;
    const base = options.base ?? baseOf(votersOf(options.voters ?? 3));
    this.#base = base;
    this.configuration = base.configuration;
    this.hardState = options.hardState ?? hardStateOf(0);
    this.entries = [...(options.entries ?? [])];
    this.core = new Core({
      self: memberAt(this.self),
      timing: { ...TIMING, ...options.timing },
      priority: options.priority ?? 0,
      locksOnly: options.locksOnly,
      seed: options.seed ?? 1,
      base,
      tokenBase: options.tokenBase ?? TOKEN_BASE,
      lock: options.lock ?? [],
      removed: options.removed ?? [],
      hardState: this.hardState,
      entries: this.entries,
      bootedAt: nowOf(this.nowMs),
      groupLeaseEnd: options.groupLeaseEnd === undefined ? FOREVER : options.groupLeaseEnd,
      tokenCeiling: options.tokenCeiling,
      ticketPolicy: options.ticketPolicy ?? WITHOUT_FAST_RECOVERY,
    });
  }

  get view(): CoreView {
    return this.core.view(nowOf(this.nowMs, this.nowMs + this.suspendedMs));
  }

  /** The other voters, as positions. */
  get others(): readonly number[] {
    return this.configuration.voters.map(positionOf).filter((position) => position !== this.self);
  }

  /** As many of the other voters as make a majority together with this node. */
  get quorumPeers(): readonly number[] {
    return this.others.slice(0, Math.floor(this.configuration.voters.length / 2));
  }

  at(ms: number): this {
    this.nowMs = ms;
    return this;
  }

  after(ms: number): this {
    return this.at(this.nowMs + ms);
  }

  step(input: Input): Effects {
    const effects = this.core.step(input, nowOf(this.nowMs, this.nowMs + this.suspendedMs));
    this.#persist(effects);
    for (const { to, message } of effects.send) {
      if (message.kind === "appendRequest") this.#lastAppends.set(to.name, message);
    }
    return effects;
  }

  tick(): Effects {
    return this.step({ kind: "tick" });
  }

  receive(from: number, message: Message): Effects {
    return this.step({ kind: "message", from: memberAt(from), message });
  }

  /** Reports that all appended entries are durable. */
  persisted(): Effects {
    const last = present(this.entries.at(-1), "the log must not be empty");
    return this.step({ kind: "persisted", index: last.index, term: last.term });
  }

  resign(to: number | null = null): Effects {
    return this.step({ kind: "resign", to: to === null ? null : memberAt(to).name, stopped: true });
  }

  get ticketPlan(): TicketPlan | null {
    return this.core.ticketPlan(nowOf(this.nowMs, this.nowMs + this.suspendedMs));
  }

  /** Reports that a write of the Lease has followed the current ticket plan. */
  writeLease(): Effects {
    return this.step({ kind: "planWritten", plan: present(this.ticketPlan, "the leader must have a ticket plan") });
  }

  change(change: MemberChange): Effects {
    return this.step({ kind: "change", change });
  }

  /** The last append that was sent to a member. */
  lastAppendTo(position: number): AppendRequest {
    return present(this.#lastAppends.get(memberAt(position).name), `m${position} was sent an append`);
  }

  /** Acknowledges the last append that was sent to a member. */
  ack(position: number, fields: AppendReplyFields = {}): Effects {
    const { round, prevIndex, entries } = this.lastAppendTo(position);
    const echo = { round, matchIndex: prevIndex + entries.length };
    return this.receive(position, appendReply(this.view.term, { ...echo, ...fields }));
  }

  /** Acknowledges the last append from just enough voters for a majority. */
  ackAll(): readonly Effects[] {
    return this.quorumPeers.map((position) => this.ack(position));
  }

  /** Advances to the core's next wake-up time and ticks. */
  wake(): Effects {
    this.at(Math.max(this.nowMs, this.core.wakeAt(nowOf(this.nowMs, this.nowMs + this.suspendedMs))));
    return this.tick();
  }

  /** Wins the pre-vote and becomes a candidate in the next term. */
  campaign(): Effects {
    let effects = this.wake();
    for (const position of this.quorumPeers) effects = this.receive(position, preVoteReply(this.view.term + 1, true));
    assert(
      this.view.role === "candidate" || this.quorumPeers.length === 0,
      "the node must be a candidate after the pre-vote",
    );
    return effects;
  }

  /** Wins the election for the next term. The leader's no-op entry is not yet replicated. */
  elect(remainingMs = 0): Effects {
    let effects = this.campaign();
    const electionTerm = this.view.term;
    for (const position of this.quorumPeers) {
      effects = this.receive(position, voteReply(electionTerm, true, remainingMs));
    }
    assert(this.view.role === "leader", "the node must be the leader after a majority has voted");
    return effects;
  }

  /** Becomes the holder: wins the election, then commits the no-op entry and the claim. */
  hold(): this {
    this.elect();
    for (let step = 0; step < 2; step += 1) {
      this.persisted();
      this.ackAll();
    }
    assert(this.view.held !== null, "the node must hold the lock");
    return this;
  }

  /** The remaining promise, read from the reply to a vote request that is too stale to change any state. */
  get promisedMs(): number {
    assert(this.view.term > 0, "the term must be above 0 for the request to be stale");
    const reply = present(this.receive(this.others[0] ?? 1, voteRequest(0)).send[0]?.message, "the core must reply");
    assert(reply.kind === "voteReply" && !reply.granted, "a stale vote request must be rejected");
    return reply.remainingMs;
  }

  /** A process that starts from what is on the disk now. */
  restarted(): CoreFixture {
    const { self, nowMs, hardState, entries, snapshot } = this;
    const start = snapshot ?? { lock: [], removed: [] };
    const base = snapshot ?? this.#base;
    return new CoreFixture({ ...start, base, self, hardState, entries, bootedAtMs: nowMs });
  }

  #persist({ persist, snapshot }: Effects): void {
    if (persist !== null) {
      if (persist.hardState !== undefined) this.hardState = persist.hardState;
      const after = persist.truncateAfter;
      if (after !== undefined) this.entries = this.entries.filter((entry) => entry.index <= after);
      this.entries.push(...persist.entries);
    }
    if (snapshot === null) return;
    this.entries = entriesAfter(this.entries, snapshot);
    this.snapshot = snapshot;
  }
}

/** The entries after a snapshot, which are kept only if the log contains its last entry (Raft paper, figure 13). */
export function entriesAfter(entries: readonly Entry[], { index, term }: CoreSnapshot): Entry[] {
  const known = entries.find((entry) => entry.index === index)?.term;
  return known === term ? entries.filter((entry) => entry.index > index) : [];
}

/** A node without a group lease. As leader it appends no claim, so its log matches the Raft paper. */
export function raftNode(options: CoreFixtureOptions = {}): CoreFixture {
  return new CoreFixture({ groupLeaseEnd: null, ...options });
}

export function positionOf(member: Member): number {
  return Number(member.name.slice(1));
}

/** The messages sent to one member. */
export function sentTo(effects: Effects, position: number): readonly Message[] {
  return effects.send.filter(({ to }) => positionOf(to) === position).map(({ message }) => message);
}

/** The messages of one kind, to any member. */
export function sent<K extends Message["kind"]>(effects: Effects, kind: K): readonly Extract<Message, { kind: K }>[] {
  return effects.send.flatMap(({ message }) => (isOf(message, kind) ? [message] : []));
}

/** The one message of that kind that was sent. */
export function only<K extends Message["kind"]>(effects: Effects, kind: K): Extract<Message, { kind: K }> {
  const all = sent(effects, kind);
  assert(all.length === 1, `exactly one ${kind} was sent, not ${all.length}`);
  return present(all[0], "the message must exist");
}

export function eventsOf<K extends CoreEvent["kind"]>(
  effects: Effects | readonly Effects[],
  kind: K,
): readonly Extract<CoreEvent, { kind: K }>[] {
  const all = "events" in effects ? [effects] : effects;
  return all.flatMap(({ events }) => events.flatMap((event) => (isOf(event, kind) ? [event] : [])));
}

function isOf<T extends { readonly kind: string }, K extends T["kind"]>(
  value: T,
  kind: K,
): value is Extract<T, { kind: K }> {
  return value.kind === kind;
}
