/**
 * Renders colored, fixed-width cells with ANSI escape codes. A string's length is used as its width, so every character
 * must be one column wide.
 */

const CODES = { bold: "1", dim: "2", red: "31", green: "32", yellow: "33", cyan: "36", inverse: "7" } as const;
export type Style = keyof typeof CODES;

export interface Cell {
  readonly text: string;
  readonly style?: Style | null;
  /** The width in columns. The default of 0 uses the length of the text. */
  readonly width?: number;
  readonly right?: boolean;
}

export interface Display {
  readonly columns: number;
  readonly rows: number;
  readonly colors: boolean;
  /** Whether the terminal can display non-ASCII characters. */
  readonly unicode: boolean;
}

/** Joins cells into one line, truncated to the width of the terminal. */
export function lineOf(cells: readonly Cell[], { columns, colors }: Display): string {
  let line = "";
  let left = columns;
  for (const { text, style = null, width = 0, right = false } of cells) {
    const fitted = width === 0 ? text : fit(text, width, right);
    const shown = fitted.slice(0, Math.max(0, left));
    left -= shown.length;
    line += colors && style !== null && shown.trim() !== "" ? `\u001B[${CODES[style]}m${shown}\u001B[0m` : shown;
  }
  return line;
}

function fit(text: string, width: number, right: boolean): string {
  const cut = text.slice(0, width);
  return right ? cut.padStart(width) : cut.padEnd(width);
}

const EIGHTHS = ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"];

/** A progress bar of `width` characters. `fraction` is clamped to the range from 0 to 1. */
export function bar(fraction: number, width: number, unicode: boolean): string {
  const eighths = Math.round(Math.min(1, Math.max(0, fraction)) * width * 8);
  if (!unicode) return "#".repeat(Math.round(eighths / 8)).padEnd(width, ".");
  const full = "█".repeat(Math.floor(eighths / 8));
  return `${full}${EIGHTHS[eighths % 8] ?? ""}`.padEnd(width, "·");
}
