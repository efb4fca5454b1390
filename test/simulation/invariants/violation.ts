/** The names of the invariants. Each has a mutant that its check must detect (test/mutants/checks.ts). */
export const RULES = [
  "exclusion",
  "linearizable",
  "token",
  "answer",
  "deadline",
  "backing",
  "minority",
  "quorum",
  "promise",
  "wait",
  "lapse",
  "revocation",
  "tenure",
  "transfer",
  "handover",
  "announcement",
  "eligibility",
  "stretch",
  "leader stickiness",
  "one leader at a time",
  "one vote per term",
  "log matching",
  "leader completeness",
  "committed prefix",
  "figure 8",
  "durability",
  "snapshot",
  "change",
  "removal",
  "one group",
  "group end",
  "group wait",
  "pledge",
  "disk identity",
  "stopped disk",
  "storage",
  "bounds",
  "liveness",
  "heals",
  "recovery",
  "shutdown",
  "comparison",
  "takeover",
  "slow faults",
  "quiet",
  "joins",
  "seats",
  "connections",
  "refusal",
  "named exclusion",
  "named token",
  "key token",
  "named liveness",
  "healthy holder",
  "starvation",
  "keep time",
  "lock limit",
  "even shares",
  "footprint",
  "job once",
  "job liveness",
  "job report",
  "job pause",
  "monitoring",
  "assertion",
] as const;
export type Rule = (typeof RULES)[number];

/** Tolerance for floating-point error in sums of a few values of about 10^10 ms (a hundred days). */
export const ROUNDING_MS = 1e-4;

export class Violation extends Error {
  override readonly name = "Violation";
  readonly rule: Rule;

  constructor(rule: Rule, detail: string, options?: { readonly cause?: unknown }) {
    super(`${rule}: ${detail}`, options);
    this.rule = rule;
  }
}

let only: Rule | null = null;

/** Enables only this rule, to exercise a check that others would preempt. Null enables all rules. */
export function checkOnly(rule: Rule | null): void {
  only = rule;
}

export function isChecked(rule: Rule): boolean {
  return only === null || only === rule;
}

export function check(condition: boolean, rule: Rule, detail: () => string): void {
  if (!condition && isChecked(rule)) throw new Violation(rule, detail());
}
