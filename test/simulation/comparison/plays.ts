/**
 * Decides whether a candidate is worse than a baseline, from repeated plays of one schedule on both.
 *
 * Any change of the code shifts latencies and election timeouts, and one schedule can have very different outcomes on
 * one version. A worse play is therefore only a reason to play both versions again.
 */

/**
 * A measure fails if, throughout this many plays, at least half are worse than every play of the baseline. If a measure
 * has two outcomes, equal versions then fail by chance in at most one of 140,000 schedules.
 */
const PLAYS = 20;

/** In each measure, less is better. */
export type Play<Measure extends string> = Readonly<Record<Measure, number>>;

export class Plays<Measure extends string> {
  readonly #limitOf: (measure: Measure, baseline: number) => number;
  readonly #baseline: Play<Measure>[] = [];
  readonly #candidate: Play<Measure>[] = [];
  /** The measures that have been worse so far, or null before the first play. */
  #worse: readonly Measure[] | null = null;

  /** @param limitOf returns the highest value that is not worse than the given one of the baseline */
  constructor(limitOf: (measure: Measure, baseline: number) => number) {
    this.#limitOf = limitOf;
  }

  get needsAnother(): boolean {
    return this.#worse?.length !== 0 && this.#candidate.length < PLAYS;
  }

  add(baseline: Play<Measure>, candidate: Play<Measure>): void {
    this.#baseline.push(baseline);
    this.#candidate.push(candidate);
    this.#worse = (this.#worse ?? (Object.keys(baseline) as Measure[])).filter((measure) => {
      const limit = this.#limit(measure);
      return valuesOf(this.#candidate, measure).filter((value) => value > limit).length >= this.#candidate.length / 2;
    });
  }

  /** Lists the plays of each measure that is worse. Returns an empty string if there is none. */
  report(baselineName: string, candidateName: string): string {
    const row = (name: string, values: readonly number[]): string =>
      `  ${name.padEnd(8)}${values.map((value) => rounded(value).padStart(8)).join("")}`;
    const lines = (this.#worse ?? []).flatMap((measure) => [
      `${measure} exceeds its limit of ${rounded(this.#limit(measure))} in at least half of the plays:`,
      row(baselineName, valuesOf(this.#baseline, measure)),
      row(candidateName, valuesOf(this.#candidate, measure)),
    ]);
    return lines.join("\n");
  }

  #limit(measure: Measure): number {
    return this.#limitOf(measure, Math.max(...valuesOf(this.#baseline, measure)));
  }
}

function valuesOf<Measure extends string>(plays: readonly Play<Measure>[], measure: Measure): readonly number[] {
  return plays.map((play) => play[measure]);
}

function rounded(value: number): string {
  return String(Number(value.toFixed(value < 100 ? 2 : 0)));
}
