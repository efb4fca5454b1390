/**
 * Breaks text into lines for a terminal, and makes text from elsewhere safe to print there.
 *
 * No word is cut, so what is to be copied stays whole; nothing that passes `printable` moves the cursor.
 *
 * Lines without line breaks, and without blanks at their ends. Numbers are flush right.
 *
 * Spans of time for people.
 *
 * Two units at most, rounded down: "for 59 min 59 s", never an hour too early.
 */

const SECOND_MS = 1_000;
const UNITS = [
  { name: "d", ms: 86_400 * SECOND_MS },
  { name: "h", ms: 3_600 * SECOND_MS },
  { name: "min", ms: 60 * SECOND_MS },
  { name: "s", ms: SECOND_MS },
] as const;

/** `durationMs` from 0 up: "17 ms", "12 s", "3 min 5 s", "3 h", "5 d 2 h". */
export function formatElapsed(durationMs: number): string {
  const at = UNITS.findIndex(({ ms }) => durationMs >= ms);
  const unit = UNITS[at];
  if (unit === undefined) return `${Math.floor(durationMs)} ms`;
  const first = `${Math.floor(durationMs / unit.ms)} ${unit.name}`;
  const finer = UNITS[at + 1];
  const rest = finer === undefined ? 0 : Math.floor((durationMs % unit.ms) / finer.ms);
  return finer === undefined || rest === 0 ? first : `${first} ${rest} ${finer.name}`;
}

export function renderTable(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = rows[0]?.map((_, at) => Math.max(...rows.map((row) => row[at]?.length ?? 0)));
  const pad = (cell: string, at: number): string => {
    const width = widths?.[at] ?? 0;
    return Number.isNaN(Number(cell)) ? cell.padEnd(width) : cell.padStart(width);
  };
  return rows.map((row) => row.map(pad).join("  ").trimEnd());
}

/** What a terminal has at least. */
export const TERMINAL_WIDTH = 80;

/** The words of `text` in lines of up to `width` columns, each after `indent`. */
export function wrapped(text: string, indent: string, width: number): readonly string[] {
  const lines: string[] = [];
  let line = indent;
  for (const word of text.split(" ")) {
    const isFirst = line === indent;
    if (!isFirst && line.length + 1 + word.length > width) {
      lines.push(line);
      line = indent + word;
    } else line += isFirst ? word : ` ${word}`;
  }
  return [...lines, line];
}

/** Names, versions and messages come from other processes: control and format characters are shown, never obeyed. */
export function printable(text: string): string {
  return text.replaceAll(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, "\uFFFD");
}
