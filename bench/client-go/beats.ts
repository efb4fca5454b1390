/** Evaluates the lines that workers append while they act as the leader. */

export interface Beat {
  readonly atMs: number;
  /** When the worker's current term began, which identifies the term. */
  readonly termMs: number;
  readonly pod: string;
}

export interface Outcome {
  readonly leaderlessMs: number;
  /** How long a worker continued to act after a later term had begun. */
  readonly overlapMs: number;
  readonly hasRecovered: boolean;
}

/** A longer pause between two beats of one term counts as time without a leader. */
export const STALL_MS = 1_000;

export function parseBeats(text: string): readonly Beat[] {
  const beats = [...text.matchAll(/^(\d+) (\d+) (\S+)\n/gmu)].map(([, at, term, pod = ""]) => ({
    atMs: Number(at),
    termMs: Number(term),
    pod,
  }));
  return beats.toSorted((a, b) => a.atMs - b.atMs);
}

/** @param beats In chronological order, starting before the fault. */
export function outcomeOf(beats: readonly Beat[], endMs: number): Outcome {
  const [first] = beats;
  if (first === undefined) throw new Error("there was no leader before the fault");
  const lastOfTerm = new Map<number, number>();
  let { atMs: previousMs, termMs: newestTermMs } = first;
  let [leaderlessMs, overlapMs] = [0, 0];
  for (const { atMs, termMs } of beats) {
    if (termMs > newestTermMs || atMs - previousMs > STALL_MS) leaderlessMs += atMs - previousMs;
    const stepMs = atMs - (lastOfTerm.get(termMs) ?? atMs);
    if (termMs < newestTermMs && stepMs < STALL_MS) overlapMs += stepMs;
    previousMs = atMs;
    newestTermMs = Math.max(newestTermMs, termMs);
    lastOfTerm.set(termMs, atMs);
  }
  const hasRecovered = endMs - previousMs < STALL_MS;
  return { leaderlessMs: leaderlessMs + (hasRecovered ? 0 : endMs - previousMs), overlapMs, hasRecovered };
}
