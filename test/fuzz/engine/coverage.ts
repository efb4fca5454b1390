/**
 * Block coverage through the V8 inspector. V8 reports source ranges and merges adjacent ones with equal counts, so
 * coverage is tracked per character.
 *
 * Only code that is loaded after `start` is measured.
 */
import { Session } from "node:inspector/promises";
import type { Profiler } from "node:inspector";
import { fileURLToPath } from "node:url";

interface FileCoverage {
  readonly reached: Uint8Array;
  /** The characters that belong to a function, whether reached or not. */
  readonly known: Uint8Array;
}

export class Coverage {
  readonly #session = new Session();
  readonly #isCounted: (path: string) => boolean;
  readonly #files = new Map<string, FileCoverage>();

  /** @param isCounted selects the files to measure by absolute path */
  constructor(isCounted: (path: string) => boolean) {
    this.#isCounted = isCounted;
  }

  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post("Profiler.enable");
    await this.#session.post("Profiler.startPreciseCoverage", { callCount: true, detailed: true });
  }

  stop(): void {
    this.#session.disconnect();
  }

  /** Returns whether new code has run since the last call. With `keep`, that code is recorded as covered. */
  async collect(keep: boolean): Promise<boolean> {
    const { result } = await this.#session.post("Profiler.takePreciseCoverage");
    let found = false;
    for (const script of result) {
      if (!script.url.startsWith("file:")) continue;
      const path = fileURLToPath(script.url);
      if (this.#isCounted(path) && this.#merge(path, script, keep)) found = true;
    }
    return found;
  }

  /** The covered fraction of the measured functions, from 0 to 1. It counts characters, because blocks vary in size. */
  get fraction(): number {
    let known = 0;
    let reached = 0;
    for (const file of this.#files.values()) {
      known += file.known.reduce((sum, each) => sum + each, 0);
      reached += file.reached.reduce((sum, each, at) => sum + (each & (file.known[at] ?? 0)), 0);
    }
    return known === 0 ? 0 : reached / known;
  }

  #merge(path: string, { functions }: Profiler.ScriptCoverage, keep: boolean): boolean {
    const length = functions.reduce((most, { ranges }) => Math.max(most, ranges[0]?.endOffset ?? 0), 0);
    const file = this.#fileOf(path, length);
    const now = new Uint8Array(file.reached.length);
    // Outer functions and ranges come first, so the innermost range is written last and takes precedence.
    for (const [at, { ranges }] of functions.entries()) {
      for (const { startOffset, endOffset, count } of ranges) {
        now.fill(count > 0 ? 1 : 0, startOffset, endOffset);
        // The first function is the module body, which runs once before any input.
        if (at > 0) file.known.fill(1, startOffset, endOffset);
      }
    }
    let isNew = false;
    for (let at = 0; at < now.length; at += 1) {
      if (now[at] === 0 || file.reached[at] === 1 || file.known[at] === 0) continue;
      isNew = true;
      if (!keep) break;
      file.reached[at] = 1;
    }
    return isNew;
  }

  #fileOf(path: string, length: number): FileCoverage {
    const old = this.#files.get(path);
    if (old !== undefined && old.reached.length >= length) return old;
    const file = { reached: new Uint8Array(length), known: new Uint8Array(length) };
    if (old !== undefined) {
      file.reached.set(old.reached);
      file.known.set(old.known);
    }
    this.#files.set(path, file);
    return file;
  }
}
