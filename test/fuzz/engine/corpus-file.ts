/**
 * The corpus file format: one input per line, where `\xNN` is a non-printable byte and `\\` is a backslash. A line that
 * begins with `#` describes the bug that the next input triggered.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";

export function toLine(input: Buffer): string {
  return [...input].map((byte, at) => charOf(byte, at === 0 || at === input.length - 1)).join("");
}

export function fromLine(line: string): Buffer {
  const plain = line.replaceAll(/\\(?:x([0-9a-f]{2})|\\)/gu, (_, hex: string | undefined) =>
    hex === undefined ? "\\" : String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return Buffer.from(plain, "latin1");
}

/** Returns an empty list if the file does not exist. */
export function readInputs(path: string): readonly Buffer[] {
  if (!existsSync(path)) return [];
  const lines = readFileSync(path, "utf8").split("\n").slice(0, -1);
  return lines.filter((line) => !line.startsWith("#")).map(fromLine);
}

export function writeInputs(path: string, inputs: readonly Buffer[]): void {
  writeFileSync(path, inputs.map((input) => `${toLine(input)}\n`).join(""));
}

/** Escapes a space or `#` at either end of the line, where an editor would trim it or it would start a comment. */
function charOf(byte: number, isAtEnd: boolean): string {
  const char = String.fromCharCode(byte);
  if (char === "\\") return "\\\\";
  const isPlain = byte > 0x20 && byte < 0x7f && !(isAtEnd && char === "#");
  return isPlain || (byte === 0x20 && !isAtEnd) ? char : `\\x${byte.toString(16).padStart(2, "0")}`;
}
