/**
 * Runs a range of seeds sequentially and aggregates their outcomes, including failures. To use two cores, start two
 * campaigns with different first seeds.
 */
import { assert } from "../../../src/base/assert.ts";
import { LIMIT_COUNTERS, LIMIT_EVENTS } from "../configuration/limits.ts";
import { outsideMicrotasks } from "./microtasks.ts";
import type { Outcome } from "./simulate.ts";
import { newCounters, type Counters } from "../configuration/swarm.ts";
import type { Rule } from "../invariants/violation.ts";

export interface Totals {
  seeds: number;
  failures: number;
  simulatedMs: number;
  events: number;
  elections: number;
  tenures: number;
  lockMoves: number;
  committed: number;
  /** The longest wait for a holder after the fault phase, in lease durations, and the seed that caused it. */
  longestWait: number;
  longestSeed: number;
  readonly counters: Counters;
  /** The number of seeds that incremented each counter. */
  readonly seedsWith: Counters;
  /** The failed seeds, by violated rule. */
  readonly failedSeeds: Map<Rule, number[]>;
}

export interface CampaignOptions {
  readonly first: number;
  readonly count: number;
  /** No seed starts after this value of `performance.now()`. */
  readonly untilMs: number;
  readonly simulate: (seed: number) => Outcome;
  /** Runs each seed twice and requires identical fingerprints. */
  readonly twice?: boolean;
  /** Called after each seed. Returning true ends the campaign. */
  readonly onOutcome: (outcome: Outcome, totals: Totals) => boolean;
}

export function newTotals(): Totals {
  return {
    seeds: 0,
    failures: 0,
    simulatedMs: 0,
    events: 0,
    elections: 0,
    tenures: 0,
    lockMoves: 0,
    committed: 0,
    longestWait: 0,
    longestSeed: 0,
    counters: newCounters(),
    seedsWith: newCounters(),
    failedSeeds: new Map(),
  };
}

export function addOutcome(totals: Totals, outcome: Outcome): void {
  const { liveness, violation, counters } = outcome;
  totals.seeds += 1;
  totals.simulatedMs += outcome.simulatedMs;
  totals.events += outcome.events;
  totals.elections += outcome.elections;
  totals.tenures += outcome.tenures;
  totals.lockMoves += outcome.lockMoves;
  totals.committed += outcome.committed;
  for (const name of Object.keys(totals.counters) as (keyof Counters)[]) {
    totals.counters[name] += counters[name];
    if (counters[name] > 0) totals.seedsWith[name] += 1;
  }
  if (liveness !== null && liveness.waitedLeases > totals.longestWait) {
    totals.longestWait = liveness.waitedLeases;
    totals.longestSeed = outcome.seed;
  }
  if (violation === null) return;
  totals.failures += 1;
  const seeds = totals.failedSeeds.get(violation.rule) ?? [];
  totals.failedSeeds.set(violation.rule, [...seeds, outcome.seed]);
}

/** A table of how often each limit was reached, and in how many seeds. */
export function limitReport({ counters, seedsWith }: Totals): string {
  const rows = LIMIT_COUNTERS.map((name) => row(LIMIT_EVENTS[name], name, counters[name], seedsWith[name]));
  return [row("limit", "event", "times", "seeds"), ...rows].join("\n");
}

function row(limit: string, event: string, times: number | string, seeds: number | string): string {
  return `${limit.padEnd(24)}${event.padEnd(24)}${String(times).padStart(10)}${String(seeds).padStart(8)}`;
}

export async function runCampaign({
  first,
  count,
  untilMs,
  simulate,
  onOutcome,
  twice = false,
}: CampaignOptions): Promise<Totals> {
  const totals = newTotals();
  for (let seed = first; seed < first + count && performance.now() < untilMs; seed += 1) {
    const outcome = await outsideMicrotasks(() => simulate(seed));
    if (twice) {
      const rerun = await outsideMicrotasks(() => simulate(seed));
      const isSame = rerun.fingerprint === outcome.fingerprint && rerun.events === outcome.events;
      assert(isSame, `seed ${seed} must be deterministic: ${outcome.fingerprint} vs ${rerun.fingerprint}`);
    }
    addOutcome(totals, outcome);
    if (onOutcome(outcome, totals)) break;
  }
  return totals;
}
