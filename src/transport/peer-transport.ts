/**
 * The transport: a listener, a dialler per peer, and the certificates. A message goes out on the connection that this
 * node dialled and comes in on the one that the peer dialled, so neither end has to agree on which of two to keep.
 */
import { assert, present } from "../base/assert.ts";
import { TenureError } from "../base/errors.ts";
import { hostPort, parseHostPort } from "../base/host-port.ts";
import { MAX_QUEUE_BEFORE_LOCKS_BYTES, PEER_PING_INTERVAL_MS } from "../base/limits.ts";
import type { MemberId } from "../base/types.ts";
import { isLockMessage } from "../lock-protocol/message.ts";
import type { PeerAddress } from "../ports/discovery.ts";
import type {
  ProbeResult,
  LocalPeer,
  MembershipMessage,
  PeerMessage,
  Transport,
  TransportHandlers,
} from "../ports/transport.ts";
import type { Member } from "../raft/entry.ts";
import type { Message } from "../raft/message.ts";
import { AddressBook } from "./address-book.ts";
import { encode, outsiderOf } from "./codec.ts";
import { Dialler } from "./dialler.ts";
import { explain } from "./explain.ts";
import { HandshakeRateLimiter } from "./handshake-rate-limiter.ts";
import { type Caller, type Found, type Introduced, messageFor } from "./handshake.ts";
import { Listener } from "./listener.ts";
import type { TlsSide } from "./outgoing.ts";
import { reachableHost } from "./own-address.ts";
import { Prober } from "./prober.ts";
import type { TlsFiles } from "./tls-files.ts";

export interface PeerTransportOptions {
  /** An IP address or "localhost"; "::" takes IPv4 and IPv6, or IPv4 alone where there is no IPv6. */
  readonly host: string;
  /** 0: any free one, for tests. */
  readonly port: number;
  /** The headless service; certificates are checked against it. */
  readonly service: string;
  /** Holds tls.crt, tls.key and ca.crt. Null: plain TCP, which anyone on the network can speak. */
  readonly tlsDir: string | null;
  /** From 0 up to, not including, 1: for the jitter of redials. */
  readonly random: () => number;
}

/** `start` throws `tls_unusable` or `listen_failed`. */
export class PeerTransport implements Transport {
  readonly #options: PeerTransportOptions;
  readonly #book = new AddressBook();
  readonly #questions: Prober;
  readonly #diallers = new Map<string, Dialler>();
  /** Diallers at work or on their way out, until their last connection is closed. */
  readonly #running = new Set<Promise<void>>();
  /** One for both directions: they share the event loop. */
  readonly #ration = new HandshakeRateLimiter();
  #members: readonly Member[] = [];
  #local: LocalPeer | null = null;
  #handlers: TransportHandlers | null = null;
  #files: TlsFiles | null = null;
  #listener: Listener | null = null;
  #pulse: NodeJS.Timeout | null = null;
  #port: number;
  #address = "";
  #isClosed = false;

