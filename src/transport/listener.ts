/**
 * The peer port: accepts, and bounds, what peers and strangers open. Connections that have not finished the handshake
 * are counted apart from those that have, so that strangers cannot crowd out peers.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { createServer } from "node:net";
import type { Server, Socket } from "node:net";
import type { Server as TlsServer, TLSSocket } from "node:tls";
import { present } from "../base/assert.ts";
import { systemCodeOf, TenureError } from "../base/errors.ts";
import { MAX_PEER_CONNECTIONS, MAX_PEER_PENDING, PEER_BACKLOG, PEER_HANDSHAKE_TIMEOUT_MS } from "../base/limits.ts";
import { addressOf, pickEvictionVictim } from "../net/eviction.ts";
import { listen } from "../net/listen.ts";
import type { PeerMessage } from "../ports/transport.ts";
import type { Member } from "../raft/entry.ts";
import { validateChain } from "./certificate.ts";
import { explain } from "./explain.ts";
import { HandshakeGate } from "./handshake-gate.ts";
import type { HandshakeRateLimiter } from "./handshake-rate-limiter.ts";
import type { Caller, Introduced } from "./handshake.ts";
import { InboundConnection } from "./incoming.ts";
import type { IncomingTls } from "./incoming.ts";
import type { TlsSide } from "./outgoing.ts";
import type { TlsFiles, TlsMaterial } from "./tls-files.ts";

export interface ListenerEvents {
  message(from: Member, message: PeerMessage, groupId: string | null, revision: number): void;
  /** `source`: an address, or a name that was introduced. */
  failed(source: string, cause: TenureError): void;
  /** A peer has dialled in, and nothing stands against it. */
  called(caller: Caller): void;
  /** The same for one that only asks who is there. */
  asked(caller: Caller): void;
}

export interface ListenerOptions {
  /** Null: plain TCP. */
  readonly tls: TlsSide | null;
  readonly local: () => Introduced;
  readonly events: ListenerEvents;
}

/** A connection that has not finished the handshake. */
interface Pending {
  readonly socket: Socket;
  readonly address: string;
  readonly timer: NodeJS.Timeout;
  /** Set once TLS is done, at once without TLS: it then tells its faults itself. */
  incoming: InboundConnection | null;
}

export class Listener {
  readonly #options: ListenerOptions;
  readonly #server: Server;
  /** Does the TLS of what `#server` has accepted; listens nowhere itself. */
  readonly #tlsServer: TlsServer | null;
  /** Whose TLS an event of `#tlsServer` is about. */
  readonly #securing = new AsyncLocalStorage<{ readonly pending: Pending; readonly gate: HandshakeGate }>();
  /** The oldest first. */
  readonly #pending = new Set<Pending>();
  /** By name and incarnation. */
  readonly #peers = new Map<string, InboundConnection>();

  constructor(options: ListenerOptions) {
    this.#options = options;
    this.#tlsServer = options.tls === null ? null : this.#secureServer(options.tls.files);
    this.#server = createServer((socket) => this.#accepted(socket));
  }

