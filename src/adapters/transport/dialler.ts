/**
 * Maintains the outbound connection to one peer. Each round tries the peer's addresses in order, and rounds are
 * separated by exponential backoff with jitter.
 *
 * An inbound connection from the peer reveals its current address and identity. It therefore interrupts the backoff,
 * and it closes an outbound connection that has become stale: one to a previous incarnation, whose machine may have
 * crashed without closing the socket, or one that was opened before the peer joined a group.
 */
import { TenureError } from "../../base/errors.ts";
import { hostPort } from "../../base/host-port.ts";
import { PEER_BACKOFF_MAX_MS, PEER_BACKOFF_MIN_MS } from "../../base/limits.ts";
import type { PeerAddress } from "../../ports/discovery.ts";
import { explain } from "./explain.ts";
import type { PeerIdentity, LocalIdentity } from "./handshake.ts";
import { OutboundConnection, type OutboundPeer, type PeerTls } from "./outbound-connection.ts";

export interface DiallerEvents {
  connected(peer: OutboundPeer, address: PeerAddress): void;
  disconnected(): void;
  /**
   * Called for each failed attempt, at a rate limited by the backoff. `where` is the address, or null if none is known.
   */
  failed(cause: TenureError, where: string | null): void;
  roundTrip(durationMs: number): void;
}

export interface DiallerOptions {
  readonly name: string;
  readonly local: LocalIdentity;
  readonly tls: PeerTls | null;
  /** Returns the peer's current candidate addresses, most likely first. */
  readonly addresses: () => readonly PeerAddress[];
  /** Returns a number in [0, 1). */
  readonly random: () => number;
  readonly events: DiallerEvents;
}

const NO_ADDRESS = new TenureError("peer_unreachable", "no known address; waiting for the peer to connect");

export class Dialler {
  readonly #options: DiallerOptions;
  #isStopped = false;
  #connection: OutboundConnection | null = null;
  #dialledHost: string | null = null;
  /** The number of consecutive failed rounds. */
  #failedRounds = 0;
  /** Set while the dialler is waiting between two rounds. */
  #cancelBackoff: (() => void) | null = null;
  /** The identity passed to `wake`, until a round has acted on it. */
  #expectedPeer: PeerIdentity | null = null;
  /** Whether `connected` has been emitted without a subsequent `disconnected`. */
  #isConnectNotified = false;
  /** Whether the peer has reconnected since its last pong, as it does after a restart at another address. */
  #mayBeStale = false;

  constructor(options: DiallerOptions) {
    this.#options = options;
  }

  /** The connected peer, or null. */
  get peer(): OutboundPeer | null {
    return this.#isStopped ? null : (this.#connection?.peer ?? null);
  }

  /** The IP address at which the handshake has verified the connected peer, or null. */
  get host(): string | null {
    return this.peer === null ? null : this.#dialledHost;
  }

  /** The number of bytes in the send buffer. */
  get queuedBytes(): number {
    return this.#connection?.queuedBytes ?? 0;
  }

  /** See `OutboundConnection.send`. */
  send(frame: Buffer): boolean {
    return !this.#isStopped && this.#connection !== null && this.#connection.send(frame);
  }

  tick(isDormant: boolean): void {
    this.#connection?.tick(isDormant && !this.#mayBeStale);
  }

  /** Keeps dialling until `stop` is called. Resolves when the last connection has closed. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#tryAddresses();
      if (!this.#isStopped && this.#expectedPeer === null) await this.#backOff(this.#backoffMs());
      this.#failedRounds += 1;
    }
  }

  /** Redials immediately after an inbound connection or a probe, unless this identity is already connected. */
  wake(expected: PeerIdentity): void {
    const connection = this.#connection;
    const peer = connection?.peer ?? null;
    this.#mayBeStale = peer !== null && isSameIdentity(peer, expected);
    if (this.#mayBeStale) return;
    this.#failedRounds = 0;
    this.#expectedPeer = expected;
    // Let a handshake in progress finish. A new hello would wake the peer's dialler in turn, which could livelock.
    if (connection !== null && (peer !== null || !connection.isOpen)) connection.drop();
    this.#cancelBackoff?.();
  }

  /** Flushes and closes the connection. `run` then resolves within PEER_CLOSE_TIMEOUT_MS. */
  stop(): void {
    this.#isStopped = true;
    this.#connection?.end();
    this.#cancelBackoff?.();
    if (this.#isConnectNotified) this.#options.events.disconnected();
  }

  /** Runs one round. It ends when an established connection is lost, all addresses have failed, or `wake` is called. */
  async #tryAddresses(): Promise<void> {
    this.#expectedPeer = null;
    const addresses = this.#options.addresses();
    if (addresses.length === 0) this.#options.events.failed(NO_ADDRESS, null);
    for (const address of addresses) {
      const wasEstablished = await this.#connect(address);
      if (wasEstablished || this.#expectedPeer !== null || this.#isStopped) return;
    }
  }

  /** Resolves when the connection closes, with true if it had been established. */
  #connect(address: PeerAddress): Promise<boolean> {
    const { name, local, tls, events } = this.#options;
    this.#dialledHost = address.host;

    return new Promise((resolve) => {
      let wasEstablished = false;
      this.#connection = new OutboundConnection({
        address,
        name,
        local,
        tls,
        events: {
          ready: (peer) => {
            if (this.#expectedPeer !== null && !isSameIdentity(peer, this.#expectedPeer)) {
              // A different identity was seen during the handshake, so this connection may be to a stale one.
              this.#connection?.drop();
              return;
            }

            wasEstablished = true;
            this.#expectedPeer = null;
            this.#failedRounds = 0;
            this.#isConnectNotified = !this.#isStopped;
            if (this.#isConnectNotified) events.connected(peer, address);
          },
          closed: (error) => {
            this.#connection = null;
            resolve(wasEstablished);
            if (this.#isStopped) return;

            if (error !== null) events.failed(explain(error), hostPort(address));
            const wasNotified = this.#isConnectNotified;
            this.#isConnectNotified = false;
            if (wasNotified) events.disconnected();
          },
          roundTrip: (durationMs) => {
            this.#mayBeStale = false;
            if (!this.#isStopped) events.roundTrip(durationMs);
          },
        },
      });
    });
  }

  /** Full jitter: a random delay up to a ceiling that doubles with each failure, so peers do not retry in lockstep. */
  #backoffMs(): number {
    const ceilingMs = Math.min(PEER_BACKOFF_MAX_MS, PEER_BACKOFF_MIN_MS * 2 ** Math.min(this.#failedRounds + 1, 16));
    return PEER_BACKOFF_MIN_MS + this.#options.random() * (ceilingMs - PEER_BACKOFF_MIN_MS);
  }

  async #backOff(durationMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, durationMs);
      this.#cancelBackoff = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#cancelBackoff = null;
  }
}

function isSameIdentity(peer: OutboundPeer, expected: PeerIdentity): boolean {
  return peer.member.id === expected.member.id && peer.groupId === expected.groupId;
}
