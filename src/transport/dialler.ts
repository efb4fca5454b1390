/**
 * Keeps one connection to one peer, for ever: try its addresses, stay, and begin again when it is lost.
 *
 * A peer that dials in shows where and who it is now. So its call ends a wait, and a connection to who it was before:
 * an incarnation whose machine may have died without a word, or the same one from before it had a group.
 */
import { TenureError } from "../base/errors.ts";
import { hostPort } from "../base/host-port.ts";
import { PEER_BACKOFF_MAX_MS, PEER_BACKOFF_MIN_MS } from "../base/limits.ts";
import type { PeerAddress } from "../ports/discovery.ts";
import { explain } from "./explain.ts";
import type { Found, Introduced } from "./handshake.ts";
import { OutboundConnection } from "./outgoing.ts";
import type { OutgoingPeer, TlsSide } from "./outgoing.ts";

export interface DiallerEvents {
  connected(peer: OutgoingPeer, address: PeerAddress): void;
  disconnected(): void;
  /** Each failed attempt; the backoff bounds them. `where` is the address, or null when none is known. */
  failed(cause: TenureError, where: string | null): void;
  roundTrip(durationMs: number): void;
}

export interface DiallerOptions {
  readonly name: string;
  readonly local: Introduced;
  readonly tls: TlsSide | null;
  /** Where it may be now, best first: a few. */
  readonly addresses: () => readonly PeerAddress[];
  /** From 0 up to, not including, 1. */
  readonly random: () => number;
  readonly events: DiallerEvents;
}

const NO_ADDRESS = new TenureError("peer_unreachable", "no address of it is known: it has to call");

export class Dialler {
  readonly #options: DiallerOptions;
  #isStopped = false;
  #outgoing: OutboundConnection | null = null;
  /** Failed rounds in a row. */
  #failures = 0;
  /** Ends the wait between two rounds, if there is one. */
  #interrupt: (() => void) | null = null;
  /** The call of the peer that no round has taken up yet. */
  #caller: Found | null = null;
  /** Whether `connected` was told, and no `disconnected` since. */
  #isTold = false;

  constructor(options: DiallerOptions) {
    this.#options = options;
  }

  /** Who is connected right now. */
  get peer(): OutgoingPeer | null {
    return this.#isStopped ? null : (this.#outgoing?.peer ?? null);
  }

  /** What waits to be sent. */
  get queuedBytes(): number {
    return this.#outgoing?.queuedBytes ?? 0;
  }

  /** As `Outgoing.send`. */
  send(frame: Buffer): boolean {
    return !this.#isStopped && this.#outgoing !== null && this.#outgoing.send(frame);
  }

  tick(): void {
    this.#outgoing?.tick();
  }

  /** Dials until it is stopped; resolves when the last connection is closed. */
  async run(): Promise<void> {
    while (!this.#isStopped) {
      await this.#round();
      if (!this.#isStopped && this.#caller === null) await this.#pause(this.#backoffMs());
      this.#failures += 1;
    }
  }

  /** The peer has just dialled in, or was found: it is dialled at once, unless this node is connected to it already. */
  hurry(caller: Found): void {
    const outgoing = this.#outgoing;
    const peer = outgoing?.peer ?? null;
    if (peer !== null && isSame(peer, caller)) return;
    this.#failures = 0;
    this.#caller = caller;
    // A handshake under way is not cut off: the other end would hear a new hello, and both could go on like that.
    if (outgoing !== null && (peer !== null || !outgoing.isOpen)) outgoing.drop();
    this.#interrupt?.();
  }

  /** Flushes and closes; `run` then resolves within PEER_CLOSE_TIMEOUT_MS. */
  stop(): void {
    this.#isStopped = true;
    this.#outgoing?.end();
    this.#interrupt?.();
    if (this.#isTold) this.#options.events.disconnected();
  }

  /** Ends when a connection that was good is lost, when every address failed, or when the peer has called meanwhile. */
  async #round(): Promise<void> {
    this.#caller = null;
    const addresses = this.#options.addresses();
    if (addresses.length === 0) this.#options.events.failed(NO_ADDRESS, null);
    for (const address of addresses) {
      const wasGood = await this.#connect(address);
      if (wasGood || this.#caller !== null || this.#isStopped) return;
    }
  }

  /** Resolves when the connection is closed: true when it had been good. */
  #connect(address: PeerAddress): Promise<boolean> {
    const { name, local, tls, events } = this.#options;
    return new Promise((resolve) => {
      let wasGood = false;
      this.#outgoing = new OutboundConnection({
        address,
        name,
        local,
        tls,
        events: {
          ready: (peer) => {
            if (this.#caller !== null && !isSame(peer, this.#caller)) {
              // Somebody else called since: this may be who the peer was before.
              this.#outgoing?.drop();
              return;
            }
            wasGood = true;
            this.#caller = null;
            this.#failures = 0;
            this.#isTold = !this.#isStopped;
            if (this.#isTold) events.connected(peer, address);
          },
          closed: (error) => {
            this.#outgoing = null;
            resolve(wasGood);
            if (this.#isStopped) return;
            if (error !== null) events.failed(explain(error), hostPort(address));
            const wasTold = this.#isTold;
            this.#isTold = false;
            if (wasTold) events.disconnected();
          },
          roundTrip: (durationMs) => {
            if (!this.#isStopped) events.roundTrip(durationMs);
          },
        },
      });
    });
  }

  /** Full jitter, so that peers that lost each other do not meet in step: anything up to a ceiling that doubles. */
  #backoffMs(): number {
    const ceilingMs = Math.min(PEER_BACKOFF_MAX_MS, PEER_BACKOFF_MIN_MS * 2 ** Math.min(this.#failures + 1, 16));
    return PEER_BACKOFF_MIN_MS + this.#options.random() * (ceilingMs - PEER_BACKOFF_MIN_MS);
  }

  async #pause(durationMs: number): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, durationMs);
      this.#interrupt = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.#interrupt = null;
  }
}

function isSame(peer: OutgoingPeer, caller: Found): boolean {
  return peer.member.id === caller.member.id && peer.groupId === caller.groupId;
}
