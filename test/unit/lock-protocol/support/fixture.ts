/** Named locks of one node beside a core that says what a test wants. D is 1100 ms, so S is 2750 ms; 2250 ms count. */
import {
  fencingToken,
  holderMs,
  logIndex,
  type Member,
  monotonicMs,
  type Now,
  term,
} from "../../../../src/base/types.ts";
import type { LockEffects, LockInput, LockOutgoing } from "../../../../src/lock-protocol/effect.ts";
import { LockStateMachine } from "../../../../src/lock-protocol/state-machine.ts";
import type {
  LockReport,
  LockReportRow,
  LockMessage,
  LockUpdate,
  LockUpdateRow,
} from "../../../../src/lock-protocol/message.ts";
import type { LeadershipView, LeadingView } from "../../../../src/raft/leadership-view.ts";
import { memberAt } from "../../../support/cluster.ts";
import { nowOf } from "../../../support/entries.ts";
import { D, FOREVER, TIMING } from "../../../support/timing.ts";

/** What a leader waits for an answer to end, and what its receiver uses of that: S x 0.9 / 1.1. */
export const S = 2_750;
export const L = 2_250;

export const SELF = memberAt(0);
/** Of the process under test. */
export const LIFE = 7;

type Changes = Partial<Omit<LeadershipView, "leads">> & { readonly leads?: Partial<LeadingView> | null };

const LEADS: LeadingView = {
  firstRound: 1,
  firstIndex: logIndex(11),
  commitIndex: logIndex(12),
  lastIndex: logIndex(12),
  lastTokenIndex: Infinity,
  tookOver: false,
  waitUntil: monotonicMs(0),
  // Of this moment, whatever it is.
  acceptedAt: FOREVER,
  leaseEnd: FOREVER,
  groupLeaseEnd: FOREVER,
  voters: [SELF.id],
  isResigning: false,
  hasMember: () => true,
  lastContactOf: () => null,
};

export class LockBench {
  readonly locks: LockStateMachine;
  #view: LeadershipView = {
    term: term(3),
    round: 5,
    leader: memberAt(1),
    bootId: LIFE,
    earlierPromiseEnd: monotonicMs(0),
    largestPromiseMs: D,
    longGrantsEnd: monotonicMs(0),
    handedOverTo: null,
    leads: null,
  };

  /** A follower of member 1 unless said otherwise. */
  constructor(changes: Changes = {}, startedAtMs = -3_600_000) {
    this.become(changes);
    const core = { leadershipView: () => this.#view, tokenOf: (index: number) => fencingToken(1_000 + index) };
    this.locks = new LockStateMachine({ core, self: SELF, timing: TIMING, startedAt: nowOf(startedAtMs) });
  }

  /** The core says this from now on. */
  become({ leads, ...changes }: Changes): void {
    const leading = leads === undefined ? this.#view.leads : leads && { ...(this.#view.leads ?? LEADS), ...leads };
    this.#view = { ...this.#view, ...(leading === null ? {} : { leader: SELF }), ...changes, leads: leading };
  }

  now(atMs: number): Now {
    return nowOf(atMs);
  }

  step(atMs: number, input: LockInput = { kind: "look" }): LockEffects {
    return this.locks.step(input, this.now(atMs));
  }

  hear(atMs: number, from: Member, message: LockMessage): readonly LockOutgoing[] {
    return this.step(atMs, { kind: "message", from, message }).send;
  }

  /** Whether that process of this pod may act. */
  holds(atMs: number, client = "a"): boolean {
    return this.locks.issueStatus("x", client, nowOf(atMs)).isLeader;
  }
}

/** Of one lock, "x". */
export function askOf(
  saidAtMs: number,
  row: Partial<LockReportRow> | null,
  changes: Partial<LockReport> = {},
): LockReport {
  const rest = { name: "x", token: null, held: false, renewed: false, keepMs: 0, waitedMs: null, looks: false };
  return {
    kind: "lockAsk",
    term: term(3),
    round: 5,
    heard: 0,
    word: { life: 1, at: holderMs(saidAtMs) },
    promisedMs: 0,
    rows: row === null ? [] : [{ ...rest, ...row }],
    ...changes,
  };
}

/** An answer to what the process under test has said then. */
export function tellOf(
  saidAtMs: number,
  row: Partial<LockUpdateRow> | null,
  changes: Partial<LockUpdate> = {},
): LockUpdate {
  return {
    kind: "lockTell",
    term: term(3),
    firstRound: 1,
    number: row === null ? 0 : 1,
    since: 0,
    heard: holderMs(saidAtMs),
    word: { life: LIFE, at: holderMs(saidAtMs) },
    goodForMs: L,
    closedMs: 0,
    rows: row === null ? [] : [{ name: "x", holder: null, token: null, refused: false, ...row }],
    ...changes,
  };
}
