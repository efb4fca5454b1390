/**
 * Fencing tokens: the group's token base plus a log index (docs/internals/group-lease.md#g8).
 *
 * Within a group, a later acquisition has a larger index. Across groups, tokens are reserved in blocks, as a database
 * caches a sequence: a group issues no token above the ceiling that it has recorded in the Lease, and its successor
 * starts at that ceiling. The wall clock provides a lower bound for the case that the Lease itself is lost, which works
 * only because ceilings stay close to the tokens actually issued.
 */
import { assert } from "../../base/assert.ts";
import { LEGACY_TOKEN_RANGE, MAX_TOKEN_BASE } from "../../base/limits.ts";
import { type FencingToken, fencingToken, type LogIndex } from "../../base/types.ts";

/** Tokens available per second of wall-clock time. 2^22 x 2^31 s stays below 2^53 until 2093. */
export const TOKENS_PER_SECOND = 2 ** 22;

/**
 * Returns the token base that corresponds to a wall-clock time.
 *
 * @param seconds since 2025-01-01T00:00:00Z on the bootstrapping pod's clock. The fraction matters: a group that is
 * bootstrapped, lost entirely and bootstrapped again within one second must not repeat a token.
 */
export function tokenBaseOf(seconds: number): number {
  assert(Number.isFinite(seconds) && seconds >= 0, "the time of a token base is finite and not negative");
  const base = Math.floor(seconds * TOKENS_PER_SECOND);
  assert(base <= MAX_TOKEN_BASE, "a token base leaves its tokens below 2^53");
  return base;
}

/** The tokens that a group has reserved: above the base, up to and including the ceiling. */
export interface TokenRange {
  readonly tokenBase: number;
  /** Absent if a version before 0.6.0 stored the range, which then has a fixed length. */
  readonly tokenCeiling?: number | undefined;
}

/** A ceiling that is not above the base belongs to an earlier group, and counts as absent. */
export function ceilingOf({ tokenBase, tokenCeiling = 0 }: TokenRange): number {
  return tokenCeiling > tokenBase ? tokenCeiling : Math.min(tokenBase + LEGACY_TOKEN_RANGE, Number.MAX_SAFE_INTEGER);
}

/** Twice the headroom that a renewal reserves, so that not even a writer with a longer log comes near it (G8). */
export const RAISED_CEILING_GAP = 2 * TOKENS_PER_SECOND;

/**
 * Whether an operator has raised the ceiling, and so requested a new group. The fixed range of a Lease without a
 * ceiling is no request.
 *
 * @param used the token that corresponds to the end of the log
 */
export function isRaised(tokenBase: number, used: number, ceiling: number): boolean {
  return ceiling - used > RAISED_CEILING_GAP && ceiling !== ceilingOf({ tokenBase });
}

/**
 * Returns the base of a new group: at least the ceiling of every known predecessor, and at least the base that
 * corresponds to the wall clock.
 *
 * @param predecessors the token ranges of previous groups
 */
export function tokenBaseAfter(predecessors: readonly TokenRange[], seconds: number): number {
  const base = Math.max(tokenBaseOf(seconds), ...predecessors.map(ceilingOf));
  assert(base <= MAX_TOKEN_BASE, "a token base leaves its tokens below 2^53");
  return base;
}

export function tokenOf(tokenBase: number, claim: LogIndex): FencingToken {
  assert(claim > 0, "a claim has a positive index");
  return fencingToken(tokenBase + claim);
}
