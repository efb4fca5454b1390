/** The serializable form of a recorded simulation. All times are in milliseconds of true time, not of a pod's clock. */
import type { Role } from "../src/core/raft/effect.ts";
import type { Entry } from "./track.ts";

export interface PodState {
  readonly phase: "running" | "stopping" | "paused" | "dead";
  /** Null while the pod is not in a group. */
  readonly role: Role | null;
  readonly term: number;
  /** The token base of the pod's group, which is higher in a later group. */
  readonly tokenBase: number;
  /** The pod has been deleted with its disk, and its replacement has not started. */
  readonly isDeleted: boolean;
  /** The last token that the application received. */
  readonly token: number | null;
  readonly actsUntilMs: number;
  /** When the pod's promise to the leader expires. */
  readonly promiseUntilMs: number;
  readonly isIsolated: boolean;
  /** The rate of the pod's clocks, where 1 is exact. */
  readonly rate: number;
}

export interface GroupLeaseState {
  readonly isAway: boolean;
  readonly groupId: string | null;
  readonly renewedMs: number;
  readonly durationMs: number;
}

export type MessageCategory = "heartbeat" | "reply" | "election" | "handover" | "join" | "api";

export interface SentMessage {
  readonly from: number;
  readonly to: number;
  readonly category: MessageCategory;
  readonly atMs: number;
  readonly arrivalMs: number;
  readonly isLost: boolean;
}

export interface Caption {
  readonly text: string;
  /** The name of the applicable rule, as rules.ts looks it up. */
  readonly rule: string;
}

export interface TimedCaption extends Caption {
  readonly atMs: number;
}

export interface LateWrite {
  readonly atMs: number;
  readonly pod: number;
  readonly isRejected: boolean;
}

export interface Recorded {
  readonly pods: readonly (readonly Entry<PodState>[])[];
  readonly groupLease: readonly Entry<GroupLeaseState>[];
  readonly messages: readonly SentMessage[];
  readonly timeline: readonly TimedCaption[];
  readonly lateWrites: readonly LateWrite[];
  readonly moments: readonly { readonly atMs: number }[];
}

/** The recording of a group in which nothing has happened yet. */
export function emptyRecording(pods: number): Recorded {
  const entries = Array.from({ length: pods }, () => []);
  return { pods: entries, groupLease: [], messages: [], timeline: [], lateWrites: [], moments: [] };
}
