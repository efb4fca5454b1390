/**
 * The IPC messages between the demo and a worker. They serve only to inject faults and report progress: a worker learns
 * whether it may write from its sidecar alone.
 */

export type WorkerCommand =
  /** Stop writing and hand over to the named pod, or to any pod if `to` is null. */
  | { readonly command: "resign"; readonly to: string | null }
  /** After the next deadline check, send SIGSTOP to the worker's own process before writing. */
  | { readonly command: "freeze" };

/** Why a worker has stopped writing. */
export const STOP_REASONS = {
  deadline: "its deadline has passed",
  notLeader: "its sidecar is no longer the leader",
  unreachable: "its sidecar is unreachable",
  rejected: "the ledger rejected its token",
  handover: "it is handing over",
  draining: "its sidecar is draining",
} as const;
export type StopReason = keyof typeof STOP_REASONS;

export type WorkerReport =
  | { readonly report: "started"; readonly token: number }
  | { readonly report: "stopped"; readonly token: number; readonly reason: StopReason }
  /** Sent immediately before the worker stops its own process. */
  | { readonly report: "frozen"; readonly token: number }
  | { readonly report: "handedOver"; readonly status: number };
