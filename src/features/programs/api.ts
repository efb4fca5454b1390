/**
 * The state of the program that `tenure-run` starts in the leader. The field names are part of the HTTP API and of the
 * peer protocol. No safety rule depends on this state.
 */
import type { FencingToken } from "../../base/types.ts";

export const PROGRAM_STATES = ["starting", "ready", "not-ready", "exited"] as const;
export type ProgramState = (typeof PROGRAM_STATES)[number];

/**
 * `self`: the program exited of its own accord. `probe`: its startup or liveness probe failed. `stop`: it was stopped
 * for a handover, a lost lease or the end of its pod.
 */
export const EXIT_CAUSES = ["self", "probe", "stop"] as const;

export interface ProgramExit {
  /** As a shell reports it: 128 plus the number of a fatal signal. */
  readonly status: number;
  readonly cause: (typeof EXIT_CAUSES)[number];
}

/** A program runs at most once per token. */
export interface ProgramReport {
  readonly token: FencingToken;
  readonly state: ProgramState;
  /** Null while the program runs. It stays null if `tenure-run` itself was killed or frozen. */
  readonly exit: ProgramExit | null;
}

/** The body of `PUT /program`. */
export interface OwnProgramReport extends ProgramReport {
  /** The time that the program's probes allow it to become ready. */
  readonly startTimeoutMs?: number;
}

export interface ProgramRun extends ProgramReport {
  readonly pod: string;
  /** How long the program has been in this state. */
  readonly forMs: number;
}

/** The body of `PUT /relay`. */
export interface RelayReport {
  readonly held: number;
  /** The total since `tenure-run` started. */
  readonly rejected: number;
}

/** The sender's own run, the runs that it knows to have ended, or the name of its workload. */
export interface ProgramRunsMessage {
  readonly kind: "programRuns";
  readonly runs: readonly ProgramRun[];
  readonly workload?: string;
}

export interface LeaderProgram extends ProgramRun {
  /** The number of runs in all pods that have failed in the last ten minutes. */
  readonly recentFailures: number;
}

/** What `tenure-run` reports to its sidecar. */
export interface ProgramReports {
  /** Records the program's state and sends it to the group. Throws `not_holder` unless this pod has held the token. */
  reportProgram(report: OwnProgramReport): void;
  reportRelay(report: RelayReport): void;
  /** Records the workload whose program wants the default lock in this pod, and sends its name to the group. */
  reportWorkload(name: string): void;
}

export interface ProgramSample {
  /** The state of the program that last ran as the leader in this pod, or null if there is none to report. */
  readonly program: ProgramState | null;
  /** Null if no relay has reported to this sidecar. */
  readonly relay: RelayReport | null;
}

/** The state of the leader's program in this pod has changed. `failed` is true at most once per token. */
interface ProgramChanged extends Partial<ProgramExit> {
  readonly kind: "programChanged";
  readonly token: FencingToken;
  readonly state: ProgramState;
  readonly failed: boolean;
}

declare module "../../ports/transport.ts" {
  interface FeatureMessages {
    readonly programs: ProgramRunsMessage;
  }
}

declare module "../../ports/observer.ts" {
  interface FeatureEvents {
    readonly programs: ProgramChanged;
  }
}

declare module "../../ports/application.ts" {
  interface ClusterResponse {
    /**
     * The leader's program, or the last one to exit while no application leads. Null if the leader's application does
     * not report its state.
     */
    readonly program?: LeaderProgram | null;
  }
  interface ClusterMember {
    /** The workload of the member's program, if `tenure-run` has reported one. */
    readonly workload?: string;
  }
  interface PastTenure {
    /** The program that ran under this token, if `tenure-run` has reported one. */
    readonly program?: Pick<ProgramReport, "state" | "exit">;
  }
}

/** Whether the program ended in a failure, as opposed to being stopped or finishing its work. */
export function hasFailed({ state, exit }: Omit<ProgramReport, "token">): boolean {
  if (state !== "exited") return false;
  return exit === null || exit.cause === "probe" || (exit.cause === "self" && exit.status !== 0);
}

export function hasCompleted({ exit }: Omit<ProgramReport, "token">): boolean {
  return exit?.cause === "self" && exit.status === 0;
}

/** A predicate for "the program", such as "is not ready". */
export function describeProgram({ state, exit }: Omit<ProgramReport, "token">): string {
  if (state !== "exited") return `is ${state.replace("-", " ")}`;
  if (exit === null) return "ended without an exit status";
  if (exit.cause === "probe") return `failed a probe and exited with status ${exit.status}`;
  return `${exit.cause === "stop" ? "was stopped and " : ""}exited with status ${exit.status}`;
}
