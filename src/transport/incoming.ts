/**
 * One connection that a peer dialled: check its introduction, then read. No message is handed on before the peer's
 * certificate, name and group were found right, and no raft message unless the agreed group id is this node's own.
 */
import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import { TenureError } from "../base/errors.ts";
import { MAX_FRAME_BYTES, MAX_HANDSHAKE_FRAME_BYTES, PEER_PING_INTERVAL_MS, PEER_SILENCE_MS } from "../base/limits.ts";
import type { PeerMessage } from "../ports/transport.ts";
import type { Member } from "../raft/entry.ts";
import { isExpired, validateCertificate } from "./certificate.ts";
import { decodeDiallerFrame, decodeHello, encode } from "./codec.ts";
import { Connection } from "./connection.ts";
import { agreedGroupId, isSelf, validateHandshake, refusalOf, revisionOf, welcomeTo } from "./handshake.ts";
import type { Introduced } from "./handshake.ts";
import type { DiallerFrame, Hello, Refusal } from "./wire.ts";

export interface IncomingEvents {
  /** The peer is who it should be; `groupId`: its own. An objection (`peer_too_many`) refuses it all the same. */
  admit(member: Required<Member>, groupId: string | null): TenureError | null;
  /** The same for a peer that only asks who is there. It is answered, and the connection ends. */
  asked(member: Required<Member>, groupId: string | null): void;
  message(from: Member, message: PeerMessage, groupId: string | null, revision: number): void;
  /** `error` null: nothing that a person needs to know. `name`: as introduced, null before. */
  closed(error: TenureError | null, name: string | null): void;
}

export interface IncomingTls {
  /** Why TLS did not accept the chain; null: it did. */
  readonly chainObjection: TenureError | null;
  /** What to check the introduction against. */
  readonly certificate: X509Certificate | undefined;
  readonly service: string;
}

export interface IncomingOptions {
  readonly socket: Socket;
  /** Null: plain TCP. */
  readonly tls: IncomingTls | null;
  /** Who this node is now. */
  readonly local: () => Introduced;
  readonly events: IncomingEvents;
}

const PONG = encode({ kind: "pong" });
/** In ticks of PEER_PING_INTERVAL_MS. Who has nothing to say pings at every second one of its own. */
const SILENT_TICKS = 2 * Math.ceil(PEER_SILENCE_MS / PEER_PING_INTERVAL_MS) + 1;

export class InboundConnection {
  readonly #options: IncomingOptions;
  readonly #connection: Connection<Hello | DiallerFrame>;
  /** The name introduced, right or wrong, for faults. */
  #name: string | null = null;
  #member: Member | null = null;
  #groupId: string | null = null;
  #revision = 0;

  constructor(options: IncomingOptions) {
    this.#options = options;
    this.#connection = new Connection<Hello | DiallerFrame>(options.socket, MAX_HANDSHAKE_FRAME_BYTES, {
      decode: (body) => (this.#member === null ? decodeHello(body) : decodeDiallerFrame(body)),
      frame: (frame) => this.#received(frame),
      violation: (error) => this.#refuse(error),
      closed: (error) => options.events.closed(error instanceof TenureError ? error : null, this.#name),
    });
    const chain = options.tls?.chainObjection ?? null;
    // Before the first byte is read: after this the connection hears nothing.
    if (chain !== null) this.#refuse(chain);
  }

  /** Null before the handshake is done. */
  get member(): Member | null {
    return this.#member;
  }

  /** Every PEER_PING_INTERVAL_MS: the dialler pings, so a connection without a byte is dead. */
  tick(): void {
    if (isExpired(this.#options.tls?.certificate)) this.end();
    if (this.#connection.tick() < SILENT_TICKS) return;
    this.fail(new TenureError("peer_timeout", `nothing came for ${2 * PEER_SILENCE_MS} ms, not even a ping`));
  }

  end(): void {
    this.#connection.end();
  }

  /** Null: closed without a fault. */
  fail(error: TenureError | null): void {
    this.#connection.fail(error);
  }

  #received(frame: Hello | DiallerFrame): void {
    if (frame.kind === "hello") return this.#introduced(frame);
    if (frame.kind === "refusal") return this.#refused(frame);
    if (frame.kind === "unknown") return;
    if (frame.kind !== "ping") return this.#deliver(frame);
    // A dialler has one ping open at a time; one that sends more and does not read gets no more pongs.
    if (this.#connection.queuedBytes <= MAX_HANDSHAKE_FRAME_BYTES) this.#connection.write(PONG);
  }

  #refused({ code, message }: Refusal): void {
    this.#connection.endWith(new TenureError(code, `the other end does not accept this node: ${message}`), null);
  }

  #introduced(hello: Hello): void {
    const local = this.#options.local();
    this.#name = hello.from.name;
    const untrusted = this.#objectionToCertificate(hello);
    if (untrusted === null && isSelf(local, hello.from)) {
      // The dialler is this process: it sees who answers and drops the address. No fault on either side.
      return this.#welcomeAndEnd(local, hello);
    }
    const { admit, asked } = this.#options.events;
    const objection =
      untrusted ??
      validateHandshake(local, hello, null) ??
      (hello.to === null ? null : admit(hello.from, hello.groupId));
    if (objection !== null) return this.#refuse(objection);
    if (hello.to === null) {
      asked(hello.from, hello.groupId);
      return this.#welcomeAndEnd(local, hello);
    }
    this.#member = hello.from;
    this.#groupId = agreedGroupId(local, hello);
    this.#revision = revisionOf(hello.version);
    this.#connection.setLimit(MAX_FRAME_BYTES);
    this.#connection.write(encode(welcomeTo(hello, local)));
  }

  #welcomeAndEnd(local: Introduced, hello: Hello): void {
    this.#connection.write(encode(welcomeTo(hello, local)));
    this.#connection.end();
  }

  #objectionToCertificate(hello: Hello): TenureError | null {
    const { tls } = this.#options;
    return tls === null ? null : validateCertificate(tls.certificate, hello.from.name, tls.service);
  }

  #deliver(message: PeerMessage): void {
    if (this.#member === null) return;
    const isAgreed = this.#groupId !== null && this.#groupId === this.#options.local().groupId;
    // Only the messages of Raft have a term.
    if ("term" in message && !isAgreed) return;
    this.#options.events.message(this.#member, message, this.#groupId, this.#revision);
  }

  #refuse(error: TenureError): void {
    this.#connection.endWith(error, encode(refusalOf(error)));
  }
}
