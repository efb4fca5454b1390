/**
 * Asks who listens at an address: this node introduces itself, reads the answer, and closes the connection.
 */
import { systemCodeOf, TenureError } from "../base/errors.ts";
import { MAX_CONCURRENT_PROBES, PROBE_TIMEOUT_MS } from "../base/limits.ts";
import type { PeerAddress } from "../ports/discovery.ts";
import type { ProbeResult } from "../ports/transport.ts";
import { OutboundConnection } from "./outgoing.ts";
import type { OutgoingOptions, OutgoingPeer } from "./outgoing.ts";

const UNCLEAR = { kind: "unclear" } as const;
/** With these, a peer of this protocol says that it is there, and not for this node. */
const CLEAR_REFUSALS: ReadonlySet<string> = new Set(["peer_group", "peer_name", "peer_certificate", "peer_too_many"]);

export interface ProbeEvents {
  found(peer: OutgoingPeer, address: PeerAddress): void;
  failed(error: Error, address: PeerAddress): void;
}

export class Prober {
  readonly #events: ProbeEvents;
  /** Connections, each with the promise of its end. */
  readonly #open = new Map<OutboundConnection, Promise<void>>();
  /** Who waits for one of them to end, in order. */
  readonly #waiting: (() => void)[] = [];
  #isClosed = false;

  constructor(events: ProbeEvents) {
    this.#events = events;
  }

  /** Unclear when nobody answers within PEER_QUESTION_TIMEOUT_MS. A later answer is `found` all the same. */
  async ask(address: PeerAddress, ends: Pick<OutgoingOptions, "local" | "tls">): Promise<ProbeResult | null> {
    while (this.#open.size >= MAX_CONCURRENT_PROBES && !this.#isClosed) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    if (this.#isClosed) return null;
    const { promise, resolve } = Promise.withResolvers<ProbeResult | null>();
    const closed = Promise.withResolvers<void>();
    const timer = setTimeout(() => resolve(UNCLEAR), PROBE_TIMEOUT_MS);
    const outgoing = new OutboundConnection({
      ...ends,
      address,
      name: null,
      events: {
        ready: (peer) => {
          this.#events.found(peer, address);
          const { member, groupId, waitMs } = peer;
          resolve({ kind: "peer", member, groupId, waitMs });
          outgoing.end();
        },
        // Whatever it objects to: only protocol 2 says who refuses.
        refused: ({ from }) => {
          if (from !== undefined) resolve({ kind: "otherProtocol", name: from.name });
        },
        closed: (error) => {
          clearTimeout(timer);
          this.#open.delete(outgoing);
          this.#waiting.shift()?.();
          closed.resolve();
          if (error !== null) this.#events.failed(error, address);
          resolve(error === null ? null : meaningOf(error));
        },
        roundTrip: () => undefined,
      },
    });
    this.#open.set(outgoing, closed.promise);
    return promise;
  }

  /** Resolves when every connection is closed. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const outgoing of this.#open.keys()) outgoing.end();
    for (const wake of this.#waiting.splice(0)) wake();
    await Promise.all(this.#open.values());
  }
}

/** What it says of an address that a question has failed there. */
function meaningOf(error: Error): ProbeResult | null {
  if (!(error instanceof TenureError)) return systemCodeOf(error) === "ECONNREFUSED" ? null : UNCLEAR;
  if (error.code === "peer_protocol") return { kind: "otherProtocol", name: null };
  return CLEAR_REFUSALS.has(error.code) ? null : UNCLEAR;
}
