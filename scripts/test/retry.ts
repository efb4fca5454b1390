/**
 * The retry policy. Tests with real processes can time out on an overloaded machine, so such a failure is retried once,
 * after everything else has finished. A failure is retried only if both of these hold:
 *
 * - Its file has opted in with `retryTimeouts()` (test/support/safety.ts).
 * - Every one of its errors is a timeout. A failed assertion is never retried, whatever it checks.
 *
 * A timeout cannot hide a violation, because safety checks run in hooks that add their error to the same failure.
 */
import type { Failure, TestSummary } from "./reporter.ts";

/** More failures than this are unlikely to be caused by load. */
const MOST = 5;

/** Their suites share a group: each test begins with what the one before has left, so that none can run alone. */
const WHOLE_SUITES: ReadonlySet<string> = new Set(["cluster", "nodes"]);

export interface SecondTry {
  readonly name: string;
  /** What has failed, and passes with it. */
  readonly failures: readonly Failure[];
  /** For vitest. */
  readonly args: readonly string[];
}

/** What deserves a second try. */
export function secondTries({ failures }: TestSummary): readonly SecondTry[] {
  if (failures.length > MOST || failures.some(({ isRetryable }) => isRetryable !== true)) return [];
  const tries = new Map<string, SecondTry>();
  for (const failure of failures) {
    const title = WHOLE_SUITES.has(failure.project) ? failure.title?.slice(0, 1) : failure.title;
    const name = nameOf({ ...failure, title: title ?? null });
    const { failures: others = [] } = tries.get(name) ?? {};
    tries.set(name, { name, failures: [...others, failure], args: argumentsFor(failure, title ?? null) });
  }
  return [...tries.values()];
}

export function nameOf({ file, title }: Failure): string {
  return [file, ...(title ?? [])].join(" > ");
}

/** Runs what has this title, or begins with it, and nothing else. */
function argumentsFor({ project, file }: Failure, title: readonly string[] | null): readonly string[] {
  if (title === null) return [`--project=${project}`, file];
  // Vitest joins the titles by a space, or by one and a mark.
  const words = title.map((part) => part.replaceAll(/[^\w ]/gu, ".")).join(" (?:> )?");
  return [`--project=${project}`, file, `--testNamePattern=^${words}(?:$| )`];
}

/** The summary, after these of its failures have passed alone. */
export function withoutFailures(summary: TestSummary, passed: readonly Failure[]): TestSummary {
  const failures = summary.failures.filter((failure) => !passed.includes(failure));
  return { ...summary, passed: summary.passed + passed.length, failed: failures.length, failures };
}
