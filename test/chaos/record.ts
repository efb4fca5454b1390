/**
 * The history that a campaign records for the checkers: claims, writes and faults. Times are in ms on the machine's
 * real CLOCK_MONOTONIC.
 */
import type { FaultKind } from "./kinds.ts";

/** After a release with a keep time, no client may acquire the lock before `untilMs`. */
export interface Keep {
  readonly name: string;
  readonly token: number;
  readonly untilMs: number;
}

/** The default lock is held by a pod, a named lock by one client in a pod. */
export function holderName(pod: string, client: string | undefined): string {
  return client === undefined ? pod : `${pod}/${client}`;
}

export function podOf(holder: string): string {
  return holder.split("/", 1)[0] ?? holder;
}

/** An attempted write, as the ledger received it. */
export interface Write {
  readonly name: string;
  readonly token: number;
  readonly atMs: number;
  readonly decidedAtMs: number;
  /** The deadline that the writer relied on. */
  readonly untilMs: number;
  /** Whether the write was deliberately sent after the end of the tenure. */
  readonly late: boolean;
}

/** A time interval. For an operation, it starts before the first step and ends after the last. */
export interface Interval {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface FaultRecord {
  readonly round: number;
  readonly kind: FaultKind;
  readonly targets: readonly string[];
  /** The pods that cannot operate during the fault. */
  readonly impaired: readonly string[];
  /** Whether a holder may exist during the fault without an application reporting it. */
  readonly blind: boolean;
  readonly injected: Interval;
  /** Null while the fault is active. */
  readonly healed: Interval | null;
  /** Evidence that the fault had an effect, or null if there is none. */
  readonly proof: string | null;
}
