/**
 * Aggregates the ledger's writes and the workers' stop notices into one `Tenure` per worker and token, for check.ts to
 * verify. No input comes from a sidecar, so the check is independent of the code that it verifies.
 */

/** A write request from a worker. All instants are in milliseconds on the machine's monotonic clock. */
export interface WriteAttempt {
  readonly worker: string;
  readonly token: number;
  /** When the worker checked its deadline and decided to write. */
  readonly decidedAtMs: number;
  /** The start of the interval that the worker claims: when it received the sidecar's response. */
  readonly fromMs: number;
  /** The exclusive end of that interval: when the worker sent its request, plus `remainingMs`. */
  readonly untilMs: number;
}

export type Rejection = "stale token" | "invalid request";

/** A write attempt with the ledger's decision. */
export interface Entry extends WriteAttempt {
  readonly atMs: number;
  readonly rejection: Rejection | null;
}

/** A worker's notice, sent before a handover, that it will no longer use this token. */
export interface Stop {
  readonly worker: string;
  readonly token: number;
  readonly atMs: number;
}

export interface Tenure {
  readonly worker: string;
  readonly token: number;
  /** The span of all intervals claimed with this token. A stop notice ends the tenure early. */
  readonly fromMs: number;
  readonly untilMs: number;
  /** The number of accepted writes. The next two fields are null until there is one. */
  readonly writes: number;
  readonly firstWriteMs: number | null;
  readonly lastWriteMs: number | null;
  readonly rejected: number;
  /** Writes that the worker decided on at or after its deadline, or after its stop notice. */
  readonly lateWrites: number;
  /** Writes rejected while the claim was still valid, which means that a valid holder's token was too low. */
  readonly wrongRejections: number;
  /** Writes accepted with a lower token than an earlier write, which means that the ledger itself is broken. */
  readonly wrongAcceptances: number;
}

type MutableTenure = { -readonly [Field in keyof Tenure]: Tenure[Field] } & {
  claimedUntilMs: number;
  stoppedAtMs: number;
};

export class TenureHistory {
  readonly #tenures = new Map<string, MutableTenure>();
  #highest = 0;

  add(entry: Entry): void {
    const tenure = this.#tenureOf(entry);
    tenure.fromMs = Math.min(tenure.fromMs, entry.fromMs);
    tenure.claimedUntilMs = Math.max(tenure.claimedUntilMs, entry.untilMs);
    tenure.untilMs = Math.min(tenure.claimedUntilMs, tenure.stoppedAtMs);
    if (entry.decidedAtMs >= entry.untilMs || entry.decidedAtMs > tenure.stoppedAtMs) tenure.lateWrites += 1;
    if (entry.rejection !== null) {
      tenure.rejected += 1;
      if (entry.atMs < Math.min(entry.untilMs, tenure.stoppedAtMs)) tenure.wrongRejections += 1;
      return;
    }
    tenure.writes += 1;
    tenure.firstWriteMs ??= entry.atMs;
    tenure.lastWriteMs = entry.atMs;
    if (entry.token < this.#highest) tenure.wrongAcceptances += 1;
    this.#highest = Math.max(this.#highest, entry.token);
  }

  stop({ worker, token, atMs }: Stop): void {
    const tenure = this.#tenures.get(keyOf(worker, token));
    if (tenure === undefined) return;
    tenure.stoppedAtMs = Math.min(tenure.stoppedAtMs, atMs);
    tenure.untilMs = Math.min(tenure.claimedUntilMs, tenure.stoppedAtMs);
  }

  /** The tenures, ordered by start time. */
  get tenures(): readonly Tenure[] {
    return [...this.#tenures.values()].toSorted((a, b) => a.fromMs - b.fromMs);
  }

  #tenureOf({ worker, token, fromMs }: WriteAttempt): MutableTenure {
    const key = keyOf(worker, token);
    const known = this.#tenures.get(key);
    if (known !== undefined) return known;
    const tenure: MutableTenure = {
      worker,
      token,
      fromMs,
      untilMs: fromMs,
      claimedUntilMs: fromMs,
      stoppedAtMs: Number.POSITIVE_INFINITY,
      writes: 0,
      firstWriteMs: null,
      lastWriteMs: null,
      rejected: 0,
      lateWrites: 0,
      wrongRejections: 0,
      wrongAcceptances: 0,
    };
    this.#tenures.set(key, tenure);
    return tenure;
  }
}

function keyOf(worker: string, token: number): string {
  return `${token} ${worker}`;
}
