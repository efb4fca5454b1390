/** Computes the dials that show a pod and the group lease at one instant. */
import { type Dial, ROLE_LABELS } from "../src/cli/page/dial.ts";
import type { GroupLeaseState, PodState } from "./recorded.ts";

type PodStates = readonly (PodState | null)[];

const seconds = (ms: number): string => `${(ms / 1_000).toFixed(1)} s`;

/**
 * @param all The states of all pods.
 * @param leaseMs The duration that a full ring represents.
 */
export function dialOfPod(name: string, state: PodState | null, all: PodStates, nowMs: number, leaseMs: number): Dial {
  if (state === null) return { name, note: "not started", detail: "", tone: "off", lease: 0, promise: 0 };
  const leftMs = Math.max(0, state.actsUntilMs - nowMs);
  const isUnresponsive = state.phase === "dead" || state.phase === "paused";
  return {
    name,
    note: noteOf(state, all),
    detail: leftMs > 0 ? `may act ${seconds(leftMs)}` : faultOf(state),
    tone: leftMs > 0 ? "acts" : isUnresponsive ? "off" : faultOf(state) === "" ? "calm" : "trouble",
    lease: leftMs / leaseMs,
    promise: Math.max(0, state.promiseUntilMs - nowMs) / leaseMs,
  };
}

function noteOf({ phase, role, term, tokenBase, isDeleted }: PodState, all: PodStates): string {
  if (phase === "dead") return isDeleted ? "deleted" : "sidecar down";
  if (phase === "paused") return "frozen";
  if (role === null) return "finding a group";

  const isSuccessor = (other: PodState | null): boolean =>
    other?.role === "leader" && (other.tokenBase === tokenBase ? other.term > term : other.tokenBase > tokenBase);
  return `${role === "leader" && all.some(isSuccessor) ? "replaced" : ROLE_LABELS[role]}, term ${term}`;
}

function faultOf({ isIsolated, rate, phase }: PodState): string {
  if (phase === "dead") return "";
  if (isIsolated) return "partitioned";
  return rate === 1 ? "" : `clock ${Math.round(Math.abs(1 - rate) * 100)}% ${rate < 1 ? "slow" : "fast"}`;
}

export function dialOfGroupLease(state: GroupLeaseState | null, nowMs: number): Dial {
  const leftMs = state === null ? 0 : Math.max(0, state.renewedMs + state.durationMs - nowMs);
  const isAway = state?.isAway === true;
  return {
    name: "group lease",
    note: isAway ? "API server down" : "API server",
    detail: seconds(leftMs),
    tone: isAway ? "off" : "calm",
    lease: 0,
    promise: leftMs / Math.max(1, state?.durationMs ?? 1),
  };
}
