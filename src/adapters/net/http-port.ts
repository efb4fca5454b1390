/**
 * An HTTP server that is protected against resource exhaustion. It limits the number of connections, and the duration
 * and size of each request.
 *
 * A pipelined request is handled only when its response can be written. A response therefore never reports a state that
 * became stale while it was queued.
 */
import { createServer, type IncomingMessage, type RequestListener, type Server, type ServerOptions } from "node:http";
import type { ListenOptions, Socket } from "node:net";
import type { ErrorCode } from "../../base/errors.ts";
import { HTTP_CLOSE_GRACE_MS } from "../../base/limits.ts";
import { addressOf, pickEvictionVictim, type Evictable } from "./eviction.ts";
import { listen } from "./listen.ts";

/** Bytes parsed at a time on the operations port: at most a dozen minimal requests, or about 0.5 ms of work. */
const HTTP_PARSE_CHUNK_BYTES = 256;
/** Time allowed to receive a complete request, including its body. Does not limit the wait for a response. */
export const HTTP_REQUEST_TIMEOUT_MS = 10_000;
/** How often the HTTP timeouts are checked, and therefore how far a slow client can exceed them. */
const HTTP_TIMEOUT_CHECK_MS = 5_000;
/** Maximum size of the request headers. Legitimate clients send less than a tenth of this. */
export const MAX_HTTP_HEADER_BYTES = 8_192;

export type OnFault = (code: ErrorCode, where: string, message: string) => void;

export interface HttpPortOptions {
  /** Identifies the port in error reports. */
  readonly name: string;
  readonly onFault: OnFault;
  readonly maxConnections: number;
  /** The maximum number of unanswered requests per connection. A connection that exceeds it is closed. */
  readonly maxRequests: number;
  /** If true, only the headers of each connection's first request are read. */
  readonly isSingleRequest: boolean;
  /** Each connection is reset after this time, even if it is active. Null means no limit. */
  readonly lifetimeMs: number | null;
  /** How long a connection may be idle between two requests. Responses announce it to connection pools. */
  readonly keepAliveMs?: number;
  /** Chooses the connection to close beyond `maxConnections`. The default is `pickEvictionVictim`. */
  readonly pickVictim?: (oldestFirst: readonly HttpConnection[]) => HttpConnection | undefined;
  /** Chooses idle connections to close before `keepAliveMs`. It is called with each check of the timeouts. */
  readonly pickSurplus?: ((connections: readonly HttpConnection[]) => readonly HttpConnection[]) | undefined;
  /** Without it, every request is served as plain HTTP. */
  readonly upgrader?: Upgrader | undefined;
  /** Overrides the server's default options, for tests. */
  readonly settings?: ServerOptions;
}

/** Takes over connections that switch to another protocol. They no longer count against the port's limits. */
export interface Upgrader {
  /** If false, the Upgrade header is ignored. Some clients, such as Java's, offer HTTP/2 with every request. */
  accepts(req: IncomingMessage): boolean;
  upgrade(req: IncomingMessage, socket: Socket): void;
}

export interface HttpPort {
  /** Returns the bound port, or 0 for a Unix socket. Throws `listen_failed`. */
  listen(where: ListenOptions): Promise<number>;
  /** Waits up to HTTP_CLOSE_GRACE_MS for pending responses, then closes the remaining connections. */
  close(): Promise<void>;
}

export interface HttpConnection extends Evictable {
  readonly socket: Socket;
  /** The number of unanswered requests. */
  requests: number;
  totalRequests: number;
  /** When the last response ended, by `performance.now`. Infinity before the first one. */
  respondedAtMs: number;
}