  /** The port that was had. Throws `listen_failed`. */
  async listen(host: string, port: number): Promise<number> {
    const had = await listen(this.#server, { host, port, backlog: PEER_BACKLOG });
    // A failed accept, such as for want of file descriptors. The port stays open.
    this.#server.on("error", (error) => this.#options.events.failed("the peer port", explain(error)));
    return had;
  }

  /** For connections from now on. */
  useMaterial(material: TlsMaterial): void {
    this.#tlsServer?.setSecureContext(material.options);
  }

  tick(): void {
    for (const incoming of this.#peers.values()) incoming.tick();
  }

  /** Closes every handshaken connection in good order. Those that have not introduced themselves go on. */
  endPeers(): void {
    for (const incoming of this.#peers.values()) incoming.end();
    this.#peers.clear();
  }

  /** Resolves within PEER_CLOSE_TIMEOUT_MS, when the port and every connection is closed. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => {
      this.#server.close(() => resolve());
    });
    for (const pending of this.#pending) this.#fail(pending, null);
    this.endPeers();
    await closed;
  }

  #secureServer(files: TlsFiles): TlsServer {
    const server = files.createServer();
    server.on("secureConnection", (socket) => this.#secured(socket));
    server.on("tlsClientError", (error, socket) => this.#tlsFailed(error, socket));
    return server;
  }

  #accepted(socket: Socket): void {
    socket.on("error", () => undefined);
    const pending: Pending = {
      socket,
      address: addressOf(socket),
      timer: setTimeout(() => {
        this.#fail(pending, new TenureError("peer_timeout", `no hello within ${PEER_HANDSHAKE_TIMEOUT_MS} ms`));
      }, PEER_HANDSHAKE_TIMEOUT_MS),
      incoming: null,
    };
    socket.on("close", () => this.#gone(pending));
    this.#pending.add(pending);
    const tooMany = this.#pending.size > MAX_PEER_PENDING ? pickEvictionVictim(this.#pending) : undefined;
    if (this.#options.tls === null) this.#introduce(pending, socket, null);
    else this.#secure(pending, this.#options.tls.ration);
    if (tooMany !== undefined) {
      const message = `more than ${MAX_PEER_PENDING} connections without a finished handshake; the oldest is closed`;
      this.#fail(tooMany, new TenureError("peer_too_many", message));
    }
  }

  #secure(pending: Pending, ration: HandshakeRateLimiter): void {
    const gate = new HandshakeGate(pending.socket, pending.address, ration);
    gate.on("error", (error) => {
      if (error instanceof TenureError) this.#fail(pending, error);
    });
    this.#securing.run({ pending, gate }, () => this.#tlsServer?.emit("connection", gate));
  }

  #secured(socket: TLSSocket): void {
    const { pending, gate } = present(this.#securing.getStore(), "TLS is done on a connection that was accepted");
    if (!this.#pending.has(pending)) {
      socket.destroy();
      return;
    }
    gate.open();
    this.#introduce(pending, socket, socket);
  }

  #introduce(pending: Pending, socket: Socket, secured: TLSSocket | null): void {
    const { tls, local, events } = this.#options;
    const incoming: InboundConnection = new InboundConnection({
      socket,
      tls: tls === null || secured === null ? null : incomingTls(secured, tls.service),
      local,
      events: {
        admit: (member, groupId) => this.#admit(pending, incoming, { member, groupId, host: pending.address }),
        asked: (member, groupId) => {
          tls?.ration.foundPeer(pending.address);
          events.asked({ member, groupId, host: pending.address });
        },
        message: events.message,
        closed: (error, name) => {
          this.#forget(incoming);
          if (error !== null) events.failed(name ?? pending.address, error);
        },
      },
    });
    pending.incoming = incoming;
  }

  /** Moves a connection from the unfinished ones to the peers, in place of an older one of the same incarnation. */
  #admit(pending: Pending, incoming: InboundConnection, caller: Caller): TenureError | null {
    const { member } = caller;
    const peer = `${member.name} ${member.id}`;
    const older = this.#peers.get(peer);
    if (older === undefined && this.#peers.size >= MAX_PEER_CONNECTIONS) {
      return new TenureError("peer_too_many", `${MAX_PEER_CONNECTIONS} peers are connected already`);
    }
    this.#peers.set(peer, incoming);
    older?.fail(null);
    this.#settle(pending);
    this.#options.tls?.ration.foundPeer(pending.address);
    this.#options.events.called(caller);
    return null;
  }

  #forget(incoming: InboundConnection): void {
    const { member } = incoming;
    if (member === null) return;
    const peer = `${member.name} ${member.id}`;
    if (this.#peers.get(peer) === incoming) this.#peers.delete(peer);
  }

  /** Closes it; the fault is told, unless the connection was closed before. */
  #fail(pending: Pending, error: TenureError | null): void {
    if (!this.#settle(pending)) return;
    if (pending.incoming !== null) return pending.incoming.fail(error);
    if (error !== null) this.#options.events.failed(pending.address, error);
    pending.socket.destroy();
  }

  /** The socket below is closed: with TLS that may be before there was anything to introduce. */
  #gone(pending: Pending): void {
    if (!this.#settle(pending) || pending.incoming !== null) return;
    // A probe that opens and closes the port is no fault.
    if (pending.socket.bytesRead === 0) return;
    const message = "the other end broke off TLS: it may not accept this node's certificate; its log says why";
    this.#options.events.failed(pending.address, new TenureError("peer_unreachable", message));
  }

  #tlsFailed(error: Error, socket: TLSSocket): void {
    const pending = this.#securing.getStore()?.pending;
    const isTlsError = systemCodeOf(error)?.startsWith("ERR_SSL_") ?? false;
    if (pending !== undefined && isTlsError && this.#settle(pending)) {
      this.#options.events.failed(pending.address, explain(error));
    }
    socket.destroy();
  }

  /** False when it was settled before: admitted, failed or gone. */
  #settle(pending: Pending): boolean {
    clearTimeout(pending.timer);
    return this.#pending.delete(pending);
  }
}

/** A resumed session would carry the verdict of an earlier handshake; resumption is off (tls-files.ts), and refused. */
function incomingTls(socket: TLSSocket, service: string): IncomingTls {
  const certificate = socket.getPeerX509Certificate();
  const isAccepted = socket.authorized && !socket.isSessionReused();
  const code = certificate === undefined ? "none was presented" : String(socket.authorizationError);
  return { chainObjection: isAccepted ? null : validateChain(code), certificate, service };
}
