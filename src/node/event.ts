/**
 * Translates events of the Raft core for logs and metrics: member IDs become pod names, and claims become tokens.
 *
 * The switch is exhaustive, so the compiler rejects a new core event that is not handled here.
 */
import { unreachable } from "../base/assert.ts";
import type { FencingToken, MemberId } from "../base/types.ts";
import type { Core } from "../core/raft/core.ts";
import type { CoreEvent } from "../core/raft/effect.ts";
import type { NodeEvent } from "../ports/observer.ts";

/** Returns null for events that are reported elsewhere. */
export function toNodeEvent(
  event: CoreEvent,
  core: Core,
  wasPreempted: (token: FencingToken) => boolean,
): NodeEvent | null {
  if (isAboutJobs(event)) return event.kind === "jobsDecided" ? null : event;
  switch (event.kind) {
    case "roleChanged":
    case "electionEnded":
    case "waiting":
    case "renewed":
    case "transferFailed":
    case "snapshotTaken":
      return event;
    case "leaderChanged":
      return { ...event, leader: nameOf(event.leader, core) };
    case "holding":
      return { kind: "holding", term: event.tenure.term, token: event.tenure.token };
    case "lapsed":
    case "released": {
      const token = core.tokenOf(event.claim);
      // Clients stop and resign shortly before an expiry. To an operator, that is a lapse and not a graceful release.
      return { kind: wasPreempted(token) ? "lapsed" : event.kind, term: event.term, token };
    }
    case "tenureCommitted":
      // HolderWatch reports a tenure once it is known to be current. This event also fires when an old log is replayed.
      return null;
    case "transferStarted":
      return { kind: "transferStarted", target: event.target.name, term: event.term };
    case "successorChosen":
      return { ...event, target: event.target.name };
    case "configurationChanged": {
      const { voters, learners } = event.configuration;
      return { kind: "configurationChanged", voters: voters.map(nameOfMember), learners: learners.map(nameOfMember) };
    }
    case "configurationCommitted":
    case "removed":
      // A configuration is reported when it is appended, and a removal when the node acts on it.
      return null;
    default:
      return unreachable(event);
  }
}

/** The results of a batch are not an event of the node, because the pod that requested a run reports them. */
function isAboutJobs(event: CoreEvent): event is Extract<CoreEvent, { kind: `job${string}` }> {
  return event.kind.startsWith("job");
}

function nameOf(id: MemberId | null, core: Core): string | null {
  return core.members.find((member) => member.id === id)?.name ?? null;
}

function nameOfMember(member: { readonly name: string }): string {
  return member.name;
}
