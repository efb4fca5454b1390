/**
 * A leader's own claim: none, appended, secured, or held (L6 and L7).
 *
 * What has lapsed or was revoked never comes back; holding again takes a new claim, and after a revocation somebody
 * else's word or vote.
 * The lease itself is compared at every use, by the caller.
 */
import { assert } from "../base/assert.ts";
import type { LogIndex } from "../base/types.ts";

export class ClaimState {
  #claim: LogIndex | null = null;
  #secured = false;
  #held = false;
  #revoked = false;

  /** The claim that is appended or held; null when there is none. */
  get claim(): LogIndex | null {
    return this.#claim;
  }

  /** Nobody else can ever claim at the same index, so the lock may be held once all else allows it. */
  get isSecured(): boolean {
    return this.#secured;
  }

  /** The lock was held under this claim at some moment, and the claim has neither lapsed nor been revoked since. */
  get held(): boolean {
    return this.#held;
  }

  get revoked(): boolean {
    return this.#revoked;
  }

  appended(claim: LogIndex): void {
    assert(!this.#revoked, "no claim after a revocation");
    assert(this.#claim === null, "one claim at a time");
    this.#claim = claim;
  }

  secured(claim: LogIndex): void {
    assert(this.#claim === claim, "only the open claim is secured");
    this.#secured = true;
  }

  hold(): void {
    assert(this.#secured, "only a claim whose token is its own is held");
    this.#held = true;
  }

  /** The lease ran out (L6). */
  lapse(): void {
    this.#claim = null;
    this.#secured = false;
    this.#held = false;
  }

  /** L7: irrevocably for as long as this node leads. */
  revoke(): void {
    this.#revoked = true;
    this.lapse();
  }
}
