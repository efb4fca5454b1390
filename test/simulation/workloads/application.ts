/**
 * An application process that uses the default lock. It keeps working until the last deadline that it received, even if
 * its sidecar has crashed, paused or exited. Mutual exclusion must hold for a client that never rechecks.
 */
import type { FencingToken, HolderMs } from "../../../src/base/types.ts";
import type { NodeApplication } from "../../../src/node/services/application.ts";
import type { RenewalPoll } from "./renewal-poll.ts";

export class Application {
  /** The client ID. Null for an anonymous process, which is the only process in its pod. */
  readonly name: string | null;
  /** The token with which a client library has started its work, which it does only with half a lease left. */
  workToken: FencingToken | null = null;
  /** The long poll that a client library keeps pending while it holds the lock. */
  renewalPoll: RenewalPoll | null = null;
  #node: NodeApplication | null = null;
  #disconnect: (() => void) | null = null;
  #actsUntil: HolderMs | null = null;
  #token: FencingToken | null = null;
  #previousToken: FencingToken | null = null;
  #ended = false;

  constructor(name: string | null = null) {
    this.name = name;
  }

  /** The latest deadline received; null once the process has stopped working. */
  get actsUntil(): HolderMs | null {
    return this.#actsUntil;
  }

  /** The latest token received. */
  get token(): FencingToken | null {
    return this.#token;
  }

  /** The token of the previous tenure. */
  get previousToken(): FencingToken | null {
    return this.#previousToken;
  }

  /** Whether the process has exited and sends no more requests. */
  get ended(): boolean {
    return this.#ended;
  }

  actsAt(now: HolderMs): boolean {
    return this.#actsUntil !== null && now < this.#actsUntil;
  }

  onGrant(until: HolderMs, token: FencingToken): void {
    if (this.#actsUntil === null || until > this.#actsUntil) this.#actsUntil = until;
    if (this.#token !== token) this.#previousToken = this.#token;
    this.#token = token;
  }

  /** Stops all work under the lock. */
  stop(): void {
    this.#actsUntil = null;
  }

  end(): void {
    this.stop();
    this.kill();
  }

  /** Kills the process. Work that is already in flight continues until the deadline. */
  kill(): void {
    this.#ended = true;
    this.renewalPoll?.abort();
    this.#disconnect?.();
    this.#disconnect = null;
  }

  /** Opens a connection to the sidecar unless one is already open. Anonymous processes are not tracked. */
  connect(node: NodeApplication): void {
    if (this.name === null || this.#node === node) return;
    this.#node = node;
    this.#disconnect = node.trackConnection(this.name);
  }
}
