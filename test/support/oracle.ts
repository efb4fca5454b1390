/**
 * The oracle with which every test of real processes judges mutual exclusion and token order. A test converts its
 * records to claims, and has no rule of its own. Even a microsecond of overlap is a violation, because a slow machine
 * can delay responses but cannot make two grants valid at the same time.
 */

/**
 * An interval during which one holder was entitled to act with one token. All claims of a history need the same clock.
 * A claim may be shorter than the true tenure, but never longer: take its start after the acquisition, and its end from
 * the deadline or before the release.
 */
export interface Claim {
  /** The holder: a pod, a process or a call, depending on which of them may share a token. */
  readonly name: string;
  readonly token: number;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** A moment at which a holder acted, such as a heartbeat or a write. */
export interface Action {
  readonly name: string;
  readonly token: number;
  readonly atMs: number;
}

/** Returns one claim for each holder and token, which lasts from the first action to the last. */
export function claimsOf(actions: readonly Action[]): readonly Claim[] {
  const claims = new Map<string, Claim>();
  for (const { name, token, atMs } of actions) {
    const key = title({ name, token });
    const { fromMs = atMs, untilMs = atMs } = claims.get(key) ?? {};
    claims.set(key, { name, token, fromMs: Math.min(fromMs, atMs), untilMs: Math.max(untilMs, atMs) });
  }
  return [...claims.values()];
}

/** Describes each violation of mutual exclusion or token order. Claims that merely touch do not overlap. */
export function violationsOf(claims: readonly Claim[]): readonly string[] {
  const ordered = claims.toSorted((a, b) => a.fromMs - b.fromMs || a.token - b.token);
  return [...overlaps(ordered), ...fallenTokens(ordered)];
}

/** Judges the claims of each lock separately. */
export function violationsByLock(claims: readonly (Claim & { readonly lock: string })[]): readonly string[] {
  const locks = [...Map.groupBy(claims, ({ lock }) => lock)];
  return locks.flatMap(([lock, own]) => violationsOf(own).map((violation) => `lock "${lock}": ${violation}`));
}

/** Compares each claim with the earlier claim that ends latest. */
function overlaps(ordered: readonly Claim[]): readonly string[] {
  const violations: string[] = [];
  let reaching: Claim | null = null;
  for (const claim of ordered) {
    if (reaching !== null && claim.fromMs < reaching.untilMs) {
      const commonMs = Math.min(claim.untilMs, reaching.untilMs) - claim.fromMs;
      violations.push(
        `two holders for ${commonMs.toFixed(3)} ms: ${title(reaching)} up to ${reaching.untilMs.toFixed(3)}, ` +
          `${title(claim)} from ${claim.fromMs.toFixed(3)}`,
      );
    }
    if (reaching === null || claim.untilMs > reaching.untilMs) reaching = claim;
  }
  return violations;
}

/** Equal tokens are also a violation, because a fenced store could not distinguish the writers. */
function fallenTokens(ordered: readonly Claim[]): readonly string[] {
  const violations: string[] = [];
  let highest: Claim | null = null;
  for (const claim of ordered) {
    if (highest !== null && claim.token <= highest.token) {
      const verb = claim.token === highest.token ? "repeats" : "falls below";
      violations.push(`a token ${verb} an earlier one: first ${title(highest)}, later ${title(claim)}`);
    }
    if (highest === null || claim.token > highest.token) highest = claim;
  }
  return violations;
}

export function title({ name, token }: Pick<Claim, "name" | "token">): string {
  return `${name} with token ${token}`;
}
