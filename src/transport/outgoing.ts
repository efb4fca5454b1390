/**
 * One connection that this node dials: open it, introduce, then send. `ready` is called at most once, after the
 * acceptor's certificate, name and group were found right, and `closed` exactly once, last.
 */
import type { X509Certificate } from "node:crypto";
import { connect as connectTcp } from "node:net";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";
import { unreachable } from "../base/assert.ts";
import { TenureError } from "../base/errors.ts";
import {
  MAX_HANDSHAKE_FRAME_BYTES,
  MAX_PEER_QUEUE_BYTES,
  PEER_CLOSE_TIMEOUT_MS,
  PEER_CONNECT_TIMEOUT_MS,
  PEER_HANDSHAKE_TIMEOUT_MS,
} from "../base/limits.ts";
import type { PeerAddress } from "../ports/discovery.ts";
import { isExpired, validateCertificate, validateChain } from "./certificate.ts";
import { decodeAcceptorFrame, decodeAnswer, encode } from "./codec.ts";
import { Connection } from "./connection.ts";
import { HandshakeGate } from "./handshake-gate.ts";
import type { HandshakeRateLimiter } from "./handshake-rate-limiter.ts";
import { agreedGroupId, introduce, isSelf, validateHandshake, programOf, refusalOf, revisionOf } from "./handshake.ts";
import type { Found, Introduced } from "./handshake.ts";
import { Pings } from "./pings.ts";
import type { TlsFiles } from "./tls-files.ts";
import type { AcceptorFrame, Refusal, Welcome } from "./wire.ts";

/** What mutual TLS needs to know of this node; null in its place: plain TCP. */
export interface TlsSide {
  readonly files: TlsFiles;
  /** Certificates are checked against it. */
  readonly service: string;
  readonly ration: HandshakeRateLimiter;
}

export interface OutgoingPeer extends Found {
  readonly agreedGroupId: string | null;
  readonly version: string;
  readonly revision: number;
  /** See TransportHandlers. */
  readonly waitMs: number | undefined;
}

export interface OutgoingEvents {
  ready(peer: OutgoingPeer): void;
  refused?(refusal: Refusal): void;
  /** Null: closed in good order, or the address leads back to this process. */
  closed(error: Error | null): void;
  roundTrip(durationMs: number): void;
}

export interface OutgoingOptions {
  readonly address: PeerAddress;
  /** The pod looked for; null: this node only asks who is there. */
  readonly name: string | null;
  readonly local: Introduced;
  readonly tls: TlsSide | null;
  readonly events: OutgoingEvents;
}

/** The address has answered. */
interface Opened {
  readonly connection: Connection<AcceptorFrame>;
  /** Null: plain TCP. */
  readonly secured: TLSSocket | null;
}

type State =
  /** There is no answer from the address yet: it may be one of many that a DNS server invented. */
  | { readonly step: "dialling"; readonly socket: Socket }
  /** TLS is on its way. */
  | (Opened & { readonly step: "securing" })
  /** To be closed once TLS is done: a break looks to the other end as if this node refused its certificate. */
  | (Opened & { readonly step: "ending" })
  /** A question only, and TLS objects to the other end. It hears nothing, and may say why it refuses this node. */
  | (Opened & { readonly step: "distrusting"; readonly objection: TenureError })
  /** This node has said who it is, and waits to hear who is there. */
  | Introducing
  /** The address leads back to this process. The connection closes, whatever comes until then. */
  | (Opened & { readonly step: "self" })
  /** The acceptor's certificate, name and group are right. It stays so while the connection closes. */
  | (Opened & Ready)
  /** This end has cut the connection. */
  | { readonly step: "dropped" };

interface Introducing extends Opened {
  readonly step: "introducing";
}

interface Ready {
  readonly step: "ready";
  readonly peer: OutgoingPeer;
  readonly certificate: X509Certificate | undefined;
  readonly pings: Pings;
}

export class OutboundConnection {
  readonly #options: OutgoingOptions;
  #state: State;
  /** Ends a step that takes too long. */
  #timer: NodeJS.Timeout;

