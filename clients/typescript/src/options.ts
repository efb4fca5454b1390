/** Detects misspelled options, which the compiler cannot do for JavaScript callers. */
import { invalidArgument } from "./validation.ts";

/** Has a key for every option, so that the compiler keeps the list complete. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

/** The options that `withLock`, `elect`, `run`, `schedule` and `tryRun` all accept. */
export const COMMON_OPTIONS = { maxHoldMs: true, stopMs: true, url: true } as const;

export function rejectUnknownOptions(call: string, options: unknown, valid: object): void {
  const problem = findProblem(call, options, valid);
  if (problem !== null) throw invalidArgument(problem);
}

function findProblem(call: string, options: unknown, valid: object): string | null {
  const describe = (problem: string): string =>
    `${call}() ${problem}; the valid options are ${Object.keys(valid).toSorted().join(", ")}`;
  if (typeof options !== "object" || options === null) {
    return describe(`expects an options object, but received ${options === null ? "null" : `a ${typeof options}`}`);
  }
  const unknown = Object.keys(options).filter((name) => !Object.hasOwn(valid, name));
  return unknown.length === 0 ? null : describe(`has no option ${unknown.map((name) => `"${name}"`).join(" or ")}`);
}
