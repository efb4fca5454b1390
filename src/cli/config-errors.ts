/**
 * Formats configuration errors for standard error. Values are quoted and escaped, so that stray spaces and control
 * characters are visible and cannot affect the terminal.
 */
import type { ErrorCode } from "../base/errors.ts";
import type { ConfigError } from "../config/read-settings.ts";
import { printable } from "./format.ts";

/** Maximum length of an invalid setting value quoted in an error message; enough to identify it. */
const MAX_QUOTED_VALUE_LENGTH = 120;

const CODE: ErrorCode = "config_invalid";

/** The result has no trailing newline. */
export function renderConfigErrors(errors: readonly ConfigError[]): string {
  const count = errors.length === 1 ? "1 error" : `${errors.length} errors`;
  return [`tenure: ${CODE}: the configuration has ${count}`, ...errors.flatMap(linesOf)].join("\n");
}

function linesOf({ name, given, problem, allowed }: ConfigError): readonly string[] {
  const quoted = given === null ? "(not set)" : JSON.stringify(truncate(given));
  return [`  ${truncate(name)}`, `    given:   ${quoted}`, `    problem: ${problem}`, `    allowed: ${allowed}`].map(
    printable,
  );
}

function truncate(text: string): string {
  return text.length > MAX_QUOTED_VALUE_LENGTH ? `${text.slice(0, MAX_QUOTED_VALUE_LENGTH)}…` : text;
}
