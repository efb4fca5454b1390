/**
 * Decides whether each kind of fault works. One injection may have no effect by chance: for example, a sidecar may be
 * idle while its CPU is throttled. A kind that has had no effect yet is therefore injected again before it is judged.
 */
import { type FaultKind, rowOf } from "./kinds.ts";
import type { FaultRecord } from "./record.ts";
import type { PlannedFault } from "./schedule.ts";

/** A kind fails the campaign if it has been injected this many times and has never had an effect. */
export const MIN_INJECTIONS = 5;
/** The maximum number of extra attempts for one kind. It allows for attempts that find no target. */
export const MAX_EXTRA_ATTEMPTS = 2 * MIN_INJECTIONS;

type Injected = Pick<FaultRecord, "kind" | "proof">;

/** The kinds that were injected often enough to be judged, and never had an effect. */
export function ineffectiveKinds(faults: readonly Injected[]): readonly FaultKind[] {
  return [...unprovenKinds(faults, [])].filter(([, count]) => count >= MIN_INJECTIONS).map(([kind]) => kind);
}

/**
 * The kinds that have had no effect, but were injected too rarely to be judged.
 * @param missed the kinds that found no target at least once
 */
export function undecidedKinds(faults: readonly Injected[], missed: Iterable<FaultKind>): readonly FaultKind[] {
  return [...unprovenKinds(faults, missed)].filter(([, count]) => count < MIN_INJECTIONS).map(([kind]) => kind);
}

/**
 * Yields faults until every kind is decided or has used up its attempts. The caller injects each fault before it takes
 * the next. The faults have their longest duration, and alternate between the holder and the other pods.
 */
export function* extraFaults(undecided: () => readonly FaultKind[], leaseMs: number): Generator<PlannedFault, void> {
  for (let attempt = 0; attempt < MAX_EXTRA_ATTEMPTS; attempt += 1) {
    for (const kind of undecided()) {
      const [, longest] = rowOf(kind).durationRange;
      const target = attempt % 2 === 0 ? "holder" : (attempt - 1) / 2;
      const detail = ((attempt % MIN_INJECTIONS) + 0.5) / MIN_INJECTIONS;
      yield { kind, atMs: 0, forMs: Math.round(longest * leaseMs), target, detail };
    }
  }
}

/** The number of injections of each kind that was attempted and has had no effect. */
function unprovenKinds(faults: readonly Injected[], missed: Iterable<FaultKind>): ReadonlyMap<FaultKind, number> {
  const counts = new Map([...missed].map((kind) => [kind, 0]));
  for (const { kind } of faults) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  for (const { kind, proof } of faults) if (proof !== null) counts.delete(kind);
  return counts;
}
