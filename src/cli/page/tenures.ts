/**
 * Draws past tenures on a timeline. The Raft log has no timestamps, so only tenures that this pod observed have a bar.
 */
import { formatElapsed } from "../format.ts";
import { outcomeOf } from "../program.ts";
import type { ClusterResponse, HistoryResponse, PastTenure } from "../../ports/application.ts";
import { hasFailed } from "../../features/programs/api.ts";
import { element } from "./dom.ts";
import { tableRow } from "./table.ts";

export const TENURE_COLUMNS = ["Pod", "Duration", "Timeline", "Token", "Began with"];
const MAX_ROWS = 16;

/**
 * The sidecar also releases the lock of an application that has crashed, so a release alone proves no handover. Only
 * the holder's own pod knows of a lapse directly. The others learn of it as the cause of the next tenure.
 */
function endOf({ end, lapsed, program }: PastTenure, next: PastTenure | undefined): string {
  if (lapsed === true || next?.cause === "expiry") return "lost its lease";
  if (end !== "released") return "ended";
  if (next?.cause === "failure") return "application failed or exited";
  return program?.exit?.cause === "stop" ? "handed over" : "released";
}

/**
 * In a failover, the new Raft leader's claim is in the log while that pod still waits for the old lease to end. The
 * history can also be newer than `cluster`, but a tenure that is younger than a lease cannot have expired.
 */
function isIncoming(tenure: PastTenure, cluster: ClusterResponse, elapsedMs: number): boolean {
  const { name, term, end, lapsed, firstSeenMs } = tenure;
  if (end !== "current" || lapsed === true) return false;
  if (firstSeenMs !== null) return firstSeenMs + elapsedMs < cluster.leaseDurationMs;
  const isRaftLeader = cluster.members.some((member) => member.name === name && member.role === "leader");
  return term > cluster.term || (term === cluster.term && isRaftLeader);
}

/** @param outcome null for the current tenure */
function describeDuration(outcome: string | null, heldMs: number, isWhole: boolean): string {
  const duration = formatElapsed(heldMs);
  if (outcome === null) return `${isWhole ? "held" : "known"} for ${duration}`;
  return isWhole ? `${outcome} after ${duration}` : `${outcome}, known for ${duration}`;
}

/**
 * @param cluster names the current holder, whose tenure the history may still lack
 * @param elapsedMs the time since the response was received
 */
export function tenureRows(
  { tenures }: HistoryResponse,
  cluster: ClusterResponse,
  elapsedMs: number,
): readonly HTMLElement[] {
  const shown = tenures.slice(0, MAX_ROWS);
  const oldest = shown.findLast(({ firstSeenMs }) => firstSeenMs !== null);
  const timelineMs = Math.max(1, (oldest?.firstSeenMs ?? 0) + elapsedMs);

  return shown.map((tenure, index) => {
    const { name, token, end, firstSeenMs, lastSeenMs } = tenure;
    const isCurrent = name === cluster.standing.name && end === "current";
    const isTakingOver = !(isCurrent && firstSeenMs !== null) && isIncoming(tenure, cluster, elapsedMs);
    const outcome = isTakingOver ? "taking over" : (outcomeOf(tenure) ?? endOf(tenure, shown[index - 1]));
    const endMs = isCurrent ? 0 : (lastSeenMs ?? 0) + elapsedMs;
    const heldMs = (firstSeenMs ?? 0) + elapsedMs - endMs;

    const bar = element("i");
    bar.style.width = `${((100 * heldMs) / timelineMs).toFixed(1)}%`;
    bar.style.right = `${((100 * endMs) / timelineMs).toFixed(1)}%`;

    const isSeen = firstSeenMs !== null;
    // Unless this pod has observed its predecessor, the tenure may have begun before this pod saw it.
    const isWhole = typeof tenures[index + 1]?.firstSeenMs === "number";
    const cells = [
      name,
      isSeen && !isTakingOver ? describeDuration(isCurrent ? null : outcome, heldMs, isWhole) : outcome,
      isSeen ? element("em", isWhole ? "" : "open", bar) : isTakingOver ? "" : "not observed by this pod",
      String(token),
      tenure.cause ?? "",
    ];

    const isFailure = tenure.program !== undefined && hasFailed(tenure.program);
    return tableRow(TENURE_COLUMNS, cells, isFailure ? "trouble" : isCurrent ? "current" : "");
  });
}
