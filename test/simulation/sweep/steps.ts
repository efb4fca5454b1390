/**
 * The steps of a history: everything that a pod does, apart from what it keeps doing in an idle group. Only that
 * routine is listed here, so a new event, message or write is a step without any change to the sweep.
 */
import { unreachable } from "../../../src/base/assert.ts";
import type { NodeEvent } from "../../../src/ports/observer.ts";
import type { PeerMessage } from "../../../src/ports/transport.ts";
import type { Activity } from "../black-box/world.ts";

export interface Step {
  /** The time since the old holder was lost. */
  readonly atMs: number;
  readonly pod: string;
  readonly kind: Activity["kind"];
  readonly description: string;
  /** Whether the history has cut this pod off, so that its connections cannot fail any further. */
  readonly isCutOff: boolean;
}

/** These events recur, or only report on connections and waits. */
const ROUTINE_EVENTS: ReadonlySet<NodeEvent["kind"]> = new Set([
  "renewed",
  "groupLeaseRenewed",
  "peerConnected",
  "peerDisconnected",
  "waitingForGroup",
  "waitingForLeader",
  "tenureSeen",
  "fault",
] as const);

/** Returns null for routine. */
export function describeStep(activity: Activity): string | null {
  switch (activity.kind) {
    case "event":
      return ROUTINE_EVENTS.has(activity.event.kind) ? null : `reports ${activity.event.kind}`;
    case "message":
      return isHeartbeat(activity.message) ? null : `sends ${activity.message.kind} to ${activity.to}`;
    case "diskWrite":
      return `begins ${activity.operation}`;
    case "diskSync":
      return `has synced ${activity.operation}`;
    case "leaseWrite":
      return "writes the Lease";
    case "leaseResponse":
      return "learns the result of its write";
    default:
      return unreachable(activity);
  }
}

/** A reply that acknowledges entries directly follows their sync, which is a step already. */
function isHeartbeat(message: PeerMessage): boolean {
  if (message.kind === "appendRequest") return message.entries.length === 0;
  if (message.kind === "lockUpdate" || message.kind === "lockReport") return message.rows.length === 0;
  return message.kind === "appendReply";
}
