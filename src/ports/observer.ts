/**
 * The events and samples that the node reports for logs and metrics.
 *
 * An observer never throws, never blocks, and cannot affect the node's behavior. Event kinds and fields appear in log
 * lines, so their names are public.
 */
import type { ErrorCode } from "../base/errors.ts";
import type { FencingToken, Term } from "../base/types.ts";
import { type JobEvent, ROLES, type Role } from "../raft/effect.ts";
import type { ChangeCause, ListedOutcome } from "./application.ts";
import type { ProgramExit, ProgramState, RelayReport } from "../features/programs/api.ts";
import type { Verdict } from "../features/rollouts/api.ts";

export { ROLES, type Role };

export const ELECTION_OUTCOMES = ["won", "lost", "refused"] as const;
/** `refused` means that the PreVote did not reach a quorum, so the term was not incremented. */
export type ElectionOutcome = (typeof ELECTION_OUTCOMES)[number];

export type NodeEvent =
  | { readonly kind: "started"; readonly member: string; readonly incarnation: string; readonly version: string }
  /** A setting that has been removed from this version was provided. `instead` describes its replacement. */
  | { readonly kind: "settingIgnored"; readonly setting: string; readonly instead: string }
  /** This pod is not in a group yet, or its group has no leader. `leftMs` is null if the wait has no known end. */
  | { readonly kind: "waitingForGroup" | "waitingForLeader"; readonly why: string; readonly leftMs: number | null }
  /** This pod has bootstrapped a group: it recorded the group in the group lease and is its first member. */
  | { readonly kind: "founded"; readonly groupId: string; readonly tokenBase: number; readonly withTicket?: true }
  /** This pod exits without knowing that the Lease has its release (G7). */
  | { readonly kind: "releaseAbandoned"; readonly groupId: string }
  | { readonly kind: "rejoined"; readonly groupId: string; readonly term: Term; readonly lastIndex: number }
  | { readonly kind: "roleChanged"; readonly role: Role; readonly term: Term }
  /** `leader` is the Raft leader of the term as seen by this node, or null if unknown. */
  | { readonly kind: "leaderChanged"; readonly leader: string | null; readonly term: Term }
  | { readonly kind: "electionEnded"; readonly outcome: ElectionOutcome; readonly term: Term }
  /** This node won the election, and waits `waitMs` for the promises made to previous leaders to expire. */
  | { readonly kind: "waiting"; readonly term: Term; readonly waitMs: number }
  /** This node holds the lock. */
  | { readonly kind: "holding"; readonly term: Term; readonly token: FencingToken }
  | { readonly kind: "renewed" }
  | { readonly kind: "lapsed"; readonly term: Term; readonly token: FencingToken }
  | { readonly kind: "released"; readonly term: Term; readonly token: FencingToken }
  /** This node learned of a new holder after knowing of none for `leaderlessMs` (null for the first since startup). */
  | {
      readonly kind: "tenureSeen";
      readonly holder: string;
      readonly token: FencingToken;
      readonly leaderlessMs: number | null;
      readonly handover: boolean;
      readonly cause?: ChangeCause | null;
    }
  /** A client in this pod acquired a named lock after waiting for `waitedMs`. */
  | { readonly kind: "lockHeld"; readonly name: string; readonly token: FencingToken; readonly waitedMs: number }
  | { readonly kind: "lockGivenBack"; readonly name: string; readonly token: FencingToken; readonly heldMs: number }
  /** A client in this pod requests a share of `of` partitions, and waits because the set is in use with `inUse`. */
  | {
      readonly kind: "partitionCountDiffers";
      readonly set: string;
      readonly client: string;
      readonly of: number;
      readonly inUse: number;
    }
  /** An operator in the pod `requestedBy` has revoked a hold in this pod. */
  | { readonly kind: "lockRevoked"; readonly name: string; readonly token: FencingToken; readonly requestedBy: string }
  /** A request of this pod to start a scheduled job has been decided. */
  | {
      readonly kind: "jobRequested";
      readonly name: string;
      readonly dueAt: number | null;
      readonly outcome: JobRequestOutcome;
      /** Why the job was not started. */
      readonly reason?: string;
      readonly routine?: boolean;
    }
  | JobEvent
  /** Named locks of this pod expired because they were not renewed in time. `names` is a sample of them. */
  | { readonly kind: "locksLapsed"; readonly count: number; readonly names: readonly string[] }
  | { readonly kind: "transferStarted"; readonly target: string; readonly term: Term }
  | {
      readonly kind: "successorChosen";
      readonly target: string;
      readonly cause: ChangeCause | null;
      readonly why: string;
    }
  | { readonly kind: "transferFailed"; readonly term: Term }
  | {
      readonly kind: "draining";
      readonly cause:
        | "signal"
        | "ineligible"
        | "transfer"
        | "silence"
        | "priority"
        | "api_access"
        | "trial"
        | "trial_failed";
      readonly timeoutMs: number;
    }
  | { readonly kind: "drained"; readonly confirmed: boolean }
  /** A silent client loses `lock`, or leadership if that is null. `client` is null for an application without an ID. */
  | {
      readonly kind: "clientTimedOut";
      readonly client: string | null;
      readonly lock: string | null;
      readonly setting: TimeoutSetting;
    }
  /** The first request for leadership with a client ID in a locks-only pod. */
  | { readonly kind: "leadershipRefused"; readonly client: string }
  /** The first time that an application which polls only occasionally has found another pod leading. */
  | { readonly kind: "occasionalPolling"; readonly leader: string }
  /** The state of the leader's program in this pod has changed. `failed` is true at most once per token. */
  | ({
      readonly kind: "programChanged";
      readonly token: FencingToken;
      readonly state: ProgramState;
      readonly failed: boolean;
    } & Partial<ProgramExit>)
  /** This pod has reached a verdict. `pod` is a pod of that revision. */
  | {
      readonly kind: "revisionJudged";
      readonly revision: string;
      readonly verdict: Verdict;
      readonly reason: string | null;
      readonly pod: string;
    }
  | { readonly kind: "revisionUnknown" }
  | { readonly kind: "eligibilityChanged"; readonly eligible: boolean }
  | { readonly kind: "priorityChanged"; readonly priority: number }
  | { readonly kind: "configurationChanged"; readonly voters: readonly string[]; readonly learners: readonly string[] }
  /** The log up to `index` was replaced by a snapshot, this node's own or the leader's. */
  | { readonly kind: "snapshotTaken"; readonly index: number; readonly from: "self" | "leader" }
  /** This incarnation was admitted to an existing group. */
  | { readonly kind: "joined"; readonly groupId: string; readonly term: Term; readonly index: number }
  /** A committed configuration no longer includes this incarnation. */
  | { readonly kind: "removed" }
  /** The group lease belongs to a newer group. The node discards its state and joins as a new member. */
  | { readonly kind: "groupOver"; readonly groupId: string }
  /** `leftMs` is the remaining validity of the group lease on this pod. */
  | { readonly kind: "groupLeaseRenewed"; readonly leftMs: number }
  | { readonly kind: "peerConnected"; readonly peer: string; readonly incarnation: string; readonly version: string }
  | { readonly kind: "peerDisconnected"; readonly peer: string }
  | { readonly kind: "peerRoundTrip"; readonly peer: string; readonly durationMs: number }
  | { readonly kind: "storageSynced"; readonly durationMs: number }
  | { readonly kind: "storageTailCut"; readonly bytes: number }
  /** An operational error, counted by code. `where` is a peer, an address or a path. */
  | { readonly kind: "fault"; readonly code: ErrorCode; readonly where: string; readonly message: string }
  | { readonly kind: "listening"; readonly api: number; readonly ops: number; readonly peers: number }
  /** The process exits with status 1. `stack` is set only for a bug in tenure itself. */
  | { readonly kind: "fatal"; readonly code: ErrorCode; readonly message: string; readonly stack: string | null }
  | { readonly kind: "stopping"; readonly signal: string }
  | { readonly kind: "stopped" };

