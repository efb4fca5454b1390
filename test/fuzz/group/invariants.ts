/**
 * Group-wide invariants that must hold after every command. Per-member invariants are in src/core/raft/invariants.ts.
 */
import { assert } from "../../../src/base/assert.ts";
import type { MemberId } from "../../../src/base/types.ts";
import type { Entry } from "../../../src/core/raft/entry.ts";

/** Tolerance for rounding in the conversion between clock rates. */
const ROUNDING_MS = 1e-3;

export class InvariantChecker {
  readonly #leaders = new Map<number, MemberId>();
  readonly #committed: string[] = [];
  /** The true time until which each pod's application may act. */
  readonly #deadlines = new Map<string, number>();
  #highestToken = 0;

  /** A term has one leader at a time. `from` is the member that handed the term over, if any. */
  onLeader(member: MemberId, term: number, from: MemberId | null): void {
    const last = this.#leaders.get(term) ?? member;
    assert(last === member || last === from, `one leader at a time in term ${term} (Raft paper, 5.2)`);
    this.#leaders.set(term, member);
  }

  onCommit(entry: Entry): void {
    const text = JSON.stringify(entry);
    const known = (this.#committed[entry.index] ??= text);
    assert(known === text, `one entry is committed at ${entry.index} (Raft paper, figure 3: state machine safety)`);
  }

  onTenure(token: number): void {
    assert(token > this.#highestToken, "each tenure must have a higher token than all earlier ones");
    this.#highestToken = token;
  }

  /** Records a deadline issued to the application of `pod`. It stays valid even if the sidecar crashes. */
  onDeadline(pod: string, untilMs: number): void {
    this.#deadlines.set(pod, Math.max(this.#deadlines.get(pod) ?? 0, untilMs));
  }

  /** The application of `pod` has confirmed that it stopped. */
  onStop(pod: string): void {
    this.#deadlines.delete(pod);
  }

  checkExclusion(nowMs: number): void {
    const acting = [...this.#deadlines].filter(([, untilMs]) => untilMs > nowMs + ROUNDING_MS);
    assert(acting.length <= 1, `several applications act at ${nowMs}: ${acting.map(([pod]) => pod).join(" and ")}`);
  }
}
