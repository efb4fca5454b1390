/** What the group lease needs to know of the group that this pod is in. */
import type { Member, Now } from "../../base/types.ts";
import type { LeaseTiming } from "../../lease/timing.ts";
import type { Transport } from "../../ports/transport.ts";
import type { Core } from "../../raft/core.ts";
import type { DefaultLock } from "../lock/lock.ts";
import type { JoinRequests } from "../membership/join-requests.ts";
import type { OwnGroup } from "./next-step.ts";
import { ownPairOf } from "./two-voters.ts";

interface Membership {
  readonly groupId: string;
  readonly tokenBase: number;
  readonly wantedTokenCeiling: number;
  readonly isShortOfTokens: boolean;
  readonly core: Core;
  readonly lock: DefaultLock;
  readonly joinRequests: JoinRequests;
}

interface Around {
  readonly self: Member;
  readonly node: { readonly timing: LeaseTiming; readonly transport: Pick<Transport, "address"> };
  /** For how long nobody has held. */
  readonly vacantMs: number;
}

export function ownGroupOf(life: Membership, { self, node, vacantMs }: Around, now: Now): OwnGroup {
  const { groupId, tokenBase, wantedTokenCeiling, isShortOfTokens, core, lock, joinRequests } = life;
  const { timing, transport } = node;
  const { role, leader, leaseRuns, groupLeaseEnd, current } = core.lockView(now);
  const leads = role === "leader" && leaseRuns;
  const follows = role !== "leader" && leader !== null && !lock.isLeaderless(now);
  const known = core.members.find(({ id }) => id === leader);
  return {
    groupId,
    tokenBase,
    wantedTokenCeiling,
    isShortOfTokens,
    standing: leads ? "leads" : follows ? "follows" : "alone",
    end: groupLeaseEnd,
    leader: leads ? transport.address : (known?.address ?? null),
    holder: current === null ? null : { name: current.holder.name, token: current.token },
    pair: ownPairOf(core, self, joinRequests.wantsTiebreaker, timing.clockDrift, now),
    isVacant: vacantMs > 2 * timing.leaseDurationMs,
  };
}
