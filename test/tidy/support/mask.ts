/** Masks comments and literals in TypeScript source, so that regular expressions match only code. */
import { Visitor } from "rolldown/utils";
import { parse } from "./parse.ts";

export const FILL = "\u0000";

/** Several checks mask every file of the project, and they share a process. */
const cache = new Map<string, string>();

/** Comments become spaces, and the contents of strings and templates become `FILL`. Offsets are preserved. */
export function mask(text: string): string {
  const masked = cache.get(text) ?? parseAndMask(text);
  cache.set(text, masked);
  return masked;
}

function parseAndMask(text: string): string {
  const { program, comments } = parse(text);
  const units = text.split("");
  const fill = (filler: string, start: number, end: number): void => {
    for (let offset = start; offset < end; offset += 1) if (units[offset] !== "\n") units[offset] = filler;
  };
  for (const { start, end } of comments) fill(" ", start, end);
  new Visitor({
    Literal(node) {
      if (typeof node.value === "string") fill(FILL, node.start + 1, node.end - 1);
      if ("regex" in node) fill(FILL, node.start + 1, node.end - 1 - node.regex.flags.length);
    },
    TemplateElement: ({ start, end, tail }) => fill(FILL, start + 1, end - (tail ? 1 : 2)),
  }).visit(program);
  return units.join("");
}
