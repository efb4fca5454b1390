/**
 * A process of the application beside a node. It acts until the deadline that it was last given, also when the node has
 * crashed, is paused or has ended, and never asks again in between: exclusion must hold for the laziest user.
 */
import type { FencingToken, HolderMs } from "../../src/base/types.ts";
import type { NodeApplication } from "../../src/node/services/application.ts";

export class Application {
  /** That it gives itself; null: it gives none, and is the only one of its pod. */
  readonly name: string | null;
  #node: NodeApplication | null = null;
  #disconnect: (() => void) | null = null;
  #actsUntil: HolderMs | null = null;
  #token: FencingToken | null = null;
  #before: FencingToken | null = null;
  #ended = false;

  constructor(name: string | null = null) {
    this.name = name;
  }

  /** The last deadline that it was told, unless it has stopped since. */
  get actsUntil(): HolderMs | null {
    return this.#actsUntil;
  }

  /** The last one that it was told. */
  get token(): FencingToken | null {
    return this.#token;
  }

  /** The one before that. */
  get earlierToken(): FencingToken | null {
    return this.#before;
  }

  /** Its process has ended: it neither acts nor asks. */
  get ended(): boolean {
    return this.#ended;
  }

  actsAt(now: HolderMs): boolean {
    return this.#actsUntil !== null && now < this.#actsUntil;
  }

  told(until: HolderMs, token: FencingToken): void {
    if (this.#actsUntil === null || until > this.#actsUntil) this.#actsUntil = until;
    if (this.#token !== token) this.#before = this.#token;
    this.#token = token;
  }

  /** Nothing is under way any more. */
  stop(): void {
    this.#actsUntil = null;
  }

  end(): void {
    this.stop();
    this.kill();
  }

  /** What it has started goes on until the deadline. */
  kill(): void {
    this.#ended = true;
    this.#disconnect?.();
    this.#disconnect = null;
  }

  /** Keeps a connection to the node that it asks. */
  connect(node: NodeApplication): void {
    if (this.name === null || this.#node === node) return;
    this.#node = node;
    this.#disconnect = node.connects(this.name);
  }
}
