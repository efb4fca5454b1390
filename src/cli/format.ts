/** Text formatting for the CLI and the status page: durations, tables, word wrapping and sanitizing. */

const SECOND_MS = 1_000;
const UNITS = [
  { name: "d", ms: 86_400 * SECOND_MS },
  { name: "h", ms: 3_600 * SECOND_MS },
  { name: "min", ms: 60 * SECOND_MS },
  { name: "s", ms: SECOND_MS },
] as const;

/** Formats a non-negative duration with at most two units, rounded down: "17 ms", "3 min 5 s", "3 h", "5 d 2 h". */
export function formatElapsed(durationMs: number): string {
  const index = UNITS.findIndex(({ ms }) => durationMs >= ms);
  const unit = UNITS[index];
  if (unit === undefined) return `${Math.floor(durationMs)} ms`;
  const first = `${Math.floor(durationMs / unit.ms)} ${unit.name}`;
  const finer = UNITS[index + 1];
  const rest = finer === undefined ? 0 : Math.floor((durationMs % unit.ms) / finer.ms);
  return finer === undefined || rest === 0 ? first : `${first} ${rest} ${finer.name}`;
}

/** Returns one line per row, without trailing spaces. Numbers are right-aligned. */
export function renderTable(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = rows[0]?.map((_, index) => Math.max(...rows.map((row) => row[index]?.length ?? 0)));
  const pad = (cell: string, index: number): string => {
    const width = widths?.[index] ?? 0;
    return Number.isNaN(Number(cell)) ? cell.padEnd(width) : cell.padStart(width);
  };
  return rows.map((row) => row.map(pad).join("  ").trimEnd());
}

/** The minimum width that a terminal is assumed to have. */
export const TERMINAL_WIDTH = 80;

/** Wraps `text` at `width` columns and indents each line. Words are never split, so they can be copied. */
export function wrapText(text: string, indent: string, width: number): readonly string[] {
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

const UNPRINTABLE = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

/** Replaces control and format characters, so that text from other processes cannot control the terminal. */
export function printable(text: string): string {
  return text.replaceAll(UNPRINTABLE, "\uFFFD");
}

/** Formats JSON for a terminal. The characters that `printable` replaces are escaped, so no information is lost. */
export function formatJson(value: unknown): string {
  const escape = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  // A line feed can only be indentation, because `stringify` escapes those in strings.
  const unprintable = new RegExp(`(?!\\n)${UNPRINTABLE.source}`, UNPRINTABLE.flags);
  return JSON.stringify(value, null, 2).replaceAll(unprintable, (found) => found.split("").map(escape).join(""));
}

/** Adds the pod's namespace to a kubectl command. */
export function inNamespace(command: string, { namespace }: { readonly namespace?: string | undefined }): string {
  return namespace === undefined ? command : command.replace(/^kubectl/u, () => `kubectl -n ${namespace}`);
}