  constructor(options: OutgoingOptions) {
    this.#options = options;
    const { host, port } = options.address;
    this.#timer = this.#timeoutIn(PEER_CONNECT_TIMEOUT_MS, "no answer");
    let failure: Error | null = null;
    const socket = connectTcp({ host, port });
    this.#state = { step: "dialling", socket };
    const unreached = (): void => this.#closed(failure);
    socket.on("error", (error) => {
      failure ??= error;
    });
    socket.once("close", unreached);
    socket.once("connect", () => {
      if (this.#state.step !== "dialling") return;
      socket.off("close", unreached);
      this.#opened(socket);
    });
  }

  /** Who is there; null before the handshake is done, and once it is dropped. */
  get peer(): OutgoingPeer | null {
    return this.#state.step === "ready" ? this.#state.peer : null;
  }

  /** Whether there was an answer from the address. Until then nobody has heard of this connection. */
  get isOpen(): boolean {
    return this.#state.step !== "dialling";
  }

  get queuedBytes(): number {
    return this.#state.step === "ready" ? this.#state.connection.queuedBytes : 0;
  }

  /** False when it was dropped: not ready, or closing. Throws `peer_overflow`. */
  send(frame: Buffer): boolean {
    if (this.#state.step !== "ready") return false;
    if (this.#state.connection.queuedBytes + frame.length > MAX_PEER_QUEUE_BYTES) {
      throw new TenureError("peer_overflow", "reads too slowly: messages to it are dropped");
    }
    return this.#state.pings.write(frame);
  }

  /** Every PEER_PING_INTERVAL_MS. */
  tick(): void {
    if (this.#state.step !== "ready") return;
    if (isExpired(this.#state.certificate)) this.#state.connection.end();
    else this.#state.pings.tick();
  }

  /** Closes in good order once it is ready, at once before, and within PEER_CLOSE_TIMEOUT_MS in any case. */
  end(): void {
    const state = this.#state;
    if (state.step === "ready") return state.connection.end();
    if (state.step === "ending") return;
    if (state.step !== "securing") return this.#fail(null);
    this.#state = { ...state, step: "ending" };
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#fail(null), PEER_CLOSE_TIMEOUT_MS);
  }

  /** Closes at once; what is queued is lost. Neither a fault of this end nor of the other. */
  drop(): void {
    this.#fail(null);
    this.#state = { step: "dropped" };
  }

  #opened(socket: Socket): void {
    const { address, name, tls } = this.#options;
    clearTimeout(this.#timer);
    this.#timer = this.#timeoutIn(PEER_HANDSHAKE_TIMEOUT_MS, "the handshake was not finished");
    const secured = tls === null ? null : secure(socket, address.host, tls, name !== null);
    const connection = new Connection<AcceptorFrame>(secured ?? socket, MAX_HANDSHAKE_FRAME_BYTES, {
      decode: (body) => (this.#state.step === "ready" ? decodeAcceptorFrame(body) : decodeAnswer(body)),
      frame: (frame) => this.#received(frame),
      violation: (error) => connection.endWith(error, null),
      closed: (error) => this.#closed(error),
    });
    this.#state = { step: "securing", connection, secured };
    if (secured === null) this.#introduce();
    else secured.once("secureConnect", () => this.#introduce());
  }

  #introduce(): void {
    const state = this.#state;
    if (state.step === "ending") return state.connection.end();
    if (state.step !== "securing") return;
    const { connection, secured } = state;
    if (secured?.authorized === false) {
      const objection = validateChain(String(secured.authorizationError));
      this.#state = { step: "distrusting", connection, secured, objection };
      return;
    }
    this.#state = { step: "introducing", connection, secured };
    connection.write(encode(introduce("hello", this.#options.local, this.#options.name)));
  }

  #fail(error: TenureError | null): void {
    const state = this.#state;
    if (state.step === "dialling") state.socket.destroy(error ?? undefined);
    else if ("connection" in state) state.connection.fail(error);
  }

  #received(frame: AcceptorFrame): void {
    const state = this.#state;
    if (!("connection" in state)) return;
    if (state.step === "distrusting" && frame.kind !== "refusal") {
      return state.connection.endWith(state.objection, null);
    }
    switch (frame.kind) {
      case "welcome":
        return state.step === "introducing" ? this.#welcomed(state, frame) : undefined;
      case "refusal":
        return this.#refused(state, frame);
      case "pong":
        return state.step === "ready" ? state.pings.ponged() : undefined;
      case "unknown":
        return;
      default:
        return unreachable(frame);
    }
  }

  #welcomed(state: Introducing, welcome: Welcome): void {
    const { local, tls, address, events } = this.#options;
    const { connection } = state;
    if (isSelf(local, welcome.from)) {
      this.#state = { ...state, step: "self" };
      return connection.end();
    }
    const certificate = state.secured?.getPeerX509Certificate();
    const objection = this.#objectionTo(welcome, certificate);
    if (objection !== null) return connection.endWith(objection, encode(refusalOf(objection)));
    clearTimeout(this.#timer);
    tls?.ration.foundPeer(address.host);
    const { from: member, groupId, version, waitMs } = welcome;
    const agreed = {
      agreedGroupId: agreedGroupId(local, welcome),
      version: programOf(version),
      revision: revisionOf(version),
    };
    const peer = { member, groupId, ...agreed, waitMs };
    const pings = new Pings(connection, (durationMs) => events.roundTrip(durationMs));
    this.#state = { ...state, step: "ready", peer, certificate, pings };
    events.ready(peer);
  }

  #objectionTo(welcome: Welcome, certificate: X509Certificate | undefined): TenureError | null {
    const { name, local, tls } = this.#options;
    const rules = validateHandshake(local, welcome, name);
    if (rules !== null || tls === null) return rules;
    return validateCertificate(certificate, welcome.from.name, tls.service);
  }

  #refused(state: State & Opened, refusal: Refusal): void {
    this.#options.events.refused?.(refusal);
    const refused = new TenureError(refusal.code, `refused by the other end: ${refusal.message}`);
    state.connection.endWith(state.step === "distrusting" ? state.objection : refused, null);
  }

  #closed(error: Error | null): void {
    clearTimeout(this.#timer);
    const { step } = this.#state;
    const wasAnswered = step === "ready" || step === "dropped";
    this.#options.events.closed(step === "self" ? null : (error ?? (wasAnswered ? null : this.#silence())));
  }

  #silence(): TenureError {
    const hint = this.#options.tls === null ? "; does it want TLS?" : "";
    return new TenureError("peer_unreachable", `the other end closed the connection without an answer${hint}`);
  }

  #timeoutIn(timeoutMs: number, what: string): NodeJS.Timeout {
    return setTimeout(() => {
      const objection = this.#state.step === "distrusting" ? this.#state.objection : null;
      this.#fail(objection ?? new TenureError("peer_timeout", `${what} within ${timeoutMs} ms`));
    }, timeoutMs);
  }
}

function secure(socket: Socket, host: string, { files, ration }: TlsSide, endsAtStrangers: boolean): TLSSocket {
  const gate = new HandshakeGate(socket, host, ration);
  return files.connect(gate, endsAtStrangers).once("secureConnect", () => gate.open());
}
