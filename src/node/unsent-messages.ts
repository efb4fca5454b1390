/**
 * Sends the latest append, reply and retained feature message for a peer as soon as the connection to it is open. After
 * a handover to a new voter, each would otherwise wait for its retransmission. To the protocol, this is an ordinary
 * network delay.
 */
import type { Member, MemberId, MonotonicMs } from "../base/types.ts";
import type { Message } from "../core/raft/message.ts";
import type { Clock } from "../ports/clock.ts";
import type { FeatureMessage, Transport } from "../ports/transport.ts";

type Sendable = Message | FeatureMessage;

const RETAINED_KINDS: ReadonlySet<Sendable["kind"]> = new Set(["appendRequest", "appendReply"]);

interface Unsent {
  readonly to: Member;
  readonly message: Sendable;
  readonly at: MonotonicMs;
}

export class UnsentMessages {
  readonly #transport: Pick<Transport, "send" | "connectedId">;
  readonly #clock: Pick<Clock, "monotonic">;
  readonly #maxAgeMs: number;
  /** By recipient and kind, oldest first. */
  readonly #latest = new Map<string, Unsent>();

  constructor(
    transport: Pick<Transport, "send" | "connectedId">,
    clock: Pick<Clock, "monotonic">,
    heartbeatIntervalMs: number,
  ) {
    this.#transport = transport;
    this.#clock = clock;
    // By then, a message that still matters has been replaced by its retransmission.
    this.#maxAgeMs = 2 * heartbeatIntervalMs;
  }

  send(to: Member, message: Sendable, isRetained = RETAINED_KINDS.has(message.kind)): void {
    if (this.#transport.send(to, message)) return;
    if (!isRetained || this.#transport.connectedId(to.name) !== null) return;
    this.#discardExpired();
    const key = `${to.id} ${message.kind}`;
    this.#latest.delete(key);
    this.#latest.set(key, { to, message, at: this.#clock.monotonic() });
  }

  /** @param isLeader An append from a node that has stepped down would postpone the election (L8). */
  onConnected(id: MemberId, isLeader: boolean): void {
    this.#discardExpired();
    for (const [key, { to, message }] of this.#latest) {
      if (to.id !== id) continue;
      this.#latest.delete(key);
      if (isLeader || message.kind !== "appendRequest") this.#transport.send(to, message);
    }
  }

  #discardExpired(): void {
    const oldestMs = this.#clock.monotonic() - this.#maxAgeMs;
    for (const [key, { at }] of this.#latest) {
      if (at >= oldestMs) return;
      this.#latest.delete(key);
    }
  }
}