export function createHttpPort(options: HttpPortOptions, handler: RequestListener): HttpPort {
  const { name, onFault, maxConnections, maxRequests, isSingleRequest, lifetimeMs, upgrader } = options;
  const server = createServer({
    requestTimeout: HTTP_REQUEST_TIMEOUT_MS,
    keepAliveTimeout: options.keepAliveMs,
    connectionsCheckingInterval: HTTP_TIMEOUT_CHECK_MS,
    maxHeaderSize: MAX_HTTP_HEADER_BYTES,
    // The request handler validates the Host header itself.
    requireHostHeader: false,
    shouldUpgradeCallback: (req) => upgrader?.accepts(req) === true,
    ...options.settings,
  });
  /** Ordered oldest first. */
  const clients = new Map<Socket, HttpConnection>();
  let isClosing = false;

  server.on("connection", (socket) => {
    const client = { socket, address: addressOf(socket), requests: 0, totalRequests: 0, respondedAtMs: Infinity };
    clients.set(socket, client);
    socket.once("close", () => clients.delete(socket));
    if (isSingleRequest) parseInSlices(socket, () => client.totalRequests > 0);
    if (lifetimeMs !== null) limitLifetime(socket, lifetimeMs);
    if (clients.size <= maxConnections) return;

    const victim = (options.pickVictim ?? pickEvictionVictim)([...clients.values()])?.socket ?? socket;
    clients.delete(victim);
    // Only TCP has a reset. The address of a Unix socket is its path.
    if (typeof server.address() === "string") victim.destroy();
    else victim.resetAndDestroy();
    onFault("http_too_many", name, `more than ${maxConnections} connections`);
  });

  server.on("request", (req, res) => {
    const client = clients.get(req.socket);
    if (client === undefined || client.requests === maxRequests) {
      req.socket.destroy();
      return;
    }

    client.requests += 1;
    client.totalRequests += 1;
    res.on("close", () => {
      client.requests -= 1;
      client.respondedAtMs = performance.now();
      if (isClosing && client.requests === 0) req.socket.destroySoon();
    });

    // Node.js assigns the socket to a pipelined response once all earlier responses have finished.
    if (res.socket === null) res.once("socket", () => handler(req, res));
    else handler(req, res);
  });

  if (upgrader !== undefined) handleUpgrades(server, upgrader, clients);
  closeSurplus(server, options, clients);

  return {
    listen: (where) => listen(server, where),
    async close() {
      isClosing = true;
      const timer = setTimeout(() => server.closeAllConnections(), HTTP_CLOSE_GRACE_MS);
      const closed = new Promise((resolve) => {
        server.close(resolve);
      });
      for (const { socket, requests } of clients.values()) if (requests === 0) socket.destroy();
      await closed;
      clearTimeout(timer);
    },
  };
}

function closeSurplus(server: Server, options: HttpPortOptions, clients: Map<Socket, HttpConnection>): void {
  const { pickSurplus, settings } = options;
  if (pickSurplus === undefined) return;
  server.once("listening", () => {
    const timer = setInterval(() => {
      for (const { socket } of pickSurplus([...clients.values()])) socket.destroy();
    }, settings?.connectionsCheckingInterval ?? HTTP_TIMEOUT_CHECK_MS);
    server.once("close", () => clearInterval(timer));
  });
}

function handleUpgrades(server: Server, upgrader: Upgrader, clients: Map<Socket, HttpConnection>): void {
  server.on("upgrade", (req: IncomingMessage, _stream, head: Buffer) => {
    const { socket } = req;
    // The response to an earlier, pipelined request would be written into the new protocol.
    if (clients.get(socket)?.requests !== 0 || !upgrader.accepts(req)) return void socket.destroy();
    clients.delete(socket);
    if (head.length > 0) socket.unshift(head);
    upgrader.upgrade(req, socket);
  });
}

/**
 * The Node.js parser processes a whole chunk, which can hold thousands of requests, even if the connection is closed in
 * the meantime. This feeds it small slices instead, and stops after the first request.
 */
function parseInSlices(socket: Socket, hasRequest: () => boolean): void {
  const parsers = socket.listeners("data");
  socket.removeAllListeners("data");
  socket.on("data", (packet: Buffer) => {
    for (
      let offset = 0;
      offset < packet.length && !hasRequest() && !socket.destroyed;
      offset += HTTP_PARSE_CHUNK_BYTES
    ) {
      const slice = packet.subarray(offset, offset + HTTP_PARSE_CHUNK_BYTES);
      for (const parse of parsers) Reflect.apply(parse, socket, [slice]);
    }
  });
}

/** Uses a TCP reset, so that the kernel does not keep buffering a response for a client that never reads. */
function limitLifetime(socket: Socket, lifetimeMs: number): void {
  const timer = setTimeout(() => socket.resetAndDestroy(), lifetimeMs);
  socket.once("close", () => clearTimeout(timer));
  // Node.js calls this after the last response. The default would release the socket before the client has read it.
  socket.destroySoon = () => void socket.end();
}
