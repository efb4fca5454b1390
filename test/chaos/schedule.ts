/**
 * Generates the fault schedule of a campaign from a seed. The first rounds include every kind once. After that, kinds
 * are chosen by weight. Half of the faults target the holder. The faults of a round may overlap, and all are healed
 * before the next round.
 *
 * A plan produces the same rounds on every machine, but which pod is the holder varies and is only logged.
 */
import { Prng } from "../simulation/engine/prng.ts";
import { type FaultKind, rowOf, SLOW_KINDS } from "./kinds.ts";

/** The current holder, or the index of one of the other pods. */
export type Target = "holder" | number;

export interface PlannedFault {
  readonly kind: FaultKind;
  /** The injection time, relative to the start of the round. */
  readonly atMs: number;
  /** The time between injection and healing. */
  readonly forMs: number;
  readonly target: Target;
  /** A random value in [0, 1) from which the executor derives its parameters. */
  readonly detail: number;
}

export interface Round {
  readonly number: number;
  /** Sorted by `atMs`. */
  readonly faults: readonly PlannedFault[];
  /** Whether to wait until all pods agree on the holder. Otherwise the next round starts as soon as a holder exists. */
  readonly settles: boolean;
}

export interface Plan {
  readonly seed: number;
  readonly nodes: number;
  readonly leaseMs: number;
  /** Must not be empty. */
  readonly kinds: readonly FaultKind[];
}

const HOLDER_SHARE = 0.5;
const SETTLING_SHARE = 0.6;
/** The distribution of the number of faults per round. */
const FAULTS_PER_ROUND = [1, 1, 1, 2, 2, 3] as const;
/** The number of faults in a round with a slow fault, which takes more than ten seconds. */
const FAULTS_PER_SLOW_ROUND = 7;
/** All faults of a round start within this many lease durations. */
const SPREAD = 1.2;
const SPREAD_BESIDE_SLOW = 9;

/** Yields an infinite sequence of rounds. */
export function* roundsOf(plan: Plan): Generator<Round, never> {
  const prng = new Prng(plan.seed);
  const pending: FaultKind[] = shuffled(
    plan.kinds.filter((kind) => kind !== "clock-rate"),
    prng,
  );
  for (let number = 1; ; number += 1) {
    const kinds = kindsOfRound(plan, pending, prng);
    const isSlow = kinds.some((kind) => SLOW_KINDS.includes(kind));
    const spreadMs = plan.leaseMs * (isSlow ? SPREAD_BESIDE_SLOW : SPREAD);
    const faults = kinds.map((kind, position) => ({
      kind,
      atMs: position === 0 ? 0 : Math.round(prng.between(0, spreadMs)),
      forMs: Math.round(durationOf(kind, plan.leaseMs, prng)),
      target: prng.happens(HOLDER_SHARE) ? ("holder" as const) : prng.below(Math.max(1, plan.nodes - 1)),
      detail: prng.next(),
    }));
    yield { number, faults: faults.toSorted((a, b) => a.atMs - b.atMs), settles: prng.happens(SETTLING_SHARE) };
  }
}

/** Returns the number of rounds after which every kind has occurred. */
export function roundsForAll(plan: Plan): number {
  const missing = new Set<FaultKind>(plan.kinds.filter((kind) => kind !== "clock-rate"));
  for (const { number, faults } of roundsOf(plan)) {
    for (const { kind } of faults) missing.delete(kind);
    if (missing.size === 0) return number;
  }
  return 0;
}

export function describe({ number, faults, settles }: Round): string {
  const parts = faults.map(({ kind, atMs, forMs, target, detail }) => {
    const label = target === "holder" ? "the holder" : `other ${target}`;
    return `${atMs} ms: ${kind} of ${label} for ${forMs} ms (${detail.toFixed(3)})`;
  });
  return `round ${number}: ${parts.join("; ")}${settles ? "" : "; does not wait for agreement"}`;
}

function kindsOfRound(plan: Plan, pending: FaultKind[], prng: Prng): readonly FaultKind[] {
  const drawable = plan.kinds.filter((kind) => rowOf(kind).weight > 0);
  if (drawable.length === 0) return [];
  const first = pending.pop() ?? pickWeighted(drawable, prng);
  const isSlow = SLOW_KINDS.includes(first);
  const extraFaults = (isSlow ? FAULTS_PER_SLOW_ROUND : prng.pick(FAULTS_PER_ROUND)) - 1;
  const quick = drawable.filter((kind) => !SLOW_KINDS.includes(kind));
  const others = Array.from({ length: quick.length === 0 ? 0 : extraFaults }, () =>
    pickPendingOrWeighted(quick, pending, prng),
  );
  return [first, ...others];
}

/** Prefers a kind that has not occurred yet. Slow kinds are excluded, so that a round has at most one. */
function pickPendingOrWeighted(quick: readonly FaultKind[], pending: FaultKind[], prng: Prng): FaultKind {
  const position = pending.findLastIndex((kind) => quick.includes(kind));
  const [kind] = position < 0 ? [] : pending.splice(position, 1);
  return kind ?? pickWeighted(quick, prng);
}

function pickWeighted(kinds: readonly FaultKind[], prng: Prng): FaultKind {
  const total = kinds.reduce((sum, kind) => sum + rowOf(kind).weight, 0);
  let rest = prng.next() * total;
  for (const kind of kinds) {
    rest -= rowOf(kind).weight;
    if (rest < 0) return kind;
  }
  return prng.pick(kinds);
}

/**
 * The distribution is log-uniform, because a pause of a tenth of a lease exposes different bugs than one of five
 * leases.
 */
function durationOf(kind: FaultKind, leaseMs: number, prng: Prng): number {
  const [low, high] = rowOf(kind).durationRange;
  return low > 0 ? prng.logUniform(low * leaseMs, high * leaseMs) : prng.between(low * leaseMs, high * leaseMs);
}

function shuffled<T>(items: readonly T[], prng: Prng): T[] {
  return items
    .map((item) => ({ item, sortKey: prng.next() }))
    .toSorted((a, b) => a.sortKey - b.sortKey)
    .map(({ item }) => item);
}
