/**
 * Messages between members.
 *
 * A message that arrives came, whole and once per send, from the member named with it: the handshake has checked
 * version, group, name and incarnation of both ends. Messages of one sender on one connection keep their order.
 * Messages may be lost: nothing is queued for a peer that is not connected.
 */
import type { ErrorCode } from "../base/errors.ts";
import type { MemberId } from "../base/types.ts";
import type { LockMessage } from "../lock-protocol/message.ts";
import type { Member } from "../raft/entry.ts";
import type { Message } from "../raft/message.ts";
import type { PeerAddress } from "./discovery.ts";
import type { Snapshot } from "./storage.ts";

/**
 * How an incarnation gets into a group that exists, and how it learns that it is out of one. It may be said before both
 * ends are members of the same group.
 */
export type MembershipMessage =
  /** "Take me in": from a node that has no group, or is in no configuration of it. */
  | { readonly kind: "joinRequest" }
  /** From a member that does not lead: ask this one instead. */
  | { readonly kind: "joinElsewhere"; readonly leader: Member }
  /** From the leader: a committed configuration names the receiver, and this is the state of the group. */
  | { readonly kind: "joinAccepted"; readonly snapshot: Snapshot }
  /** From a member: a committed configuration of this group has left this incarnation out. */
  | { readonly kind: "removed"; readonly groupId: string; readonly member: MemberId };

export type PeerMessage = Message | LockMessage | MembershipMessage;

/** Who this node is, in every handshake from now on. */
export interface LocalPeer {
  readonly group: string;
  /** Null while this node is a member of no group. */
  readonly groupId: string | null;
  /** Without its address, which the transport adds. */
  readonly self: Member;
  readonly version: string;
}

/** From this revision on, a release knows the rule of two voters (src/raft/two-voters.ts). */
export const MIN_REVISION_TWO_VOTERS = 2;
/** From these on, it gets messages about named locks, and about shares of their sets. */
export const MIN_REVISION_LOCKS = 2;
export const MIN_REVISION_SHARES = 3;

export interface TransportHandlers {
  /**
   * `groupId` is the one both ends agreed on in the handshake, null while either has none; raft messages arrive only
   * with a group id that is the node's own. `revision`: what the release of the sender knows (see wire.ts).
   */
  message(from: Member, message: PeerMessage, groupId: string | null, revision: number): void;
  /** A connection *to* this peer became usable. */
  connected(peer: Member, groupId: string | null, version: string, revision: number): void;
  disconnected(name: string): void;
  /** A fault that a person should be able to see: counted and logged. `peer` is a name or an address. */
  fault(code: ErrorCode, peer: string, message: string): void;
  roundTrip(name: string, durationMs: number): void;
  /** This peer has asked who is here, or has answered such a question. */
  met?(peer: Member): void;
  /** The pod of this name speaks another protocol, and says that it is in no group. */
  outsider?(name: string): void;
  /**
   * For how long this node founds no group yet, in ms, because a pod of another protocol may hold the lock. Peers that
   * ask learn it: they may have started too late to hear that pod.
   */
  waitMs?(): number;
}

/** Who listens at an address that was asked. */
export type ProbeResult =
  | {
      readonly kind: "peer";
      readonly member: Member;
      readonly groupId: string | null;
      /** See TransportHandlers. */
      readonly waitMs?: number | undefined;
    }
  /** A peer that speaks another version of the protocol. `name`: of its pod, if it says so. */
  | { readonly kind: "otherProtocol"; readonly name: string | null }
  /** No answer in time, or none that makes sense: anybody may be there. */
  | { readonly kind: "unclear" };

export interface Transport {
  /** `host:port` at which others reach this node; after `start`. */
  readonly address: string;
  /** Listens and starts dialling. Throws when the port cannot be had. */
  start(local: LocalPeer, handlers: TransportHandlers): Promise<void>;
  /** Changes what is said in handshakes; every connection is closed and made again. */
  setLocal(local: LocalPeer): void;
  /**
   * Whom to keep a connection to, this node not among them. Each is dialled at the address that it last called from or
   * named itself, else at the one given here.
   */
  setPeers(peers: readonly Member[]): void;
  /**
   * Asks who listens there, and remembers where that peer is. Null: nobody, or nobody of this service whose group could
   * be this node's. Never rejects.
   */
  ask(address: PeerAddress): Promise<ProbeResult | null>;
  /** Sends to the peer that is connected under that name. Returns false when the message was dropped. */
  sendTo(name: string, message: MembershipMessage): boolean;
  /**
   * Sends only if the connected peer is that very incarnation. Returns false when it was dropped: also a message about
   * named locks for a peer that does not know them, or that has much to read already.
   */
  send(to: Member, message: Message | LockMessage): boolean;
  /** The incarnation connected under that name, or null. */
  connectedId(name: string): MemberId | null;
  close(): Promise<void>;
}
