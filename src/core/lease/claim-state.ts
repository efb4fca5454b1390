/**
 * The state of a Raft leader's claim, the log entry under which it holds the default lock. A claim moves from none to
 * appended, secured and held.
 *
 * An expired claim is never resumed; holding the lock again requires a new claim (L6). After a revocation no further
 * claim is possible until the node becomes leader again, by handover or election (L7).
 *
 * This class does not track the lease. The caller compares the lease with the clock at every use.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex } from "../../base/types.ts";

export class ClaimState {
  #claim: LogIndex | null = null;
  #secured = false;
  #held = false;
  #revoked = false;

  /** The log index of the current claim, or null if there is none. */
  get claim(): LogIndex | null {
    return this.#claim;
  }

  /** Whether the claim's token is known to be unique, because no other node can ever claim at the same index. */
  get isSecured(): boolean {
    return this.#secured;
  }

  /** Whether the lock was acquired under this claim, and the claim has not been expired or revoked since. */
  get held(): boolean {
    return this.#held;
  }

  get revoked(): boolean {
    return this.#revoked;
  }

  appended(claim: LogIndex): void {
    assert(!this.#revoked, "no claim is appended after a revocation");
    assert(this.#claim === null, "there is at most one open claim");
    this.#claim = claim;
  }

  secured(claim: LogIndex): void {
    assert(this.#claim === claim, "only the open claim is secured");
    this.#secured = true;
  }

  hold(): void {
    assert(this.#secured, "only a secured claim is held");
    this.#held = true;
  }

  /** Discards the claim, because its lease has expired or the lock was released (L6). */
  expire(): void {
    this.#claim = null;
    this.#secured = false;
    this.#held = false;
  }

  /** Discards the claim and forbids new ones for the rest of this leadership (L7). */
  revoke(): void {
    this.#revoked = true;
    this.expire();
  }
}
