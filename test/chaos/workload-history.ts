/** The histories of all named locks and partitions of a run, with the progress and coverage checks. */
import { isBurst } from "./kinds.ts";
import { LockHistory } from "./lock-history.ts";
import { type FaultRecord, podOf } from "./record.ts";
import type { Claim } from "../support/oracle.ts";
import {
  burstNames,
  MAX_BURST_LOCKS,
  NAMED_LOCKS,
  type Outcome,
  partitionNames,
  REQUIRED_OUTCOMES,
} from "./workload-plan.ts";

export interface LockStats {
  readonly acquisitions: number;
  /** Acquisitions that were held while a fault was active. */
  readonly duringFaults: number;
  readonly pods: number;
  readonly accepted: number;
  readonly refused: number;
}

export interface WorkloadStats {
  readonly namedLocks: Readonly<Record<string, LockStats>>;
  readonly partitions: Readonly<Record<string, LockStats>>;
  /** For these locks, the bursts themselves do not count as faults. */
  readonly burstLocks: Readonly<Record<string, LockStats>>;
  readonly outcomes: Readonly<Partial<Record<Outcome, number>>>;
}

type Histories = ReadonlyMap<string, LockHistory>;

export class WorkloadHistory {
  readonly #pods: readonly string[];
  readonly #namedLocks: Histories;
  readonly #partitions: Histories;
  readonly #burstLocks: Histories = new Map(burstNames(MAX_BURST_LOCKS).map((lock) => [lock, new LockHistory()]));
  readonly #outcomes: Partial<Record<Outcome, number>> = {};
  readonly locks: Histories;

  constructor(pods: readonly string[]) {
    this.#pods = pods;
    this.#namedLocks = new Map(Object.values(NAMED_LOCKS).map((lock) => [lock, new LockHistory()]));
    this.#partitions = new Map(partitionNames(pods.length).map((lock) => [lock, new LockHistory()]));
    this.locks = new Map([...this.#namedLocks, ...this.#partitions, ...this.#burstLocks]);
  }

  count(outcome: Outcome): void {
    this.#outcomes[outcome] = (this.#outcomes[outcome] ?? 0) + 1;
  }

  /** The number of burst locks that the pod has acquired since `sinceMs`. */
  burstLocksHeld(pod: string, sinceMs: number): number {
    const isNew = ({ name, fromMs }: Claim): boolean => podOf(name) === pod && fromMs > sinceMs;
    return [...this.#burstLocks.values()].filter(({ claims }) => claims.all.some(isNew)).length;
  }

  /**
   * The named locks that were not acquired since `sinceMs`, and the partitions that have no holder at `nowMs`.
   * @param usableMs the longest lease of a pod. A partition's holder counts only if its deadline is too late to stem
   * from a response sent before `sinceMs`.
   */
  unavailable(sinceMs: number, nowMs: number, usableMs: (pod: string) => number): readonly string[] {
    const isNew = ({ fromMs }: Claim): boolean => fromMs > sinceMs;
    const isRenewed = ({ name, untilMs }: Claim): boolean => untilMs > sinceMs + usableMs(podOf(name));
    const isHeld = (claim: Claim): boolean => claim.untilMs > nowMs && (isNew(claim) || isRenewed(claim));
    const without = (histories: Histories, test: (claim: Claim) => boolean): readonly string[] =>
      [...histories].filter(([, { claims }]) => !claims.all.some(test)).map(([lock]) => lock);
    return [
      ...without(this.#namedLocks, isNew).map((lock) => `lock "${lock}" was not acquired`),
      ...without(this.#partitions, isHeld).map((lock) => `partition "${lock}" has no holder`),
    ];
  }

  /** The parts of the workload that have not happened. A run in which they never do has proved nothing about them. */
  unexercised(faults: readonly FaultRecord[]): readonly string[] {
    const { namedLocks, partitions } = this.stats(faults);
    const gaps = REQUIRED_OUTCOMES.filter((outcome) => this.#outcomes[outcome] === undefined).map(
      (outcome) => `no request ended as "${outcome}"`,
    );
    for (const [lock, { pods }] of Object.entries(namedLocks)) {
      if (pods < Math.min(2, this.#pods.length)) gaps.push(`lock "${lock}" was held by ${pods} of the pods`);
    }
    const sharing = podsOf([...this.#partitions.values()].flatMap(({ claims }) => claims.all));
    for (const pod of this.#pods) if (!sharing.has(pod)) gaps.push(`${pod} never held a partition`);
    for (const [kind, byLock] of [
      ["named lock", namedLocks],
      ["partition", partitions],
    ] as const) {
      const stats = Object.values(byLock);
      if (stats.every(({ refused }) => refused === 0)) gaps.push(`no stale write under a ${kind} was rejected`);
      if (faults.length > 0 && stats.every(({ duringFaults }) => duringFaults === 0)) {
        gaps.push(`no ${kind} was held during a fault`);
      }
    }
    return gaps;
  }

  stats(faults: readonly FaultRecord[]): WorkloadStats {
    const statsOf = (histories: Histories, during = faults): Record<string, LockStats> =>
      Object.fromEntries([...histories].map(([lock, history]) => [lock, lockStats(history, during)]));
    return {
      namedLocks: statsOf(this.#namedLocks),
      partitions: statsOf(this.#partitions),
      burstLocks: statsOf(
        this.#burstLocks,
        faults.filter(({ kind }) => !isBurst(kind)),
      ),
      outcomes: { ...this.#outcomes },
    };
  }
}

function lockStats({ claims: { all }, ledger }: LockHistory, faults: readonly FaultRecord[]): LockStats {
  const meetsFault = ({ fromMs, untilMs }: Claim): boolean =>
    faults.some(({ injected, healed }) => injected.fromMs < untilMs && (healed?.toMs ?? untilMs) > fromMs);
  return {
    acquisitions: all.length,
    duringFaults: all.filter(meetsFault).length,
    pods: podsOf(all).size,
    accepted: ledger.accepted,
    refused: ledger.refused,
  };
}

function podsOf(claims: readonly Claim[]): ReadonlySet<string> {
  return new Set(claims.map(({ name }) => podOf(name)));
}
