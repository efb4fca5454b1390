/** Replays a history once for each of its steps and each fault that applies to that step. */
import { outsideMicrotasks } from "../engine/microtasks.ts";
import { Prng } from "../engine/prng.ts";
import { CONDITIONS } from "./conditions.ts";
import { type FaultName, FAULTS } from "./faults.ts";
import { HISTORIES } from "./histories.ts";
import type { Margins } from "./ledger.ts";
import { type Injection, type Outcome, play, type Variant } from "./play.ts";

export const FAULT_NAMES = Object.keys(FAULTS) as readonly FaultName[];

export interface Replay {
  readonly variant: Variant;
  /** Null for the play without a fault. */
  readonly injection: Injection | null;
  readonly outcome: Pick<Outcome, "margins" | "hasMoved" | "violation">;
}

export interface Selection {
  readonly faults?: readonly FaultName[];
  /** The number of replays, drawn with the variant's seed. By default, there is no limit. */
  readonly sample?: number;
}

/** The combinations of conditions under which the history differs. */
export function variantsOf(history: string, seed: number): readonly Variant[] {
  const { group = [], isRecovered = false, needsLongLease = false } = HISTORIES[history] ?? {};
  const all = CONDITIONS.lease.flatMap((lease) =>
    CONDITIONS.absence.flatMap((absence) =>
      CONDITIONS.clocks.map((clocks) => ({ history, lease, absence, clocks, seed })),
    ),
  );
  return all.filter(
    ({ lease, absence, clocks }) =>
      !(needsLongLease && lease === "default") &&
      !(isRecovered && absence === "frozen") &&
      // If the first leader is the old holder, its fast clock would only shorten the grant.
      (clocks !== "fast-leader" || group.includes("holder")),
  );
}

/** The first result is the play without a fault. */
export async function sweep(variant: Variant, selection: Selection = {}): Promise<readonly Replay[]> {
  const { faults = FAULT_NAMES, sample = Infinity } = selection;
  const { steps, ...base } = await replay(variant, null);
  const injections = steps.flatMap((each, step) =>
    faults.filter((fault) => FAULTS[fault].appliesTo(each)).map((fault) => ({ step, fault })),
  );
  const chosen = sample < injections.length ? new Prng(variant.seed).shuffled(injections).slice(0, sample) : injections;

  const replays = [summarize(variant, null, base)];
  for (const injection of chosen) replays.push(summarize(variant, injection, await replay(variant, injection)));
  return replays;
}

export function replay(variant: Variant, injection: Injection | null): Promise<Outcome> {
  return outsideMicrotasks(() => play(variant, injection)).catch((cause: unknown) => {
    throw new Error(`the play failed; repeat it with: ${commandOf({ variant, injection })}`, { cause });
  });
}

/** The earliest of the replays with the smallest margin. */
export function closestOf(replays: readonly Replay[], kind: keyof Margins): Replay | undefined {
  const measured = replays.filter(({ outcome }) => outcome.margins[kind] < Infinity);
  return measured.toSorted((a, b) => a.outcome.margins[kind] - b.outcome.margins[kind])[0];
}

/** Describes each violation, with the command that repeats it. */
export function failuresOf(replays: readonly Replay[]): readonly string[] {
  return replays.flatMap((each) => {
    const { violation } = each.outcome;
    return violation === null ? [] : [`${violation.message}\n  ${commandOf(each)}`];
  });
}

export function commandOf({ variant, injection }: Pick<Replay, "variant" | "injection">): string {
  const options = Object.entries({ ...variant, ...(injection ?? { step: "none" }) });
  return `npm run verify -- sweep ${options.map(([name, value]) => `--${name} ${value}`).join(" ")}`;
}

/** Drops the transcript, which keeps the whole world in memory. */
function summarize(variant: Variant, injection: Injection | null, outcome: Replay["outcome"]): Replay {
  const { margins, hasMoved, violation } = outcome;
  return { variant, injection, outcome: { margins, hasMoved, violation } };
}
