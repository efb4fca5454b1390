/**
 * What a pod may do in each state (docs/reference/labels.md#pod-states). The election, locks and jobs all follow it.
 */

/** The label of a pod that serves requests, but does no background work until tenure/promoted is true. */
export const UNPROMOTED = "tenure/eligible=when-promoted";

/** Why the pod does no background work: it has been made ineligible, or it is shutting down. */
export type DrainCause = "ineligible" | "draining";

export interface PodFacts {
  /** False in a witness, and while the application has opted out. */
  readonly isWilling: boolean;
  /** The pod label that makes the pod ineligible, as `KEY=VALUE`, or null. */
  readonly excludedBy: string | null;
  readonly locksOnly: boolean;
  readonly isStopping: boolean;
}

/** Each of the three rights includes those below it. A pod can use them only while it is a member of a group. */
export interface Rights {
  readonly mayLead: boolean;
  /** The pod may start jobs, hold shares, and run workers under named locks. */
  readonly mayWork: boolean;
  /** The pod may take mutexes and permits, and finish the jobs that it has started. */
  readonly mayServe: boolean;
  /** Null exactly if the pod may work. */
  readonly cause: DrainCause | null;
  /** The label that limits the rights, if nothing else does. */
  readonly label: string | null;
}

export const ALL_RIGHTS: Rights = { mayLead: true, mayWork: true, mayServe: true, cause: null, label: null };
export const NO_RIGHTS: Rights = { mayLead: false, mayWork: false, mayServe: false, cause: "ineligible", label: null };

export function rightsOf({ isWilling, excludedBy, locksOnly, isStopping }: PodFacts): Rights {
  if (isStopping) return { ...NO_RIGHTS, cause: "draining" };
  if (!isWilling) return NO_RIGHTS;
  if (excludedBy !== null) return { ...NO_RIGHTS, mayServe: excludedBy === UNPROMOTED, label: excludedBy };
  return { ...ALL_RIGHTS, mayLead: !locksOnly };
}

/** Whether a promotion is all that the pod lacks for background work. */
export function awaitsPromotion({ mayWork, mayServe }: Rights): boolean {
  return mayServe && !mayWork;
}
