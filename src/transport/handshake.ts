/**
 * The rules of the handshake: who may talk to whom. Both ends apply the same rules to the same fields, so what one
 * accepts the other accepts.
 */
import { TenureError } from "../base/errors.ts";
import { MAX_VERSION_LENGTH } from "../base/limits.ts";
import { isLockMessage, withoutShares } from "../lock-protocol/message.ts";
import { MIN_REVISION_LOCKS, MIN_REVISION_SHARES, type LocalPeer, type PeerMessage } from "../ports/transport.ts";
import type { Member } from "../raft/entry.ts";
import { MAGIC, PROTOCOL, REFUSAL_CODES, REVISION } from "./wire.ts";
import type { Hello, Refusal, Welcome } from "./wire.ts";

/** This node, with the address at which others reach it. */
export interface Introduced extends LocalPeer {
  readonly self: Required<Member>;
  /** See TransportHandlers. */
  readonly waitMs?: number;
}

/** Behind the version of the program, the only free text that revision 0 accepts. */
const REVISION_TEXT = / r(\d{1,6})$/;

/** What a peer shows of itself. */
export interface Found {
  readonly member: Required<Member>;
  /** Its own, agreed or not. */
  readonly groupId: string | null;
}

/** A peer that dials in. */
export interface Caller extends Found {
  /** The address that it called from. */
  readonly host: string;
}

/** What the sender of a hello or welcome can read: see REVISION. */
export function revisionOf(version: string): number {
  return Number(REVISION_TEXT.exec(version)?.[1] ?? 0);
}

/** The version of its program, for people. */
export function programOf(version: string): string {
  return version.replace(REVISION_TEXT, "");
}

/** Optional fields of Raft messages, with the revision that introduced each. */
const FIELD_REVISIONS: ReadonlyMap<string, number> = new Map([
  ["named", 1],
  ["ineligible", 3],
  ["longGrantsMs", 4],
  ["tokenCeiling", 4],
]);

/** The message, as a peer of that revision can read it; null: it knows nothing of it. */
export function messageFor(revision: number, message: PeerMessage): PeerMessage | null {
  if (isLockMessage(message)) {
    if (revision < MIN_REVISION_LOCKS) return null;
    return revision < MIN_REVISION_SHARES ? withoutShares(message) : message;
  }
  if (revision >= REVISION) return message;
  const known = { ...message };
  for (const [field, since] of FIELD_REVISIONS) if (revision < since) Reflect.deleteProperty(known, field);
  return known;
}

/** The answer to a hello. Revision 0 refuses a field that it does not know. */
export function welcomeTo({ from, version }: Hello, local: Introduced): Welcome {
  const welcome = introduce("welcome", local, from.name);
  const { waitMs = 0 } = local;
  return revisionOf(version) < 1 || waitMs === 0 ? welcome : { ...welcome, waitMs };
}

/** A hello, or the answer to one. */
export function introduce<Kind extends "hello" | "welcome", To extends string | null>(
  kind: Kind,
  { version, group, groupId, self }: Introduced,
  to: To,
): Omit<Hello, "kind" | "to"> & { readonly kind: Kind; readonly to: To } {
  const revision = ` r${REVISION}`;
  const said = version.slice(0, MAX_VERSION_LENGTH - revision.length) + revision;
  return { kind, magic: MAGIC, protocol: PROTOCOL, version: said, group, groupId, from: self, to };
}

/** Says nothing of who refuses: a stranger may read it. */
export function refusalOf({ code, message }: TenureError): Refusal {
  return { kind: "refusal", code: REFUSAL_CODES.find((each) => each === code) ?? "frame_malformed", message };
}

/** Null: nothing against it. `dialled`: the pod that this node looked for; null: anybody's. */
export function validateHandshake(
  local: LocalPeer,
  other: Hello | Welcome,
  dialled: string | null,
): TenureError | null {
  if (dialled !== null && other.from.name !== dialled) {
    return new TenureError("peer_name", `looked for ${dialled}, found ${other.from.name}`);
  }
  if (other.to !== null && other.to !== local.self.name) {
    return new TenureError("peer_name", `this is ${local.self.name}, not ${other.to}`);
  }
  if (other.group !== local.group) {
    return new TenureError("peer_group", `this is a peer of group "${local.group}", not "${other.group}"`);
  }
  if (other.groupId !== null && local.groupId !== null && other.groupId !== local.groupId) {
    const ids = `${local.groupId}, not ${other.groupId}`;
    return new TenureError("peer_group", `this is a peer of another group named "${local.group}": its id is ${ids}`);
  }
  return null;
}

/** An address that leads back to this very process: no fault, only useless. */
export function isSelf(local: LocalPeer, from: Member): boolean {
  return from.id === local.self.id;
}

/** The id that both ends have, else null: a raft message may travel only under an agreed id. */
export function agreedGroupId(local: LocalPeer, other: { readonly groupId: string | null }): string | null {
  return local.groupId === other.groupId ? local.groupId : null;
}
