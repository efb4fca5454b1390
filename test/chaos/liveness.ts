/**
 * The liveness checker. After each injection or healing that leaves a quorum intact, a holder must exist within a
 * bound.
 *
 * Each interval between two such events is checked separately. A quorum is intact if fewer than half of the pods are
 * impaired. The bound is longer if the quorum was only just restored, because its pods must reconnect first. An
 * interval that ends without a holder before its bound is counted as cut short, and is not a failure.
 */
import type { FaultRecord, Interval } from "./record.ts";
import type { Claim } from "../support/oracle.ts";

export interface Bounds {
  /** The bound if the quorum was already intact. */
  readonly faultMs: number;
  /** The bound if the quorum was recently restored. */
  readonly healMs: number;
  /** How long a restoration counts as recent. */
  readonly settleMs: number;
}

export interface Recovery {
  readonly atMs: number;
  /** The time until the first claim, or 0 if a holder existed throughout. */
  readonly tookMs: number;
  readonly boundMs: number;
  readonly causes: readonly string[];
}

export interface Liveness {
  readonly recoveries: readonly Recovery[];
  readonly late: readonly Recovery[];
  /** The number of intervals that ended too early to be checked. */
  readonly cutShort: number;
}

interface Disturbance {
  readonly atMs: number;
  readonly text: string;
}

/** @param stalledMs returns how long the machine stalled during an interval, which is added to the bound */
export function livenessOf(
  names: readonly string[],
  faults: readonly FaultRecord[],
  claims: readonly Claim[],
  runInterval: Interval,
  bounds: Bounds,
  stalledMs: (interval: Interval) => number,
): Liveness {
  const disturbances = disturbancesOf(faults, runInterval);
  const ordered = claims.toSorted((a, b) => a.fromMs - b.fromMs);
  const recoveries: Recovery[] = [];
  const late: Recovery[] = [];
  let cutShort = 0;
  let quorumRestoredMs = runInterval.fromMs;
  for (const [position, { atMs, text }] of disturbances.entries()) {
    const endMs = disturbances[position + 1]?.atMs ?? runInterval.toMs;
    const active = faults.filter(({ injected, healed }) => overlapsAt({ injected, healed }, atMs, endMs));
    const impaired = new Set(active.flatMap((fault) => fault.impaired));
    const hasQuorum = (names.length - impaired.size) * 2 > names.length;
    if (!hasQuorum || active.some(({ blind }) => blind)) {
      quorumRestoredMs = endMs;
      continue;
    }
    const held = ordered.find(({ untilMs, fromMs }) => untilMs > atMs && fromMs < endMs);
    const tookMs = held === undefined ? endMs - atMs : Math.max(0, held.fromMs - atMs);
    const isFresh = atMs - quorumRestoredMs < bounds.settleMs || recentlyHealed(faults, atMs, bounds.settleMs);
    const boundMs =
      (isFresh ? bounds.healMs : bounds.faultMs) + stalledMs({ fromMs: atMs, toMs: Math.min(endMs, atMs + tookMs) });
    const recovery = { atMs, tookMs, boundMs, causes: [text, ...active.map(({ kind }) => kind)] };
    if (tookMs > boundMs) late.push(recovery);
    else if (held === undefined) cutShort += 1;
    else recoveries.push(recovery);
  }
  return { recoveries, late, cutShort };
}

/** The start of the run also counts as a disturbance, because the group must bootstrap. */
function disturbancesOf(faults: readonly FaultRecord[], { fromMs, toMs }: Interval): readonly Disturbance[] {
  const found: Disturbance[] = [{ atMs: fromMs, text: "start" }];
  for (const { kind, injected, healed } of faults) {
    found.push({ atMs: injected.fromMs, text: `${kind} begins` }, { atMs: injected.toMs, text: `${kind} began` });
    if (healed === null) continue;
    found.push({ atMs: healed.fromMs, text: `${kind} ends` }, { atMs: healed.toMs, text: `${kind} ended` });
  }
  return found.filter(({ atMs }) => atMs < toMs).toSorted((a, b) => a.atMs - b.atMs);
}

/** Whether the fault was active at any time in the interval, including its injection and healing. */
function overlapsAt({ injected, healed }: Pick<FaultRecord, "injected" | "healed">, fromMs: number, toMs: number) {
  return injected.fromMs < toMs && (healed?.toMs ?? Number.POSITIVE_INFINITY) > fromMs;
}

function recentlyHealed(faults: readonly FaultRecord[], atMs: number, settleMs: number): boolean {
  return faults.some(({ healed }) => healed !== null && healed.toMs <= atMs && atMs - healed.toMs < settleMs);
}
