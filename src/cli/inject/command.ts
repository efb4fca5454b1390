/** Reads a container's command line as tenure-run does. The chart has the same rules in pod/_command.tpl. */
import { basename } from "node:path/posix";
import type { Container } from "./schemas.ts";

export const RUN_PATH = "/opt/tenure/tenure-run";
/** A call in a script, up to its program. The options must be plain words. */
const CALL_IN_SCRIPT = /\/opt\/tenure\/tenure-run(?: +--?\w[\w=:./-]*(?: +\w[\w:./-]*)?)* +-- +/u;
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
  return wordsOf(container).some((word) => word.includes(RUN_PATH)) && !isMounted;
}

/** Whether the container has the short form: it needs that file, and starts it. */
export function lacksRun(container: Container): boolean {
  return needsRun(container) && wordsOf(container)[0] === RUN_PATH;
}

/** Takes one call of that file out of the command line. For a call that it cannot read, it returns placeholders. */
export function splitAtRun(container: Container): { readonly options: string[]; readonly program: string[] } {
  const placeholders = { options: ["OPTION..."], program: ["PROGRAM", "ARGUMENT..."] };
  const words = wordsOf(container);
  const start = words.findIndex((word) => word.includes(RUN_PATH));
  const end = words.indexOf("--", start);
  const word = words[start] ?? "";
  const call = start > 0 ? CALL_IN_SCRIPT.exec(word)?.[0] : undefined;

  let split = placeholders;
  if (word === RUN_PATH && end > 0) {
    split = { options: words.slice(start + 1, end), program: words.toSpliced(start, end - start + 1) };
  } else if (call !== undefined) {
    split = { options: call.trim().split(/ +/u).slice(1, -1), program: words.with(start, word.replace(call, "")) };
  }
  return split.program.some((each) => each.includes(RUN_PATH)) ? placeholders : split;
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
