/**
 * The demo's timestamped event log. Scripted mode prints every line, and interactive mode shows the most recent ones.
 */
import { machineMs } from "./machine-clock.ts";

/** An `action` is a fault or command that the demo issued. A `rejection` is a stale write that the ledger rejected. */
export type LineKind = "action" | "event" | "rejection" | "error";

export interface Line {
  /** Milliseconds since the demo started. */
  readonly atMs: number;
  readonly kind: LineKind;
  readonly text: string;
}

const MAX_LINES = 500;

export class Journal {
  readonly startedMs = machineMs();
  readonly lines: Line[] = [];
  readonly #listeners: ((line: Line) => void)[] = [];

  log(text: string, kind: LineKind = "event"): void {
    const line = { atMs: machineMs() - this.startedMs, kind, text };
    this.lines.push(line);
    if (this.lines.length > MAX_LINES) this.lines.shift();
    for (const listener of this.#listeners) listener(line);
  }

  onLine(listener: (line: Line) => void): void {
    this.#listeners.push(listener);
  }
}

/** Formats an elapsed time as right-aligned seconds, such as "  12.34". */
export function formatTime(atMs: number): string {
  return (atMs / 1_000).toFixed(2).padStart(7);
}
