/**
 * A port that speaks HTTP, and that its clients cannot wear out: connections, and the time and size of a request, are
 * bounded. A request that is sent before the answer to the one ahead of it (pipelining) is looked at when its own
 * answer can be written, so that no answer says what was true before.
 */
import { createServer, type RequestListener, type ServerOptions } from "node:http";
import type { ListenOptions, Socket } from "node:net";
import type { ErrorCode } from "../base/errors.ts";
import {
  HTTP_CLOSE_GRACE_MS,
  HTTP_KEEP_ALIVE_TIMEOUT_MS,
  HTTP_PIECE_BYTES,
  HTTP_REQUEST_TIMEOUT_MS,
  HTTP_TIMEOUT_CHECK_MS,
  MAX_HTTP_HEADER_BYTES,
} from "../base/limits.ts";
import { addressOf, pickEvictionVictim, type Evictable } from "./eviction.ts";
import { listen } from "./listen.ts";

export type OnFault = (code: ErrorCode, where: string, message: string) => void;

export interface HttpPortOptions {
  /** For its faults. */
  readonly name: string;
  readonly onFault: OnFault;
  readonly maxConnections: number;
  /** Requests of one connection that wait for their answers; one that sends more is closed. */
  readonly maxRequests: number;
  /** Of each connection the first request is read, and nothing that comes after its head. */
  readonly hasOneAnswer: boolean;
  /** A connection is cut after this time, whatever it does; null: never. */
  readonly lifetimeMs: number | null;
  /** Instead of those below, for tests. */
  readonly settings?: ServerOptions;
}

export interface HttpPort {
  /** Returns the port, 0 for a Unix socket. Throws `listen_failed`. */
  listen(where: ListenOptions): Promise<number>;
  /** Lets answers go out for up to HTTP_CLOSE_GRACE_MS, then cuts what is left. */
  close(): Promise<void>;
}

interface Client extends Evictable {
  readonly socket: Socket;
  /** Those that wait for their answers. */
  requests: number;
  hasAsked: boolean;
}

export function createHttpPort(options: HttpPortOptions, answer: RequestListener): HttpPort {
  const { name, onFault, maxConnections, maxRequests, hasOneAnswer, lifetimeMs } = options;
  const server = createServer({
    requestTimeout: HTTP_REQUEST_TIMEOUT_MS,
    keepAliveTimeout: HTTP_KEEP_ALIVE_TIMEOUT_MS,
    connectionsCheckingInterval: HTTP_TIMEOUT_CHECK_MS,
    maxHeaderSize: MAX_HTTP_HEADER_BYTES,
    // Who may ask is for the listener to say.
    requireHostHeader: false,
    ...options.settings,
  });
  /** The oldest first. */
  const clients = new Map<Socket, Client>();
  let isClosing = false;

  server.on("connection", (socket) => {
    const client: Client = { socket, address: addressOf(socket), requests: 0, hasAsked: false };
    clients.set(socket, client);
    socket.once("close", () => clients.delete(socket));
    if (hasOneAnswer) readInPieces(socket, () => client.hasAsked);
    if (lifetimeMs !== null) limitLife(socket, lifetimeMs);
    if (clients.size <= maxConnections) return;
    const oldest = pickEvictionVictim(clients.values())?.socket ?? socket;
    clients.delete(oldest);
    oldest.resetAndDestroy();
    onFault("http_too_many", name, `more than ${maxConnections} connections`);
  });

  server.on("request", (req, res) => {
    const client = clients.get(req.socket);
    if (client === undefined || client.requests === maxRequests) {
      req.socket.destroy();
      return;
    }
    client.requests += 1;
    client.hasAsked = true;
    res.once("close", () => {
      client.requests -= 1;
      if (isClosing && client.requests === 0) req.socket.destroySoon();
    });
    // Node gives a response its connection when its turn has come.
    if (res.socket === null) res.once("socket", () => answer(req, res));
    else answer(req, res);
  });

  return {
    listen: (where) => listen(server, where),
    async close() {
      isClosing = true;
      const cut = setTimeout(() => server.closeAllConnections(), HTTP_CLOSE_GRACE_MS);
      const closed = new Promise((resolve) => {
        server.close(resolve);
      });
      for (const { socket, requests } of clients.values()) if (requests === 0) socket.destroy();
      await closed;
      clearTimeout(cut);
    },
  };
}

/**
 * Node's parser goes through all of a packet, thousands of requests, also when the connection is closed meanwhile. So
 * it gets small pieces, and none once there is a request.
 */
function readInPieces(socket: Socket, hasAsked: () => boolean): void {
  const parsers = socket.listeners("data");
  socket.removeAllListeners("data");
  socket.on("data", (packet: Buffer) => {
    for (let at = 0; at < packet.length && !hasAsked() && !socket.destroyed; at += HTTP_PIECE_BYTES) {
      const piece = packet.subarray(at, at + HTTP_PIECE_BYTES);
      for (const parse of parsers) Reflect.apply(parse, socket, [piece]);
    }
  });
}

/** Closes it by a reset, which leaves no answer in the kernel for a client that does not read. */
function limitLife(socket: Socket, lifetimeMs: number): void {
  const cut = setTimeout(() => socket.resetAndDestroy(), lifetimeMs);
  socket.once("close", () => clearTimeout(cut));
  // What Node calls after the last answer: it would forget the connection before the client has read.
  socket.destroySoon = () => void socket.end();
}
