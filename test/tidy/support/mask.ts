/**
 * Masks comments and literals in TypeScript source, so that regular expressions match only code.
 *
 * Offsets are preserved. Comments become spaces, and the contents of strings, templates and regular expressions become
 * `FILL`. The preceding token decides whether a `/` starts a regular expression, a heuristic that is sufficient for
 * code that oxlint accepts.
 */

export const FILL = "\u0000";

/** Tokens that are followed by an expression, so that a `/` after them starts a regular expression. */
const BEFORE_VALUE = /(?:^|[(,=:[!&|?{};+\-*%<>~^]|\b(?:return|typeof|case|in|of|else|void|throw|await|yield))$/u;

interface Span {
  readonly end: number;
  /** The start and end offsets of the literal's contents. */
  readonly fill: readonly [number, number];
}

function spanUntil(text: string, from: number, isEnd: (offset: number) => boolean): number {
  let offset = from;
  while (offset < text.length && !isEnd(offset)) offset += text[offset] === "\\" ? 2 : 1;
  return Math.min(offset, text.length);
}

function regexSpan(text: string, start: number): Span {
  let inClass = false;
  const end = spanUntil(text, start + 1, (offset) => {
    const character = text[offset];
    if (character === "[") inClass = true;
    else if (character === "]") inClass = false;
    return character === "\n" || (character === "/" && !inClass);
  });
  return { end: end + 1, fill: [start + 1, end] };
}

function quotedSpan(text: string, start: number): Span {
  const quote = text[start];
  const end = spanUntil(text, start + 1, (offset) => text[offset] === quote || text[offset] === "\n");
  return { end: end + 1, fill: [start + 1, end] };
}

/** Scans from a backtick, or from the `}` that ends a substitution, to the next `${` or the closing backtick. */
function templateSpan(text: string, start: number): Span & { readonly opens: boolean } {
  const end = spanUntil(text, start + 1, (offset) => text[offset] === "`" || text.startsWith("${", offset));
  const opens = text.startsWith("${", end);
  return { end: end + (opens ? 2 : 1), fill: [start + 1, end], opens };
}

function commentEnd(text: string, start: number): number | null {
  if (text.startsWith("//", start)) return spanUntil(text, start, (offset) => text[offset] === "\n");
  if (!text.startsWith("/*", start)) return null;
  const close = text.indexOf("*/", start + 2);
  return close < 0 ? text.length : close + 2;
}

function blank(text: string, from: number, to: number, filler: string): string {
  return text.slice(from, to).replaceAll(/[^\n]/gu, (character) => filler.repeat(character.length));
}

/** Returns the text with comments and the contents of literals masked. */
export function mask(text: string): string {
  let code = "";
  /** The brace depth inside each open template substitution. */
  const substitutions: number[] = [];
  const take = ({ end, fill: [from, to] }: Span): void => {
    code += text.slice(code.length, from) + blank(text, from, to, FILL) + text.slice(to, end);
  };
  const takeTemplate = (start: number): void => {
    const span = templateSpan(text, start);
    take(span);
    if (span.opens) substitutions.push(0);
  };
  while (code.length < text.length) {
    const offset = code.length;
    const character = text.charAt(offset);
    const comment = commentEnd(text, offset);
    const depth = substitutions.at(-1);
    if (comment !== null) code += blank(text, offset, comment, " ");
    else if (character === '"' || character === "'") take(quotedSpan(text, offset));
    else if (character === "`") takeTemplate(offset);
    else if (character === "/" && BEFORE_VALUE.test(code.trimEnd().slice(-10))) take(regexSpan(text, offset));
    else if (character === "}" && depth === 0) {
      substitutions.pop();
      takeTemplate(offset);
    } else {
      if (depth !== undefined && character === "{") substitutions[substitutions.length - 1] = depth + 1;
      if (depth !== undefined && character === "}") substitutions[substitutions.length - 1] = depth - 1;
      code += character;
    }
  }
  return code;
}
