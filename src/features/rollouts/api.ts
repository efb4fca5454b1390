/**
 * The verdicts of verified rollouts (docs/internals/rollouts.md), as the HTTP API, the peers and the disk see them. The
 * field names are public. No safety rule depends on this state.
 */
import { type Presence, type Verdict, type VerdictList, VERDICTS } from "./rules/verdicts.ts";

export { type Verdict, VERDICTS };

/** An element of `revisions` in `/cluster`. */
export interface RevisionStatus {
  readonly revision: string;
  readonly workload: string;
  readonly verdict: Verdict;
  /** Why the revision failed, such as "the program exited with status 2". See `Judgement`. */
  readonly reason: string | null;
  /** The pod that reached the verdict. */
  readonly pod: string | null;
  /** The number of trials that leaders have started. */
  readonly trials: number;
  /** Some of the revision's pods. Empty if it has none left. */
  readonly pods: readonly string[];
}

/** The advice for a proven revision that has a reason. */
export const SHARED_CAUSE =
  "If that persists, a rollback will not help. Check their shared data, and any mounted ConfigMap or Secret";

/** The leader, while its revision is on trial. */
export interface TrialStatus {
  readonly revision: string;
  readonly pod: string;
}

/** What only the Raft leader knows. */
export interface RolloutView {
  readonly presence: readonly Presence[];
  readonly trial: TrialStatus | null;
}

/** A member sends its list to the Raft leader, which sends its own to all members. */
export interface VerdictsMessage {
  readonly kind: "verdicts";
  readonly records: VerdictList;
  readonly view?: RolloutView;
}

/** Outlives the pod's membership in a group, unlike `Storage`. Errors are reported, but are not fatal. */
export interface VerdictStore {
  /** Resolves to null if nothing has been saved. */
  load(): Promise<VerdictList | null>;
  /** Calls must not overlap. */
  save(records: VerdictList): Promise<void>;
}

export interface RolloutSettings {
  /** The pod stays unready until its revision has led, and been healthy, for `trialDurationMs`. */
  readonly verifyRollouts?: boolean;
  readonly trialDurationMs?: number;
  /** If absent, the verdicts are kept in memory only. */
  readonly verdictStore?: VerdictStore;
}

type RolloutEvent =
  /** This pod has reached a verdict. `pod` is a pod of that revision. */
  | {
      readonly kind: "revisionJudged";
      readonly revision: string;
      readonly verdict: Verdict;
      readonly reason: string | null;
      readonly pod: string;
    }
  | { readonly kind: "revisionUnknown" };

declare module "../../ports/transport.ts" {
  interface FeatureMessages {
    readonly rollouts: VerdictsMessage;
  }
}

declare module "../../ports/observer.ts" {
  interface FeatureEvents {
    readonly rollouts: RolloutEvent;
  }
}

declare module "../../ports/application.ts" {
  interface ClusterResponse {
    /** The recent revisions. Like `trial`, absent unless a pod of the group has set TENURE_VERIFY_ROLLOUTS. */
    readonly revisions?: readonly RevisionStatus[];
    readonly trial?: TrialStatus | null;
  }
}
