/**
 * The replicated state machine of the default lock: the current tenure and a bounded history of previous ones.
 *
 * Tokens strictly decrease from the newest tenure to the oldest, and the same committed entries produce the same state
 * on every member. The register does not know whether the holder's lease is still valid; only the holder can determine
 * that, from its own clock.
 */
import { assert } from "../../base/assert.ts";
import type { FencingToken, LogIndex, Member, Term } from "../../base/types.ts";
import { tokenOf } from "./token.ts";

export interface Tenure {
  readonly claim: LogIndex;
  readonly term: Term;
  readonly holder: Member;
  readonly token: FencingToken;
  readonly released: boolean;
}

/** The tenures, newest first, as stored in a snapshot. */
export type TenureHistory = readonly Tenure[];

export class LockRegister {
  readonly #tokenBase: number;
  readonly #maxHistory: number;
  #tenures: readonly Tenure[];

  constructor(tokenBase: number, state: TenureHistory, maxHistory: number) {
    this.#tokenBase = tokenBase;
    this.#maxHistory = maxHistory;
    this.#tenures = state;
  }

  /** The newest tenure, released or not, or null before the first claim. */
  get latest(): Tenure | null {
    return this.#tenures[0] ?? null;
  }

  get state(): TenureHistory {
    return this.#tenures;
  }

  tokenOf(claim: LogIndex): FencingToken {
    return tokenOf(this.#tokenBase, claim);
  }

  claim(index: LogIndex, term: Term, holder: Member): Tenure {
    const token = this.tokenOf(index);
    assert(this.latest === null || token > this.latest.token, "tokens increase");
    const tenure: Tenure = { claim: index, term, holder, token, released: false };
    this.#tenures = [tenure, ...this.#tenures.slice(0, this.#maxHistory - 1)];
    return tenure;
  }

  /** Replaces the state with that of a snapshot. */
  install(state: TenureHistory): void {
    const [newest] = state;
    assert(
      this.latest === null || (newest?.token ?? 0) >= this.latest.token,
      "a snapshot is not older than the applied state",
    );
    this.#tenures = state;
  }

  /** Marks the tenure with this claim as released. Releasing an older tenure does not affect the current one. */
  release(claim: LogIndex): void {
    this.#tenures = this.#tenures.map((tenure) => (tenure.claim === claim ? { ...tenure, released: true } : tenure));
  }
}
