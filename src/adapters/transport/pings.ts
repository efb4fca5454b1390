/**
 * Keepalive for an outbound connection. At most one ping is outstanding. A pong yields a round-trip time, and a missing
 * pong closes the connection. All writes go through this class, so that a ping can piggyback on a message.
 */
import { TenureError } from "../../base/errors.ts";
import { PEER_PING_INTERVAL_MS, PEER_PING_TIMEOUT_MS } from "../../base/limits.ts";
import { encode } from "./codec.ts";
import type { Connection } from "./connection.ts";

const PING = encode({ kind: "ping" });
const EMPTY = Buffer.alloc(0);
/**
 * A ping times out only after this many ticks as well as PEER_PING_TIMEOUT_MS. No ticks occur while this process is
 * paused, so a pause is not mistaken for an unresponsive peer.
 */
const MAX_MISSED_TICKS = Math.ceil(PEER_PING_TIMEOUT_MS / PEER_PING_INTERVAL_MS);

type Writer = Pick<Connection<object>, "write" | "endWith" | "fail">;

export class Pings {
  readonly #connection: Writer;
  readonly #onRoundTrip: (durationMs: number) => void;
  /** The send time of the outstanding ping, or null. */
  #sentAtMs: number | null = null;
  /** The ticks since the last ping or pong. */
  #ticks = 0;

  constructor(connection: Writer, onRoundTrip: (durationMs: number) => void) {
    this.#connection = connection;
    this.#onRoundTrip = onRoundTrip;
  }

  /** Writes a frame, followed by a ping if one is due. Returns false if the connection is closing. */
  write(frame: Buffer): boolean {
    if (this.#ticks === 0 || this.#sentAtMs !== null) return this.#connection.write(frame);
    if (!this.#connection.write(Buffer.concat([frame, PING]))) return false;
    this.#ticks = 0;
    this.#sentAtMs = performance.now();
    return true;
  }

  /**
   * Called every PEER_PING_INTERVAL_MS. After one tick, a ping is sent with the next message, and after `idleTicks`
   * alone. Piggybacking saves CPU, because waking an idle process costs more than handling the ping.
   */
  tick(idleTicks: number): void {
    this.#ticks += 1;
    if (this.#sentAtMs === null) {
      if (this.#ticks >= idleTicks) this.write(EMPTY);
      return;
    }
    if (this.#ticks < MAX_MISSED_TICKS || performance.now() - this.#sentAtMs < PEER_PING_TIMEOUT_MS) return;
    this.#connection.fail(new TenureError("peer_timeout", `no pong received within ${PEER_PING_TIMEOUT_MS} ms`));
  }

  onPong(): void {
    if (this.#sentAtMs === null) {
      return this.#connection.endWith(new TenureError("frame_malformed", "received a pong without a ping"), null);
    }
    const durationMs = performance.now() - this.#sentAtMs;
    this.#sentAtMs = null;
    this.#ticks = 0;
    this.#onRoundTrip(durationMs);
  }
}
