/** Maelstrom's network: JSON lines on standard input and output, each from one node or service to another. */
import { EventEmitter, once } from "node:events";
import type { LocalPeer, PeerMessage } from "../../src/ports/transport.ts";

const REQUEST_TIMEOUT_MS = 500;

/** A message body: Maelstrom's fields, followed by those that only tenure's nodes use. */
export interface Body extends Partial<Record<"key" | "value" | "from" | "to", number | string | undefined>> {
  readonly type: string;
  readonly msg_id?: number;
  readonly in_reply_to?: number;
  readonly node_id?: string;
  readonly node_ids?: readonly string[];
  /** Whether another node has forwarded this request. */
  readonly isForwarded?: boolean;
  /** The sender's identity, which a real connection establishes in its handshake. */
  readonly sender?: LocalPeer;
  /** A peer message, addressed only to the incarnation `to`. */
  readonly message?: PeerMessage;
}

export class Network {
  /** This node's name. */
  readonly self: string;
  /** The names of all nodes. */
  readonly nodes: readonly string[];
  #sent = 0;
  /** Each response is emitted under the message ID of its request. */
  readonly #responses = new EventEmitter().setMaxListeners(0);

  constructor(self: string, nodes: readonly string[]) {
    this.self = self;
    this.nodes = nodes;
  }

  send(dest: string, body: object): number {
    this.#sent += 1;
    process.stdout.write(`${JSON.stringify({ src: this.self, dest, body: { ...body, msg_id: this.#sent } })}\n`);
    return this.#sent;
  }

  /** Resolves to null on timeout. */
  async request(dest: string, body: object): Promise<Body | null> {
    const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
    try {
      const [response] = (await once(this.#responses, String(this.send(dest, body)), { signal })) as [Body];
      return response;
    } catch {
      return null;
    }
  }

  onResponse(requestId: number, response: Body): void {
    this.#responses.emit(String(requestId), response);
  }
}
