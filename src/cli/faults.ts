/**
 * Puts the faults of a configuration into words for standard error. What was given is quoted and escaped, so that a
 * stray space or a control character is seen and changes nothing.
 */
import type { ErrorCode } from "../base/errors.ts";
import { MAX_GIVEN_LENGTH } from "../base/limits.ts";
import type { ConfigError } from "../config/read-settings.ts";
import { printable } from "./format.ts";

const CODE: ErrorCode = "config_invalid";

/** Without a line break at its end. */
export function renderFaults(faults: readonly ConfigError[]): string {
  const count = faults.length === 1 ? "one fault" : `${faults.length} faults`;
  return [`tenure: ${CODE}: the configuration has ${count}`, ...faults.flatMap(linesOf)].join("\n");
}

function linesOf({ name, given, problem, allowed }: ConfigError): readonly string[] {
  const quoted = given === null ? "nothing" : JSON.stringify(short(given));
  return [`  ${short(name)}`, `    given:   ${quoted}`, `    problem: ${problem}`, `    allowed: ${allowed}`].map(
    printable,
  );
}

function short(text: string): string {
  return text.length > MAX_GIVEN_LENGTH ? `${text.slice(0, MAX_GIVEN_LENGTH)}…` : text;
}
