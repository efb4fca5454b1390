/** Parses TypeScript source for the checks in this directory. */
import { type ParseResult, parseSync } from "rolldown/utils";

/** Throws after a syntax error, because the checks would find nothing in an empty tree. */
export function parse(text: string): ParseResult {
  const result = parseSync("source.ts", text);
  const [error] = result.errors;
  if (error !== undefined) throw new SyntaxError(error.codeframe ?? error.message);
  return result;
}
