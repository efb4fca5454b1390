/** Formats the end of the test runner's output, which may be the only part that a CI system keeps. */
import { stripVTControlCharacters } from "node:util";
import { ON_CLUSTER, PART_OF } from "../../test/parts.ts";
import type { Failure, FileTime } from "./reporter.ts";
import { CLUSTER } from "./spawn.ts";
import type { Inconclusive, Outcome } from "./verdict.ts";

/** The number of files in each part's list of slowest tests. */
const SLOWEST_FILE_COUNT = 10;
/** These limits keep the repeated failures to a few screens. */
const REPEATED_FAILURE_COUNT = 10;
const REPEATED_LINE_LENGTH = 300;
const REPEATED_MESSAGE_LENGTH = 3_000;

/** Lists the time of each part, followed by its slowest files. */
export function timeLines(files: readonly FileTime[]): readonly string[] {
  return [...Map.groupBy(files, ({ project }) => project)].flatMap(([part, own]) => {
    const elapsedMs = Math.max(...own.map(({ endMs }) => endMs)) - Math.min(...own.map(({ startMs }) => startMs));
    const slowest = own
      .map(({ file, startMs, endMs }) => ({ file, seconds: (endMs - startMs) / 1000 }))
      .toSorted((a, b) => b.seconds - a.seconds)
      .slice(0, SLOWEST_FILE_COUNT);
    return [
      `\n${part} took ${(elapsedMs / 1000).toFixed(0)} s; its slowest files:`,
      ...slowest.map(({ file, seconds }) => `${seconds.toFixed(0).padStart(6)} s  ${file}`),
    ];
  });
}

/** Cuts out the middle, because the cause of a failure often follows a long command line or a long output. */
function shorten(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length / 2)} [...] ${text.slice(-length / 2)}`;
}

function summaryOf(message: string): string {
  const lines = stripVTControlCharacters(message).split("\n");
  return shorten(lines.map((line) => shorten(line, REPEATED_LINE_LENGTH)).join("\n"), REPEATED_MESSAGE_LENGTH);
}

function nameOf({ file, title }: Failure): string {
  return [file, ...(title ?? [])].filter(Boolean).join(" > ") || "an error outside any test";
}

export function failureLines(failures: readonly Failure[]): readonly string[] {
  return failures.flatMap((failure, index) => [
    `\nFAILED${failure.isViolation ? " with a violation of safety" : ""}: ${nameOf(failure)}`,
    ...failure.messages
      .slice(0, index < REPEATED_FAILURE_COUNT ? 2 : 0)
      .map((message) => summaryOf(message).replaceAll(/^/gmu, "  ")),
  ]);
}

/** The command runs the whole file, because a test may depend on the state that earlier ones leave. */
export function inconclusiveLines(all: readonly Inconclusive[], isFullSize: boolean): readonly string[] {
  return [...Map.groupBy(all, ({ failure }) => failure.file)].flatMap(([file, own]) => {
    const needsCluster = ON_CLUSTER.has(PART_OF.get(file) ?? "");
    const prefix = (isFullSize ? "TEST_FULL_SIZE=true " : "") + (needsCluster ? `${CLUSTER} run -- ` : "");
    return [
      "",
      ...own.map(({ failure, stall }) => `INCONCLUSIVE: ${nameOf(failure)}\n  it failed after ${stall.description}`),
      `  repeat it on an idle machine: ${prefix}npm test -- ${file}`,
    ];
  });
}

export function tableLines(outcomes: readonly Outcome[], totalSeconds: number): readonly string[] {
  const row = (name: string, ...cells: readonly (string | number)[]): string =>
    name.padEnd(24) + cells.map((cell) => String(cell).padStart(10)).join("");
  return [
    `\n${row("step", "passed", "failed", "skipped", "seconds")}`,
    ...outcomes.map(({ name, passed, failed, skipped, seconds }) =>
      row(name, passed, failed, skipped, seconds.toFixed(1)),
    ),
    // The total is less than the sum of the rows if steps ran concurrently.
    row("total", "", "", "", totalSeconds.toFixed(1)),
  ];
}

const total = (outcomes: readonly Outcome[], key: "passed" | "failed" | "skipped"): number =>
  outcomes.reduce((sum, outcome) => sum + outcome[key], 0);

/** Formats the last line of output, which other programs parse. */
export function closingLine(outcomes: readonly Outcome[]): string {
  const skipped = total(outcomes, "skipped");
  const tail = skipped > 0 ? `, ${skipped} skipped` : "";
  return `${total(outcomes, "passed")} passed, ${total(outcomes, "failed")} failed${tail}`;
}
