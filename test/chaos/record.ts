/**
 * What a campaign leaves behind for the verdicts: claims, writes and faults, as plain values. Times are ms on the
 * machine's true CLOCK_MONOTONIC.
 */
import type { FaultKind } from "./kinds.ts";

/** From when to when one application believed that it held one token. A stop that it announced ends it earlier. */
export interface Claim {
  /** See `holderName`. */
  readonly name: string;
  readonly token: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** After a release with a keep time, nobody may acquire the lock before `untilMs`. */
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

/** A try to write, as the ledger saw it, in its order. */
export interface Write {
  readonly name: string;
  readonly token: number;
  readonly atMs: number;
  readonly decidedAtMs: number;
  /** The deadline that the writer went by. */
  readonly untilMs: number;
  /** Sent on purpose after the end of its tenure. */
  readonly late: boolean;
}

/** From before the first step until after the last one. */
export interface Span {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface FaultRecord {
  readonly round: number;
  readonly kind: FaultKind;
  readonly targets: readonly string[];
  /** The pods that do not work meanwhile. */
  readonly impaired: readonly string[];
  /** Whether the witnesses may miss a holder meanwhile. */
  readonly blind: boolean;
  readonly injected: Span;
  /** Null while it lasts. */
  readonly healed: Span | null;
  /** What shows that it happened, or null. */
  readonly proof: string | null;
}
