/** Reads a container's command line as tenure-run does. The chart has the same rules in pod/_command.tpl. */
import { basename } from "node:path/posix";
import type { Container } from "./schemas.ts";

/** The options of tenure-run that take no value. */
const SWITCHES = new Set(["try", "retry-failed", "probe-early", "relay-isolate"]);
const UNIT_SECONDS: Readonly<Record<string, number>> = { ms: 1e-3, mil: 1e-3, m: 60, h: 3600, d: 86_400, w: 604_800 };

export function wordsOf({ command, args }: Container): string[] {
  return [...(command ?? []), ...(args ?? [])];
}

/** Whether the container names /opt/tenure/tenure-run, and mounts nothing there. */
export function needsRun(container: Container): boolean {
  const mounts = container.volumeMounts ?? [];
  const isMounted = mounts.some(({ mountPath }) => /^\/opt(?:\/tenure(?:\/tenure-run)?)?\/?$/u.test(mountPath));
  return wordsOf(container).some((word) => word.includes("/opt/tenure/tenure-run")) && !isMounted;
}

/** Whether the container has the short form: it needs that file, and starts it. */
export function lacksRun(container: Container): boolean {
  return needsRun(container) && wordsOf(container)[0] === "/opt/tenure/tenure-run";
}

/** The values of each option of tenure-run. The value of a bare switch is empty. */
export type RunOptions = ReadonlyMap<string, readonly string[]>;

/** Parses the arguments of tenure-run. Its options end at `--` or at the program. */
export function parseRunOptions(args: readonly string[]): RunOptions {
  const options = new Map<string, string[]>();
  const words = args.values();
  for (const word of words) {
    const [, name, value] = /^--?([^-=][^=]*)(?:=(.*))?$/su.exec(word) ?? [];
    if (name === undefined) break;
    options.getOrInsert(name, []).push(value ?? (SWITCHES.has(name) ? "" : (words.next().value ?? "")));
  }
  return options;
}

export function startsRun(container: Container): boolean {
  return basename(wordsOf(container)[0] ?? "") === "tenure-run";
}

/** The options are empty unless the container starts tenure-run. */
export function optionsOf(container: Container): RunOptions {
  return parseRunOptions(startsRun(container) ? wordsOf(container).slice(1) : []);
}

export function usesNamedLock(container: Container): boolean {
  return optionsOf(container).has("lock");
}

export function isScheduled(container: Container): boolean {
  return optionsOf(container).has("schedule");
}

/**
 * Returns 0 unless the container has a limit that can be read here. The syntax is wider than that of
 * clients/go/cmd/tenure-run/duration.go, which rejects the difference.
 */
export function maxHoldSeconds(container: Container): number {
  const value = optionsOf(container).get("max-hold")?.at(-1)?.trim() ?? "";
  const text = value.toLowerCase().replace(/^(\d+):(\d+):/u, "$1h$2m");
  if (!/^(?:pt?)?[\d.][\d.a-z ,]*$/u.test(text)) return 0;

  const terms = text.matchAll(/([\d.]+) *(ms|mil|[a-z]|)/gu);
  const seconds = terms.reduce((sum, [, amount, unit = ""]) => sum + Number(amount) * (UNIT_SECONDS[unit] ?? 1), 0);
  return Math.ceil(seconds) || 0;
}
