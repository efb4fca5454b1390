/**
 * Measures how long the group had no holder. A failover lasts from the start of a fault on the holder until an
 * application claims a new token. A gap is any interval that no claim covers.
 */
import { type FaultKind, SLOW_KINDS } from "./kinds.ts";
import type { FaultRecord, Interval } from "./record.ts";
import type { Claim } from "../support/oracle.ts";

export interface Failover {
  /** "several" means that other faults were also active during the failover. */
  readonly kind: FaultKind | "several";
  readonly atMs: number;
  readonly tookMs: number;
}

/** @param settleMs a change of holder more than this long after the fault was healed is not attributed to it */
export function failoversOf(
  claims: readonly Claim[],
  faults: readonly FaultRecord[],
  settleMs: number,
): readonly Failover[] {
  const ordered = claims.toSorted((a, b) => a.fromMs - b.fromMs);
  const seen = new Set<number>();
  return faults
    .filter(({ kind, proof }) => proof !== null && kind !== "clock-rate" && !SLOW_KINDS.includes(kind))
    .toSorted((a, b) => a.injected.fromMs - b.injected.fromMs)
    .flatMap((fault) => {
      const { kind, targets, injected, healed } = fault;
      const atMs = injected.fromMs;
      const held = ordered.findLast(({ fromMs }) => fromMs <= atMs);
      if (held === undefined || held.untilMs <= atMs || !targets.includes(held.name)) return [];
      const next = ordered.find(({ fromMs }) => fromMs > atMs);
      if (next === undefined || next.fromMs > (healed?.toMs ?? atMs) + settleMs || seen.has(next.token)) return [];
      seen.add(next.token);
      const interval = { fromMs: atMs, toMs: next.fromMs };
      const isAlone = !faults.some((other) => other !== fault && other.kind !== "clock-rate" && isOn(other, interval));
      return [{ kind: isAlone ? kind : ("several" as const), atMs, tookMs: next.fromMs - atMs }];
    });
}

function isOn({ injected, healed }: FaultRecord, { fromMs, toMs }: Interval): boolean {
  return injected.fromMs < toMs && (healed?.toMs ?? Number.POSITIVE_INFINITY) > fromMs;
}

/** Returns the intervals that no claim covers. */
export function gapsOf(claims: readonly Claim[], runInterval: Interval): readonly Interval[] {
  const gaps: Interval[] = [];
  let coveredMs = runInterval.fromMs;
  for (const { fromMs, untilMs } of claims.toSorted((a, b) => a.fromMs - b.fromMs)) {
    if (fromMs > coveredMs) gaps.push({ fromMs: coveredMs, toMs: Math.min(fromMs, runInterval.toMs) });
    coveredMs = Math.max(coveredMs, untilMs);
  }
  if (coveredMs < runInterval.toMs) gaps.push({ fromMs: coveredMs, toMs: runInterval.toMs });
  return gaps.filter(({ fromMs, toMs }) => toMs > fromMs);
}
