/**
 * Two voters do without each other by the group's object (docs/internals/group-lease.md#two-voters): what a leader
 * writes of them into it, and when one of them founds the next group at once.
 */
import { type Member, type MonotonicMs, monotonicMs, type Now } from "../../base/types.ts";
import { usableLeaseMs } from "../../lease/timing.ts";
import type { GroupRecord, Pair } from "../../ports/group-lease.ts";
import type { Core } from "../../raft/core.ts";
import type { PairView } from "../../raft/pair.ts";
import type { OwnGroup } from "./next-step.ts";

/** This node as one of two voters. */
export interface OwnPair extends PairView {
  readonly self: string;
  /** This leader is about to change the voters, or will be if the other one stays silent. */
  readonly wantsToBeAlone: boolean;
  /** From then on the other one counts as lost, if nothing is heard of it before; null: this leader has its promise. */
  readonly lostAt: MonotonicMs | null;
}

export function ownPairOf(
  core: Core,
  self: Member,
  wantsToBeAlone: boolean,
  clockDrift: number,
  now: Now,
): OwnPair | null {
  const { pair } = core;
  if (pair === null) return null;
  const { role, leaseRuns, leaderLeaseMs } = core.lockView(now);
  const isServed = pair.heardAt === null || (role === "leader" && leaseRuns);
  const lostAt = isServed ? null : monotonicMs(pair.heardAt + usableLeaseMs(leaderLeaseMs, clockDrift));
  return { ...pair, self: self.id, wantsToBeAlone, lostAt };
}

/** What the object is to say of the voters. Only a leader changes it; an object of another group says nothing. */
export function pairFor(own: OwnGroup, record: GroupRecord | null): Pair | null {
  const before = record?.groupId === own.groupId ? (record.pair ?? null) : null;
  const { pair, standing } = own;
  if (standing !== "leads" || pair === null || !pair.isCommitted) return before;
  if (pair.wantsToBeAlone) return { voters: pair.voters, only: pair.self };
  return pair.isMutual ? { voters: pair.voters, only: null } : before;
}

/** A leader that has to be alone needs a success of its own, whatever the object says. */
export function isPairDue(own: OwnGroup, record: GroupRecord): boolean {
  const wanted = pairFor(own, record);
  const { pair } = record;
  if (wanted === null) return false;
  const isShown = pair?.only === wanted.only && isSame(pair.voters, wanted.voters);
  return !isShown || (isAlone(own, wanted) && own.pair?.isNamedAlone === false);
}

/** Whether nobody but this node may go on by it. */
export function isAlone({ pair }: OwnGroup, named: Pair | null): boolean {
  return pair !== null && named?.only === pair.self;
}

/** The other one is lost, and the object lets this one go on without it. */
export function mayFailOver(own: OwnGroup | null, record: GroupRecord | null, now: Now): boolean {
  const pair = own?.pair ?? null;
  const named = record?.pair ?? null;
  if (own === null || pair === null || named === null || record?.groupId !== own.groupId) return false;
  if (!pair.isMutual || !isLost(pair, now) || !isSame(named.voters, pair.voters)) return false;
  return named.only === null || (named.only === pair.self && pair.isCommitted);
}

export function isLost({ lostAt }: OwnPair, now: Now): boolean {
  return lostAt !== null && now.monotonicMs >= lostAt;
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((id) => b.includes(id));
}
