/**
 * What must hold for the group as a whole after every command. The checks within one member are in
 * src/raft/invariants.ts.
 */
import { assert } from "../../../src/base/assert.ts";
import type { MemberId } from "../../../src/base/types.ts";
import type { Entry } from "../../../src/raft/entry.ts";

/** Rounding of clocks that run at other rates. */
const ROUNDING_MS = 1e-3;

export class Referee {
  readonly #leaders = new Map<number, MemberId>();
  readonly #committed: string[] = [];
  /** By pod: until when, in true time, its application may act. */
  readonly #trusted = new Map<string, number>();
  #highestToken = 0;

  /** One at a time: `from` is the one whose term this member was handed. */
  leads(member: MemberId, term: number, from: MemberId | null): void {
    const last = this.#leaders.get(term) ?? member;
    assert(last === member || last === from, `one leader at a time in term ${term} (Raft paper, 5.2)`);
    this.#leaders.set(term, member);
  }

  commits(entry: Entry): void {
    const text = JSON.stringify(entry);
    const known = (this.#committed[entry.index] ??= text);
    assert(known === text, `one entry is committed at ${entry.index} (Raft paper, figure 3: state machine safety)`);
  }

  holds(token: number): void {
    assert(token > this.#highestToken, "each tenure has a token above all before");
    this.#highestToken = token;
  }

  /** The sidecar of `pod` has told its application a deadline: it counts even if the sidecar dies. */
  tells(pod: string, untilMs: number): void {
    this.#trusted.set(pod, Math.max(this.#trusted.get(pod) ?? 0, untilMs));
  }

  /** The application of `pod` has confirmed that it stopped. */
  stops(pod: string): void {
    this.#trusted.delete(pod);
  }

  atMostOneActs(nowMs: number): void {
    const acting = [...this.#trusted].filter(([, untilMs]) => untilMs > nowMs + ROUNDING_MS);
    assert(acting.length <= 1, `two act at ${nowMs}: ${acting.map(([pod]) => pod).join(" and ")}`);
  }
}