export interface Observer {
  observe(event: NodeEvent): void;
}

export const JOB_REQUEST_OUTCOMES = ["started", "duplicate", "busy", "failed"] as const;
export type JobRequestOutcome = (typeof JOB_REQUEST_OUTCOMES)[number];

/** `wanted`: the lock is free and has waiters. `kept`: the lock is unavailable until its keep time has elapsed. */
export const LOCK_STATES = ["held", "kept", "wanted"] as const;
export type LockState = (typeof LOCK_STATES)[number];

/** Gauge values, sampled on each scrape so that they cost nothing in between. */
export interface NodeSample {
  readonly isLeader: boolean;
  readonly token: number;
  readonly leaseRemainingMs: number;
  /** The duration that the most recent Raft leader requested (L9). */
  readonly currentLeaseDurationMs: number;
  /** The remaining validity of the group lease on this pod, or null if it has none yet. */
  readonly groupLeaseLeftMs: number | null;
  /** For how long this pod's requests for the Lease have been failing or waiting, or 0. */
  readonly groupLeaseFailingMs: number;
  /** How many voters have a recovery ticket, and how many would have one in a healthy group of this size. */
  readonly tickets: { readonly usable: number; readonly expected: number };
  readonly term: number;
  readonly role: Role | "learner" | "none";
  readonly commitIndex: number;
  readonly lastIndex: number;
  readonly members: { readonly voter: number; readonly learner: number };
  readonly peers: readonly { readonly name: string; readonly connected: boolean }[];
  /** Total time during which this node knew of no holder. */
  readonly leaderlessMs: number;
  readonly eligible: boolean;
  readonly locksOnly: boolean;
  /** Whether the application requests leadership, and this pod may become the leader. */
  readonly wantsLeadership: boolean;
  readonly draining: boolean;
  /** The state of the program that last ran as the leader in this pod, or null if there is none to report. */
  readonly program: ProgramState | null;
  /** The verdict on this pod's revision, or null unless the pod verifies its rollouts. */
  readonly verdict: Verdict | null;
  /** Null if no relay has reported to this sidecar. */
  readonly relay: RelayReport | null;
  /** Time since the application's last request, or 0 while it has a long poll pending. */
  readonly applicationIdleMs: number;
  /** The number of named locks that clients in this pod hold. */
  readonly locksHeld: number;
  /** The age of the oldest hold and of the longest current wait among those clients, or 0 if there is none. */
  readonly oldestHoldMs: number;
  readonly longestWaitMs: number;
  /** The number of named locks in the group, by state. Null unless this pod is the Raft leader. */
  readonly locks: Readonly<Record<LockState, number>> | null;
  readonly jobRecords: number;
  /** The number of jobs by the outcome of their last run. */
  readonly jobs: Readonly<Record<ListedOutcome, number>>;
}

/** The settings that limit how long a holder may stay silent. */
export type TimeoutSetting = "TENURE_APPLICATION_TIMEOUT" | "TENURE_RENEWAL_TIMEOUT";
