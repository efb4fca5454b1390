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

/** More failed tests or suites than this are unlikely to be caused by load. */
const MAX_RETRIES = 5;

/** In these projects, each test depends on the state that the previous one left, so the whole suite is retried. */
const WHOLE_SUITE_PROJECTS: ReadonlySet<string> = new Set(["cluster", "nodes"]);

export interface Retry {
  readonly name: string;
  /** The failures that count as passed if this retry succeeds. */
  readonly failures: readonly Failure[];
  /** The arguments for vitest. */
  readonly args: readonly string[];
}

/** Returns the retries that the policy allows for a run. */
export function planRetries({ failures }: TestSummary): readonly Retry[] {
  if (failures.some(({ isRetryable }) => isRetryable !== true)) return [];
  const retries = new Map<string, Retry>();
  for (const failure of failures) {
    const title = WHOLE_SUITE_PROJECTS.has(failure.project) ? failure.title?.slice(0, 1) : failure.title;
    const name = nameOf({ ...failure, title: title ?? null });
    const { failures: others = [] } = retries.get(name) ?? {};
    retries.set(name, { name, failures: [...others, failure], args: argumentsFor(failure, title ?? null) });
  }
  return retries.size > MAX_RETRIES ? [] : [...retries.values()];
}

export function nameOf({ file, title }: Failure): string {
  return [file, ...(title ?? [])].join(" > ");
}

/** Builds the vitest arguments that select only the test or suite with this title. */
function argumentsFor({ project, file }: Failure, title: readonly string[] | null): readonly string[] {
  if (title === null) return [`--project=${project}`, file];
  // Vitest joins nested titles with either " " or " > ".
  const pattern = title.map((part) => part.replaceAll(/[^\w ]/gu, ".")).join(" (?:> )?");
  return [`--project=${project}`, file, `--testNamePattern=^${pattern}(?:$| )`];
}

/** Returns the summary with the successfully retried failures counted as passed. */
export function withoutFailures(summary: TestSummary, passed: readonly Failure[]): TestSummary {
  const failures = summary.failures.filter((failure) => !passed.includes(failure));
  return { ...summary, passed: summary.passed + passed.length, failed: failures.length, failures };
}
