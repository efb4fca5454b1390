/**
 * The transport port of one life of a node: connections to peers by name, over the simulated network.
 *
 * A message reaches only the incarnation that it was sent to, under the group id that both ends agreed on. In an
 * ordered world, what was sent to an ended life or before a new handshake is lost, as with real connections. Other
 * worlds also lose, double and reorder messages across restarts, which is harsher than the port allows.
 */
import type { MemberId } from "../../../src/base/types.ts";
import { hostPort, parseHostPort } from "../../../src/base/host-port.ts";
import { PEER_BACKOFF_MAX_MS, PEER_BACKOFF_MIN_MS, PEER_SILENCE_MS } from "../../../src/base/limits.ts";
import type { Member } from "../../../src/raft/entry.ts";
import type { Message } from "../../../src/raft/message.ts";
import type { PeerAddress } from "../../../src/ports/discovery.ts";
import {
  type ProbeResult,
  type LocalPeer,
  type MembershipMessage,
  type PeerMessage,
  type Transport,
  type TransportHandlers,
  MIN_REVISION_TWO_VOTERS,
  MIN_REVISION_SHARES,
} from "../../../src/ports/transport.ts";
import { AddressBook } from "../../../src/transport/address-book.ts";
import { positionAt } from "../directory.ts";
import type { Life } from "../node-process.ts";
import type { Surroundings } from "../environment.ts";

const ASK_TIMEOUT_MS = 1_000;

interface Connection {
  readonly peer: Member;
  readonly groupId: string | null;
  readonly to: SimulatedTransport;
  readonly toEpoch: number;
}

export class SimulatedTransport implements Transport {
  readonly life: Life;
  readonly address: string;
  readonly #around: Surroundings;
  readonly #position: number;
  readonly #connections = new Map<string, Connection>();
  readonly #dialling = new Set<string>();
  readonly #book = new AddressBook();
  #peers: readonly Member[] = [];
  #local: LocalPeer | null = null;
  #handlers: TransportHandlers | null = null;
  #epoch = 0;

  constructor(life: Life, around: Surroundings) {
    this.life = life;
    this.#around = around;
    this.#position = life.machine.position;
    this.address = life.machine.address;
  }

  get local(): LocalPeer | null {
    return this.#local;
  }

