/** The states of a call, and the translation of every version's reply to a claim into one of them. */
import { unreachable } from "../../../base/assert.ts";
import type { TenureError } from "../../../base/errors.ts";
import type { FencingToken } from "../../../base/types.ts";
import { denialOf } from "../../../core/job-records/claim.ts";
import type { Denial, JobClaim } from "../../../core/job-records/operation.ts";
import { type JobRecord, withoutDetails } from "../../../core/job-records/table.ts";
import type { Rights } from "../../../ports/rights.ts";
import type { Duplicate } from "../job-skip.ts";
import type { JobOutcome } from "../operations.ts";

export type CallState =
  | { readonly kind: "invalid"; readonly error: TenureError }
  /** The call only reads the outcome of its occurrence, and never claims it (J15). */
  | { readonly kind: "watching" }
  /** The call waits for the lock. */
  | { readonly kind: "unclaimed" }
  /** The call waits for the leader's reply. */
  | (Claimed & { readonly kind: "claiming" })
  | (Answered & { readonly kind: "accepted"; readonly recordsOutcome: boolean })
  /** The leader has no job records, so only the lock protects the run (J9). */
  | (Answered & { readonly kind: "unrecorded" })
  | (Answered & { readonly kind: "denied"; readonly duplicate: Duplicate })
  | (Answered & { readonly kind: "tableFull" });

interface Claimed {
  /** The token of the hold under which the claim was made. */
  readonly token: FencingToken;
  /** Whether the job's record has changed since then. */
  readonly isOutdated: boolean;
}

interface Answered extends Claimed {
  /** Whether the leader knew of a member that ignores job records. */
  readonly isMixed: boolean;
}

export interface CallFacts {
  readonly state: CallState;
  readonly jobClaim: JobClaim;
  /** The sidecar's wall clock. */
  readonly wallMs: number;
  /** The time since the sidecar received the call. */
  readonly waitedMs: number;
  readonly pod: PodFacts;
  readonly replica: ReplicaFacts;
}

interface PodFacts {
  readonly name: string;
  readonly rights: Rights;
  /** The token under which the pod holds the job's lock, if it does. */
  readonly token: FencingToken | null;
  /** As far as this pod knows, some member may start jobs. */
  readonly seesPromotedPod: boolean;
  /** The pod has submitted an amendment or an outcome that the job's record may not show yet. */
  readonly isAmending: boolean;
}

interface ReplicaFacts {
  readonly committed: JobRecord | undefined;
  /** The job's record, including uncommitted changes. */
  readonly latest: JobRecord | undefined;
  /** This pod knows of a member that ignores job records (J9). */
  readonly isMixed: boolean;
  /** No member discards the count of a run's attempts (J15). */
  readonly countsAttempts: boolean;
}

export function hasClaimed(state: CallState): state is Extract<CallState, Claimed> {
  return "token" in state;
}

export function wasAnsweredInMixedGroup(state: CallState): boolean {
  return "isMixed" in state && state.isMixed;
}

export function recordsOutcome(state: CallState): boolean {
  return state.kind === "accepted" && state.recordsOutcome;
}

/** A reply is ignored if the call has since made another claim, under a new hold. */
export function afterReply(facts: CallFacts, token: FencingToken, reply: JobOutcome): CallState {
  const { state } = facts;
  if (state.kind !== "claiming" || state.token !== token) return state;

  const answered = { token, isOutdated: state.isOutdated, isMixed: reply.isMixed };
  switch (reply.kind) {
    case "recorded":
      return { kind: "accepted", ...answered, recordsOutcome: reply.hasOutcomes };
    case "unsupported":
      return { kind: "unrecorded", ...answered };
    case "duplicate": {
      const denial = reply.denial ?? denialOfOldLeader(facts);
      return { kind: "denied", ...answered, duplicate: { ...denial, pod: reply.pod } };
    }
    case "full":
      return { kind: "tableFull", ...answered };
    default:
      return unreachable(reply);
  }
}

/** A 0.6.0 leader gives no reason, knows no outcome, and applies keep times to some occurrences too (J13). */
function denialOfOldLeader({ jobClaim, wallMs, replica: { latest } }: CallFacts): Denial {
  const denial = latest && denialOf(withoutDetails(latest), jobClaim, wallMs);
  return { cause: denial?.cause ?? "keep", state: "unknown" };
}
