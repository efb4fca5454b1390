/** Markdown formatting for the generated pages. */

/**
 * Escapes the characters that Markdown would interpret as a tag, as emphasis or as a cell boundary, except in code
 * spans.
 */
export function escaped(text: string): string {
  const parts = text.split("`");
  return parts
    .map((part, n) => (n % 2 === 0 ? part.replaceAll(/[<>*|_]/g, (character) => `\\${character}`) : part))
    .join("`");
}
