/** Reads the table of recovery times in docs/concepts/failure-modes.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

const PAGE = join(import.meta.dirname, "..", "..", "..", "docs", "concepts", "failure-modes.md");
export const IMMEDIATE_MS = 100;

interface Cell {
  readonly row: string;
  readonly size: number;
  readonly text: string;
}

/** The cells of the first table under the heading "Recovery times". */
export function cellsOfPage(): readonly Cell[] {
  const table = /^## Recovery times$[^]*?(?<table>(?:^\|.*\n)+)/mu.exec(readFileSync(PAGE, "utf8"))?.groups?.["table"];
  const [head = "", , ...rows] = (table ?? "").trimEnd().split("\n");
  const sizes = textsOf(head).map((text) => Number.parseInt(text, 10));
  return rows.flatMap((line) => {
    const [row = "", ...cells] = textsOf(line);
    return cells.flatMap((text, nth) => (text === "Not applicable" ? [] : [{ row, text, size: sizes[nth + 1] ?? 0 }]));
  });
}

/** Splits a table row into cells and strips link targets. */
function textsOf(line: string): readonly string[] {
  const cells = line.split("|").slice(1, -1);
  return cells.map((cell) => cell.replaceAll(/\[([^\]]*)\]\([^)]*\)/gu, "$1").trim());
}

export function timeIn(text: string): number {
  const { number, unit } = /(?<number>\d+) (?<unit>s|min)\b/u.exec(text)?.groups ?? {};
  if (number !== undefined) return Number(number) * (unit === "s" ? 1_000 : 60_000);
  if (text === "No interruption") return 0;
  if (/^(?:Milliseconds|Until the replacements? starts?)$/u.test(text)) return IMMEDIATE_MS;
  throw new Error(`the table cell "${text}" states no time`);
}
