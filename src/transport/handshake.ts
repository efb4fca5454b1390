/**
 * Builds and validates the hello and welcome frames, and negotiates the protocol revision. Both ends apply the same
 * rules to the same fields, so they always agree on whether a connection is acceptable.
 */
import { TenureError } from "../base/errors.ts";
import { MAX_VERSION_LENGTH } from "../base/limits.ts";
import { isLockMessage, withoutRevision5, withoutShares } from "../features/locks/protocol/message.ts";
import { isJobMessage, withJobs } from "../ports/snapshot-parts.ts";
import { isOperatorMessage, MIN_REVISION_OPERATOR } from "../features/operator/api.ts";
import { MIN_REVISION_PROGRAMS } from "../features/programs/api.ts";
import { MIN_REVISION_VERDICTS } from "../features/rollouts/api.ts";
import {
  MIN_REVISION_FAIRNESS,
  MIN_REVISION_JOB_OUTCOMES,
  MIN_REVISION_JOBS,
  MIN_REVISION_LOCKS,
  MIN_REVISION_NAMED_FORGET,
  MIN_REVISION_SHARES,
  MIN_REVISION_SNAPSHOT_PLEDGE,
  MIN_REVISION_TICKETS,
  type LocalPeer,
  type PeerMessage,
  REVISION,
} from "../ports/transport.ts";
import type { Configuration, Member } from "../raft/entry.ts";
import type { InstallSnapshot } from "../raft/message.ts";
import { withoutOutcomes } from "./without-outcomes.ts";
import { MAGIC, PROTOCOL, REFUSAL_CODES } from "./wire.ts";
import type { Hello, Refusal, Welcome } from "./wire.ts";

/** This node's identity, including the address that it advertises to peers. */
export interface LocalIdentity extends LocalPeer {
  readonly self: Required<Member>;
  /** See `TransportHandlers.waitMs`. */
  readonly waitMs?: number;
}

/** The revision is sent as a suffix of `version`, because that is the only free-form field that revision 0 accepts. */
const REVISION_SUFFIX = / r(\d{1,6})$/;

/** The identity that a peer presents in the handshake. */
export interface PeerIdentity {
  readonly member: Required<Member>;
  /** The peer's own group ID, which may differ from the agreed one. */
  readonly groupId: string | null;
}

/** A peer that has connected to this node. */
export interface InboundPeer extends PeerIdentity {
  /** The source address of the connection. */
  readonly host: string;
}

/** Extracts the protocol revision from the `version` of a hello or welcome. See REVISION in ports/transport.ts. */
export function revisionOf(version: string): number {
  return Number(REVISION_SUFFIX.exec(version)?.[1] ?? 0);
}

/** Extracts the release number from the `version` of a hello or welcome, for display. */
export function releaseOf(version: string): string {
  return version.replace(REVISION_SUFFIX, "");
}

/** Optional fields of Raft messages, with the revision that introduced each. */
const FIELD_REVISIONS: ReadonlyMap<string, number> = new Map([
  ["hasClientId", 1],
  ["ineligible", 3],
  ["longGrantsMs", 4],
  ["tokenCeiling", 4],
  ["pledge", 4],
  ["withoutTickets", 4],
  ["baseLeaseMs", 5],
  ["hasApiAccess", 5],
  ["isManual", 5],
  ["locksOnly", 5],
  ["isIdle", 5],
  ["isGroupLeaseExpired", 5],
  ["cause", 6],
  ["failedAgoMs", 6],
  ["podRevision", 6],
]);

/** Kinds of message that belong to no larger family, with the revision that introduced each. */
const KIND_REVISIONS: ReadonlyMap<PeerMessage["kind"], number> = new Map([
  ["programRuns", MIN_REVISION_PROGRAMS],
  ["verdicts", MIN_REVISION_VERDICTS],
]);

/** Removes the parts of a message that `revision` does not support. Returns null if it does not support the kind. */
export function downgradeMessage(revision: number, message: PeerMessage): PeerMessage | null {
  if (isLockMessage(message)) {
    if (revision < MIN_REVISION_LOCKS) return null;
    const supported = revision < MIN_REVISION_FAIRNESS ? withoutRevision5(message) : message;
    return revision < MIN_REVISION_SHARES ? withoutShares(supported) : supported;
  }
  if (revision >= REVISION) return message;
  if (revision < MIN_REVISION_JOBS && isJobMessage(message)) return null;
  if (revision < MIN_REVISION_OPERATOR && isOperatorMessage(message)) return null;
  if (revision < (KIND_REVISIONS.get(message.kind) ?? 0)) return null;
  const unpledged = revision < MIN_REVISION_SNAPSHOT_PLEDGE ? withoutSnapshotPledge(message) : message;
  const unnamed = revision < MIN_REVISION_NAMED_FORGET ? withoutLastRuns(unpledged) : unpledged;
  const known = revision < MIN_REVISION_JOB_OUTCOMES ? withoutOutcomes(unnamed) : unnamed;
  if (known === null) return null;
  const supported = revision < MIN_REVISION_JOBS ? withoutJobs(known) : known;
  const downgraded = { ...(revision < MIN_REVISION_TICKETS ? withoutTickets(supported) : supported) };
  for (const [field, since] of FIELD_REVISIONS) if (revision < since) Reflect.deleteProperty(downgraded, field);
  return downgraded;
}

