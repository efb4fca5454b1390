/** A finished simulation run, as it is embedded in a page. */
import type { Recorded } from "./recorded.ts";

export interface FinishedRun {
  readonly seed: number;
  /** The message of the invariant violation that ended the run, if any. */
  readonly violation: string | null;
  readonly nowMs: number;
  /** The longest lease duration. */
  readonly leaseMs: number;
  readonly recorded: Recorded;
}

/** Reverses `pack` in replay.ts. */
export function unpack(packed: string): PromiseLike<FinishedRun> {
  const bytes = Uint8Array.from(atob(packed), (character) => character.charCodeAt(0));
  const unpacked = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"));
  return new Response(unpacked).json() as Promise<FinishedRun>;
}
