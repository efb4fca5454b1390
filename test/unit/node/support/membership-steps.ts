/** Situations of a leader in short form, and the changes of members that follow until nothing is left to do. */
import { MEMBER_EVICTION_TIMEOUT_MS } from "../../../../src/base/limits.ts";
import {
  holderMs,
  logIndex,
  type Member,
  memberId,
  type MonotonicMs,
  monotonicMs,
  term,
} from "../../../../src/base/types.ts";
import { nextChange, type MembershipInput } from "../../../../src/node/membership/policy.ts";
import type { MemberChange } from "../../../../src/raft/effect.ts";
import { allMembers, type Configuration } from "../../../../src/raft/entry.ts";
import type { CoreView, PeerView } from "../../../../src/raft/view.ts";
import { nowOf } from "../../../support/entries.ts";
import { D, H, TIMING } from "../../../support/timing.ts";

const NOW = 1_000_000;
const COMMIT = 40;
export const MINUTE = MEMBER_EVICTION_TIMEOUT_MS;
/** A voter that was silent for longer counts as lost. */
export const HEARD = 3 * H;

/** A pod with this letter for a name; of two with one name the one with a number is the newer incarnation. */
export function pod(id: string): Member {
  const [name = "", life = "0"] = id;
  return { id: memberId(name.charCodeAt(0).toString(16).padStart(31, "0") + life), name };
}

const idOf = ({ name, id }: Pick<Member, "name" | "id">): string => (id.endsWith("0") ? name : `${name}${id.at(-1)}`);

export interface Peer {
  /** Since when the leader has heard nothing of it; null: it never has. */
  readonly silentMs?: number | null;
  readonly behind?: number;
  readonly leaving?: boolean;
  readonly eligible?: boolean;
  readonly priority?: number;
  /** Of a release that does not know the rule of two voters. */
  readonly isEarlier?: boolean;
}

export interface Row {
  /** The first is the leader. */
  readonly voters: string;
  readonly learners?: string;
  readonly joiners?: string;
  /** What differs from "heard just now, with everything". */
  readonly peers?: Readonly<Record<string, Peer>>;
  /** The leader's own application may hold. */
  readonly eligible?: boolean;
  /** The leader has given up the lock, and is to hand over. */
  readonly revoked?: boolean;
  /** The leader stops. */
  readonly leaving?: boolean;
  /** For how long there have been as many voters. */
  readonly votersMs?: number;
  /** For how long it has led. */
  readonly leadsMs?: number;
}

const podsOf = (ids: string): readonly Member[] => ids.split(" ").flatMap((id) => (id === "" ? [] : [pod(id)]));
export const ago = (ms: number): MonotonicMs => monotonicMs(NOW - ms);

export function situationOf(row: Row): MembershipInput {
  const { voters, learners = "", joiners = "", peers = {}, votersMs = 0, leadsMs = 1e6 } = row;
  const { eligible = true, revoked = false, leaving = false } = row;
  const configuration = { voters: podsOf(voters), learners: podsOf(learners) };
  const [self, ...others] = allMembers(configuration);
  if (self === undefined) throw new Error("there is a leader");
  const view: CoreView = {
    role: "leader",
    term: term(3),
    leader: self.id,
    held: null,
    current: null,
    currentUntil: null,
    groupLeaseEnd: null,
    leaseRuns: true,
    revoked,
    leaderSeenAt: ago(leadsMs),
    leaderLeaseMs: D,
    eligible,
    leaving,
    commitIndex: logIndex(COMMIT),
    lastIndex: logIndex(COMMIT),
    configuration,
    ineligible: null,
    // The core lists them in another order than the configuration does.
    peers: others.toReversed().map((member): PeerView => {
      const { silentMs = 0, behind = 0, ...rest } = peers[idOf(member)] ?? {};
      const heardAt = silentMs === null ? null : ago(silentMs);
      const matchIndex = logIndex(COMMIT - behind);
      return {
        member,
        matchIndex,
        heardAt,
        answeredAt: heardAt === null ? null : holderMs(heardAt),
        isUpToNow: silentMs !== null && silentMs < H,
        eligible: true,
        asking: true,
        named: false,
        priority: 0,
        leaving: false,
        isEarlier: false,
        ...rest,
      };
    }),
    history: [],
  };
  return {
    view,
    self,
    timing: TIMING,
    joiners: podsOf(joiners),
    addedAt: new Map(),
    votersSince: ago(votersMs),
    now: nowOf(NOW),
  };
}

/** What src/raft/change.ts makes of it. */
function applied({ voters, learners }: Configuration, change: MemberChange): Configuration {
  if (change.kind === "addLearner") return { voters, learners: [...learners, change.member] };
  const isOther = ({ id }: Member): boolean => id !== change.id;
  const moved = allMembers({ voters, learners }).filter((member) => !isOther(member));
  const rest = { voters: voters.filter(isOther), learners: learners.filter(isOther) };
  if (change.kind === "promote") return { ...rest, voters: [...rest.voters, ...moved] };
  if (change.kind === "demote") return { ...rest, learners: [...moved, ...rest.learners] };
  return rest;
}

export interface Step {
  readonly said: string;
  readonly row: Row;
}

/** Each step committed at once, until there is none; nothing else changes meanwhile. */
export function stepsOf(row: Row): readonly Step[] {
  const steps: Step[] = [];
  for (let now = row; steps.length < 30;) {
    const before = situationOf(now);
    const change = nextChange(before);
    if (change === null) return steps;
    const { voters, learners } = applied(before.view.configuration, change);
    const { id } = change.kind === "addLearner" ? change.member : change;
    const member = [...allMembers(before.view.configuration), ...before.joiners].find((known) => known.id === id);
    if (member === undefined) throw new Error("a change names somebody who is there");
    const joiners = before.joiners.filter((joiner) => joiner.id !== id);
    now = {
      ...now,
      voters: voters.map(idOf).join(" "),
      learners: learners.map(idOf).join(" "),
      joiners: joiners.map(idOf).join(" "),
      votersMs: voters.length === before.view.configuration.voters.length ? (now.votersMs ?? 0) : 0,
    };
    steps.push({ said: `${change.kind === "addLearner" ? "add" : change.kind} ${idOf(member)}`, row: now });
  }
  throw new Error(`it never ends: ${steps.map(({ said }) => said).join(", ")}`);
}