  start(local: LocalPeer, handlers: TransportHandlers): Promise<void> {
    if (this.life.ended) return new Promise(() => undefined);
    this.#local = local;
    this.#handlers = handlers;
    this.#around.listening[this.#position] = this;
    for (const { name } of this.#peers) this.#dialLater(name, 0);
    return Promise.resolve();
  }

  setLocal(local: LocalPeer): void {
    this.#local = local;
    this.#epoch += 1;
    for (const name of this.#connections.keys()) this.#disconnect(name, 0);
    for (const other of this.#around.listening) other?.forget(this);
  }

  setPeers(peers: readonly Member[]): void {
    this.#peers = peers;
    for (const name of this.#connections.keys()) if (!this.#wants(name)) this.#disconnect(name, 0);
    for (const { name } of peers) this.#dialLater(name, 0);
  }

  /** There and back, or nothing within a second. */
  ask(address: PeerAddress): Promise<ProbeResult | null> {
    return new Promise((resolve) => {
      this.#soon(() => {
        const to = this.#reach(address);
        const other = to?.local ?? null;
        if (hostPort(address) === this.address) return resolve(null);
        if (this.#handlers === null || to === null || other === null || !this.#suits(other)) {
          this.#around.agenda.after(ASK_TIMEOUT_MS, () => this.life.machine.whenAwake(this.life, () => resolve(null)));
          return;
        }
        const member = { ...other.self, address: to.address };
        this.#met(to);
        to.#soon(() => to.#met(this));
        this.#soon(() => resolve({ kind: "peer", member, groupId: other.groupId }));
      });
    });
  }

  sendTo(name: string, message: MembershipMessage): boolean {
    const connection = this.#connections.get(name);
    if (connection === undefined || this.life.ended) return false;
    return this.#pass(connection, message);
  }

  send(to: Member, message: Message): boolean {
    const connection = this.#connections.get(to.name);
    if (connection === undefined || connection.peer.id !== to.id || connection.groupId === null) return false;
    if (this.life.ended || this.life.machine.mayFailInStep()) return false;
    return this.#pass(connection, message);
  }

  connectedId(name: string): MemberId | null {
    return this.#connections.get(name)?.peer.id ?? null;
  }

  close(): Promise<void> {
    this.end();
    return Promise.resolve();
  }

  /** The process is gone, or its port is closed; the others notice soon. */
  end(): void {
    this.#handlers = null;
    this.#connections.clear();
    const { listening } = this.#around;
    if (listening[this.#position] !== this) return;
    listening[this.#position] = null;
    for (const other of listening) other?.forget(this);
  }

  /** Nothing gets through to this machine any more. */
  silence(position: number): void {
    for (const [name, { to }] of this.#connections) if (to.#position === position) this.#disconnect(name, 0);
  }

  /** The other end has gone, or says something else of itself. */
  forget(gone: SimulatedTransport): void {
    for (const [name, { to }] of this.#connections) {
      if (to === gone) this.#soon(() => this.#connections.get(name)?.to === gone && this.#disconnect(name, 0));
    }
  }

  /** Whether every peer that can be reached is connected. */
  get settled(): boolean {
    return this.#peers.every(({ name }) => this.#connections.has(name) || this.#find(name) === null);
  }

  #wants(name: string): boolean {
    return this.#peers.some((peer) => peer.name === name);
  }

  #suits({ group, groupId }: LocalPeer): boolean {
    const own = this.#local?.groupId ?? null;
    return group === this.#local?.group && (groupId === null || own === null || groupId === own);
  }

  /** Who listens at this address, if messages go there and back. */
  #reach(address: PeerAddress): SimulatedTransport | null {
    const { listening, network } = this.#around;
    const position = positionAt(address);
    const to = position === null ? null : (listening[position] ?? null);
    if (position === null || to === null || to.address !== hostPort(address)) return null;
    if (to.life.machine.paused || to.#handlers === null) return null;
    return network.isOpen(this.#position, position) && network.isOpen(position, this.#position) ? to : null;
  }

  #find(name: string): SimulatedTransport | null {
    const found = this.#book.addressesOf(name, this.#peers).map((address) => this.#reach(address));
    return found.find((other) => other?.local?.self.name === name) ?? null;
  }

  /** Only one of them asked who is there: an existing connection under that name stays. */
  #met(other: SimulatedTransport): void {
    const [address, self] = [parseHostPort(other.address), other.local?.self];
    if (address === null || self === undefined) return;
    const connected = this.connectedId(self.name);
    if (connected !== null && connected !== self.id) return;
    this.#book.found({ ...self, address: other.address }, address);
    this.#dialBack(self.name);
  }

  #soon(action: () => void): void {
    const { agenda, chance, network } = this.#around;
    agenda.after(network.settings.latencyMs + chance.exponential(network.settings.jitterMs), () => {
      if (!this.life.ended) this.life.machine.whenAwake(this.life, action);
    });
  }

  #dialLater(name: string, attempt: number): void {
    if (this.#handlers === null || this.#connections.has(name) || this.#dialling.has(name)) return;
    const { agenda, chance, stormy, swarm } = this.#around;
    const longestMs = stormy ? PEER_BACKOFF_MAX_MS : Math.min(PEER_BACKOFF_MAX_MS, swarm.unitMs / 8);
    const backoffMs = attempt === 0 ? 0 : Math.min(longestMs, PEER_BACKOFF_MIN_MS * 2 ** (attempt - 1));
    this.#dialling.add(name);
    agenda.after(backoffMs * chance.between(0.5, 1), () =>
      this.#soon(() => {
        if (!this.#dialling.delete(name)) return;
        if (!this.#dial(name)) this.#dialLater(name, attempt + 1);
      }),
    );
  }

  /** The other end has just dialled here, so it can be reached, and is the one with this name. */
  #calledBy(other: SimulatedTransport): void {
    const self = other.local?.self;
    if (self === undefined || this.#around.listening[other.#position] !== other) return;
    const connection = this.#connections.get(self.name);
    if (connection !== undefined && connection.to !== other) this.#disconnect(self.name, 0);
    this.#met(other);
  }

  #dialBack(name: string): void {
    if (!this.#wants(name)) return;
    this.#dialling.delete(name);
    this.#dialLater(name, 0);
  }

  /** One attempt. True when it is over: connected, or no longer wanted. */
  #dial(name: string): boolean {
    const [handlers, local] = [this.#handlers, this.#local];
    if (handlers === null || local === null || !this.#wants(name) || this.#connections.has(name)) return true;
    const to = this.#find(name);
    const other = to?.local ?? null;
    if (to === null || other === null || to === this) return false;
    if (!this.#suits(other)) {
      handlers.fault("peer_group", name, "belongs to another group");
      return false;
    }
    const groupId = other.groupId === local.groupId ? other.groupId : null;
    const peer = { ...other.self, address: to.address };
    this.#connections.set(name, { peer, groupId, to, toEpoch: to.#epoch });
    handlers.connected(peer, groupId, other.version, MIN_REVISION_SHARES);
    to.#soon(() => to.#calledBy(this));
    return true;
  }

  #disconnect(name: string, attempt: number): void {
    if (!this.#connections.delete(name)) return;
    this.#handlers?.disconnected(name);
    if (this.#wants(name)) this.#dialLater(name, attempt);
  }

  #pass(connection: Connection, message: PeerMessage): boolean {
    const local = this.#local;
    if (local === null) return false;
    const { machine } = this.life;
    this.#around.checks.sends(this.life, connection.peer, message);
    const copy = { ...message };
    const from = { ...local.self, address: this.address };
    const to = connection.to.#position;
    const send = (): void => {
      const arrivalMs = this.#around.network.send(this.#position, to, () => {
        this.#around.listening[to]?.receive(from, copy, connection);
      });
      this.#around.spectator.sent(this.#position, to, message, arrivalMs);
    };
    // A process that was stopped between two messages says the second one when it goes on.
    if (machine.paused) machine.whenAwake(this.life, send);
    else send();
    return true;
  }

  receive(from: Member, message: PeerMessage, { peer, groupId, to, toEpoch }: Connection): void {
    if (this.#local === null || peer.id !== this.#local.self.id) return;
    const isOther = to !== this || toEpoch !== this.#epoch;
    if (isOther && this.#around.network.settings.ordered) return;
    if (groupId !== null && groupId !== this.#local.groupId) return;
    if (isOther) this.#around.tally.acrossLives += 1;
    this.life.machine.whenAwake(this.life, () =>
      this.#handlers?.message(from, message, groupId, MIN_REVISION_TWO_VOTERS),
    );
  }
}

/** How long a link must be closed before a connection over it is given up. */
export const SILENCE_MS = PEER_SILENCE_MS;
