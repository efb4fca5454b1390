/**
 * The production node under Maelstrom, which partitions and delays the network and then checks the client history
 * (docs/internals/verification.md).
 *
 * The holder serves the lin-kv workload. It reads each value once per tenure, responds from its cache, and writes
 * without compare-and-swap. Two simultaneous holders would therefore lose updates, which Maelstrom's checker detects.
 */
import { randomBytes } from "node:crypto";
import { createInterface } from "node:readline";
import { memberId } from "../../src/base/types.ts";
import { SystemClock } from "../../src/adapters/clock/system-clock.ts";
import { NodeApplication } from "../../src/node/services/application.ts";
import { TenureNode } from "../../src/node/node.ts";
import { createMemoryDisk } from "../support/memory-storage.ts";
import { NODE_DEFAULTS } from "../support/node-defaults.ts";
import { MaelstromGroupLease } from "./group-lease.ts";
import { type Body, Network } from "./network.ts";
import { MaelstromTransport } from "./transport.ts";

const LEASE_MS = Number(process.env["LEASE_MS"] ?? 1_500);
/** A write is sent only while this much of the lease remains, which exceeds the network latency. */
const WRITE_MARGIN_MS = LEASE_MS / 4;

const failure = (code: number, text: string): object => ({ type: "error", code, text });

/** The cached values and the number of IDs generated, valid for one tenure. */
interface Memory {
  readonly token: number;
  ids: number;
  readonly values: Map<Body["key"], Body>;
}

class Server {
  readonly network: Network;
  readonly transport: MaelstromTransport;
  readonly #lock: NodeApplication;
  #memory: Memory = { token: 0, ids: 0, values: new Map() };
  /** The last operation on each key, used to serialize operations. */
  readonly #lastOperations = new Map<Body["key"], Promise<object>>();

  private constructor(network: Network, transport: MaelstromTransport, lock: NodeApplication) {
    this.network = network;
    this.transport = transport;
    this.#lock = lock;
  }

  static async start({ node_id: self = "", node_ids: nodes = [] }: Body): Promise<Server> {
    const network = new Network(self, nodes);
    const transport = new MaelstromTransport(network);
    const others = nodes.flatMap((name, at) => (name === self ? [] : [{ host: "0.0.0.0", port: at + 1 }]));
    const node = new TenureNode({
      ...NODE_DEFAULTS,
      group: "maelstrom",
      name: self,
      timing: { leaseDurationMs: LEASE_MS, clockDrift: 0.1, heartbeatIntervalMs: LEASE_MS / 5 },
      groupLeaseDurationMs: Number(process.env["GROUP_LEASE_MS"] ?? 0) || null,
      clock: new SystemClock(),
      storage: createMemoryDisk().open(),
      transport,
      groupLease: new MaelstromGroupLease(network),
      addresses: () => Promise.resolve(others),
      entropy: { id: () => memberId(randomBytes(16).toString("hex")), seed: () => randomBytes(4).readUInt32LE() },
      observer: { observe: (event) => console.error(Date.now(), JSON.stringify(event)) },
      fatal: (error) => {
        console.error(error);
        process.exit(1);
      },
    });
    const server = new Server(network, transport, new NodeApplication(node));
    // Not awaited, because the responses to its startup requests must be processed meanwhile.
    void node.start();
    return server;
  }

  async serve(request: Body): Promise<object> {
    const { token, name } = this.#lock.leader();
    if (token === null) {
      if (name === null || request.isForwarded === true) return failure(11, "no holder is known here");
      const response = await this.network.request(name, { ...request, isForwarded: true });
      return response ?? failure(13, "the holder did not respond");
    }
    if (token !== this.#memory.token) this.#memory = { token, ids: 0, values: new Map() };
    this.#memory.ids += 1;
    if (request.type === "generate") return { type: "generate_ok", id: `${token}-${this.#memory.ids}` };
    const operation = (this.#lastOperations.get(request.key) ?? Promise.resolve()).then(() => this.#operate(request));
    this.#lastOperations.set(request.key, operation);
    return operation;
  }

  async #operate({ type, key, value, from, to = value }: Body): Promise<object> {
    const { token, values } = this.#memory;
    const old = values.get(key) ?? (await this.network.request("lin-kv", { type: "read", key: `value ${key}` }));
    if (old === null || !this.#holds(token, WRITE_MARGIN_MS)) return failure(11, "the lease is about to expire");
    values.set(key, old);
    if (type === "read" || (type === "cas" && old.type === "error")) return old;
    if (type === "cas" && old.value !== from) return failure(22, `the value is ${old.value}`);
    values.delete(key);
    const written = await this.network.request("lin-kv", { type: "write", key: `value ${key}`, value: to });
    if (written === null || !this.#holds(token, 0)) return failure(13, "the lease has expired");
    values.set(key, { type: "read_ok", value: to });
    return { type: `${type}_ok` };
  }

  #holds(token: number, marginMs: number): boolean {
    const now = this.#lock.leader();
    return now.token === token && now.remainingMs >= marginMs;
  }
}

let server: Server | null = null;

async function received(src: string, body: Body): Promise<void> {
  const { type, msg_id, in_reply_to, sender } = body;
  if (type === "init") server = await Server.start(body);
  if (server === null) return;
  const { network, transport } = server;
  if (sender !== undefined) transport.received(src, sender, body);
  if (in_reply_to !== undefined) return network.onResponse(in_reply_to, body);
  if (type === "peer") return;
  const response =
    type === "init" ? { type: "init_ok" } : type === "hello" ? transport.hello() : await server.serve(body);
  network.send(src, { ...response, in_reply_to: msg_id });
}

createInterface({ input: process.stdin }).on("line", (line) => {
  const { src, body } = JSON.parse(line) as { src: string; body: Body };
  void received(src, body);
});