  constructor(options: PeerTransportOptions) {
    this.#options = options;
    this.#port = options.port;
    this.#questions = new Prober({
      found: (peer, address) => this.#met(peer, address),
      failed: (error, address) => this.#fail(explain(error), hostPort(address)),
    });
  }

  get address(): string {
    return this.#address;
  }

  /** The port listened on; after `start`. */
  get port(): number {
    return this.#port;
  }

  /** When this node's certificate in use runs out, in ms of the wall clock since 1970; null without TLS. */
  certificateNotAfterMs(): number | null {
    return this.#files?.material.notAfterMs ?? null;
  }

  async start(local: LocalPeer, handlers: TransportHandlers): Promise<void> {
    assert(this.#local === null, "a transport is started once");
    this.#local = local;
    this.#handlers = handlers;
    const { tlsDir, port } = this.#options;
    const host = this.#options.host === "localhost" ? "127.0.0.1" : this.#options.host;
    const files = tlsDir === null ? null : await openTls(tlsDir);
    this.#files = files;
    const listener = new Listener({
      tls: this.#tlsSide(),
      local: () => this.#localNow(),
      events: {
        message: (...args) => this.#tell()?.message(...args),
        failed: (source, cause) => {
          const outsider = outsiderOf(cause);
          if (outsider !== null) this.#tell()?.outsider?.(outsider);
          this.#fail(cause, source);
        },
        called: (caller) => this.#found(caller, addressOf(caller)),
        asked: (caller) => this.#met(caller, addressOf(caller)),
      },
    });
    this.#port = await listener.listen(host, port);
    this.#address = hostPort({ host: reachableHost(host), port: this.#port });
    if (this.#isClosed) return listener.close();
    this.#listener = listener;
    files?.watch(
      (material, isTrustTaken) => {
        listener.useMaterial(material);
        if (isTrustTaken) this.#connectAnew();
      },
      (error) => this.#tell()?.fault(error.code, tlsDir ?? "", error.message),
    );
    this.#pulse = setInterval(() => this.#tick(), PEER_PING_INTERVAL_MS);
    this.#dialNew();
  }

  setLocal(local: LocalPeer): void {
    this.#local = local;
    this.#connectAnew();
  }

  setPeers(peers: readonly Member[]): void {
    this.#members = peers;
    const names = new Set(peers.map(({ name }) => name));
    this.#hangUpAll((name) => !names.has(name));
    this.#dialNew();
  }

  async ask(address: PeerAddress): Promise<ProbeResult | null> {
    if (hostPort(address) === this.#address) return null;
    return this.#questions.ask(address, { local: this.#localNow(), tls: this.#tlsSide() });
  }

  sendTo(name: string, message: MembershipMessage): boolean {
    return this.#write(name, message);
  }

  send(to: Member, message: Message): boolean {
    const peer = this.#diallers.get(to.name)?.peer ?? null;
    if (peer === null || peer.agreedGroupId === null) return false;
    if (peer.member.id === to.id) return this.#write(to.name, message);
    const wrong = `is connected as incarnation ${peer.member.id}; messages for ${to.id} are dropped`;
    this.#fail(new TenureError("peer_incarnation", wrong), to.name);
    return false;
  }

  connectedId(name: string): MemberId | null {
    return this.#diallers.get(name)?.peer?.member.id ?? null;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#files?.stop();
    if (this.#pulse !== null) clearInterval(this.#pulse);
    this.#hangUpAll(() => true);
    await Promise.all([this.#listener?.close(), this.#questions.close(), ...this.#running]);
  }

  /** Null once closed: a closed transport tells nothing more. */
  #tell(): TransportHandlers | null {
    return this.#isClosed ? null : this.#handlers;
  }

  #fail({ code, message }: TenureError, where: string): void {
    this.#tell()?.fault(code, where, message);
  }

  #localNow(): Introduced {
    const local = present(this.#local, "a transport knows its own node once it is started");
    const waitMs = this.#handlers?.waitMs?.() ?? 0;
    return { ...local, self: { ...local.self, address: this.#address }, waitMs };
  }

  #connectAnew(): void {
    this.#listener?.endPeers();
    this.#hangUpAll(() => true);
    this.#dialNew();
  }

  #dialNew(): void {
    if (this.#listener === null || this.#isClosed) return;
    const local = this.#localNow();
    for (const { name } of this.#members) {
      assert(name !== local.self.name, "a node is not its own peer");
      if (!this.#diallers.has(name)) this.#dial(name, local);
    }
  }

  /** A peer that keeps a connection here from now on has shown who and where it is. */
  #found(peer: Found, address: PeerAddress): void {
    this.#book.found(peer.member, address);
    this.#diallers.get(peer.member.name)?.hurry(peer);
  }

  /** The same by a question. It is asked again and again, also by a pod that was replaced: the new one stays. */
  #met(peer: Found, address: PeerAddress): void {
    this.#tell()?.met?.(peer.member);
    const connected = this.connectedId(peer.member.name);
    if (connected === null || connected === peer.member.id) this.#found(peer, address);
  }

  #dial(name: string, local: Introduced): void {
    const dialler = new Dialler({
      name,
      local,
      tls: this.#tlsSide(),
      addresses: () => this.#book.addressesOf(name, this.#members),
      random: this.#options.random,
      events: {
        connected: ({ member, agreedGroupId, version, revision }, address) => {
          this.#book.found(member, address);
          this.#tell()?.connected(member, agreedGroupId, version, revision);
        },
        disconnected: () => this.#tell()?.disconnected(name),
        failed: ({ code, message }, where) =>
          this.#tell()?.fault(code, name, where === null ? message : `${where}: ${message}`),
        roundTrip: (durationMs) => this.#tell()?.roundTrip(name, durationMs),
      },
    });
    this.#diallers.set(name, dialler);
    const running = dialler.run().finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** All at once before any is told: what a handler does about it must meet a transport that is done. */
  #hangUpAll(isChosen: (name: string) => boolean): void {
    const chosen = [...this.#diallers].filter(([name]) => isChosen(name));
    for (const [name] of chosen) this.#diallers.delete(name);
    for (const [, dialler] of chosen) dialler.stop();
  }

  #tlsSide(): TlsSide | null {
    const files = this.#files;
    if (files === null) return null;
    return { files, service: this.#options.service, ration: this.#ration };
  }

  /** False when it was dropped. */
  #write(name: string, message: PeerMessage): boolean {
    try {
      const dialler = this.#diallers.get(name);
      const revision = dialler?.peer?.revision ?? null;
      if (dialler === undefined || revision === null) return false;
      const known = messageFor(revision, message);
      if (known === null || (isLockMessage(message) && dialler.queuedBytes > MAX_QUEUE_BEFORE_LOCKS_BYTES))
        return false;
      return dialler.send(encode(known));
    } catch (error) {
      if (!(error instanceof TenureError)) throw error;
      this.#fail(error, name);
      return false;
    }
  }

  #tick(): void {
    this.#listener?.tick();
    for (const dialler of this.#diallers.values()) dialler.tick();
  }
}

async function openTls(directory: string): Promise<TlsFiles> {
  const { TlsFiles } = await import("./tls-files.ts");
  return new TlsFiles(directory);
}

/** A caller listens at the port that it names, on the machine that it has called from. */
function addressOf({ member, host }: Caller): PeerAddress {
  const { port } = present(parseHostPort(member.address), "the codec lets no other address through");
  return { host, port };
}