function withoutSnapshotPledge(message: PeerMessage): PeerMessage {
  const strip = (install: InstallSnapshot): InstallSnapshot => {
    const { pledge: _, ...rest } = install;
    return rest;
  };
  if (message.kind === "installSnapshot") return strip(message);
  if (message.kind !== "snapshotPart" || message.message?.kind !== "installSnapshot") return message;
  return { ...message, message: strip(message.message) };
}

function withoutLastRuns(message: PeerMessage): PeerMessage {
  if (message.kind !== "jobRequest") return message;
  const operations = message.operations.map((each) =>
    each.kind === "forget" ? { kind: each.kind, name: each.name } : each,
  );
  return { ...message, operations };
}

function withoutJobs(message: PeerMessage): PeerMessage {
  if (message.kind === "installSnapshot" || message.kind === "joinAccepted") return withJobs(message, []);
  if (message.kind !== "appendRequest") return message;
  const entries = message.entries.map((entry) =>
    entry.kind === "noop" ? { kind: entry.kind, index: entry.index, term: entry.term } : entry,
  );
  return { ...message, entries };
}

/**
 * A member without support for tickets joins after they have been withdrawn, but the leader may resend entries from
 * before that. The member skips them, unless it has revision 0 and rejects the unknown field first.
 */
function withoutTickets(message: PeerMessage): PeerMessage {
  const strip = <T extends { readonly configuration: Configuration }>(holder: T): T => {
    const { voters, learners } = holder.configuration;
    return { ...holder, configuration: { voters, learners } };
  };
  if (message.kind === "installSnapshot") return { ...message, snapshot: strip(message.snapshot) };
  if (message.kind !== "appendRequest") return message;
  return { ...message, entries: message.entries.map((entry) => (entry.kind === "config" ? strip(entry) : entry)) };
}

/** Builds the response to a hello. Omits `waitMs` for revision 0, which rejects unknown fields. */
export function createWelcome({ from, version }: Hello, local: LocalIdentity): Welcome {
  const welcome = createHandshake("welcome", local, from.name);
  const { waitMs = 0 } = local;
  return revisionOf(version) < 1 || waitMs === 0 ? welcome : { ...welcome, waitMs };
}

/** Builds a hello or a welcome. */
export function createHandshake<Kind extends "hello" | "welcome", To extends string | null>(
  kind: Kind,
  { version, group, groupId, self }: LocalIdentity,
  to: To,
): Omit<Hello, "kind" | "to"> & { readonly kind: Kind; readonly to: To } {
  const revision = ` r${REVISION}`;
  const advertised = version.slice(0, MAX_VERSION_LENGTH - revision.length) + revision;
  return { kind, magic: MAGIC, protocol: PROTOCOL, version: advertised, group, groupId, from: self, to };
}

/** A refusal has no sender field, because the recipient may be unauthenticated. */
export function createRefusal({ code, message }: TenureError): Refusal {
  return { kind: "refusal", code: REFUSAL_CODES.find((each) => each === code) ?? "frame_malformed", message };
}

/** Returns null if the handshake is acceptable. `dialled` is the expected pod name, or null to accept any. */
export function validateHandshake(
  local: LocalPeer,
  other: Hello | Welcome,
  dialled: string | null,
): TenureError | null {
  if (dialled !== null && other.from.name !== dialled) {
    return new TenureError("peer_name", `expected pod ${dialled}, but reached ${other.from.name}`);
  }
  if (other.to !== null && other.to !== local.self.name) {
    return new TenureError("peer_name", `this is ${local.self.name}, not ${other.to}`);
  }
  if (other.group !== local.group) {
    return new TenureError("peer_group", `this peer belongs to group "${local.group}", not "${other.group}"`);
  }
  if (other.groupId !== null && local.groupId !== null && other.groupId !== local.groupId) {
    const ids = `${local.groupId}, not ${other.groupId}`;
    return new TenureError("peer_group", `this peer belongs to another group named "${local.group}": its ID is ${ids}`);
  }
  return null;
}

/** Whether this process has connected to itself. That is not an error, but the connection is useless. */
export function isSelf(local: LocalPeer, from: Member): boolean {
  return from.id === local.self.id;
}

/** Returns the group ID if both ends have the same one, and null otherwise. Raft messages require an agreed ID. */
export function agreedGroupId(local: LocalPeer, other: { readonly groupId: string | null }): string | null {
  return local.groupId === other.groupId ? local.groupId : null;
}
