/** Formats inputs, effects and messages as single transcript lines. */
import { unreachable } from "../../../src/base/assert.ts";
import type { Effects, Input } from "../../../src/core/raft/effect.ts";
import type { Entry } from "../../../src/core/raft/entry.ts";
import type { Message } from "../../../src/core/raft/message.ts";

export function formatInput(input: Input): string {
  switch (input.kind) {
    case "tick":
      return "tick";
    case "message":
      return `<- ${shortName(input.from.name)} ${formatMessage(input.message)}`;
    case "persisted":
      return `persisted ${input.index}/${input.term}`;
    case "waitedForDisk":
      return `waited ${input.waitedMs.toFixed(1)} ms for the disk`;
    case "resign":
      return `resign to ${input.to ?? "anyone"}${input.stopped ? "" : ", not stopped"}`;
    case "reclaim":
      return "reclaim";
    case "reserve":
      return `reserve ${input.entries}`;
    case "recordJobs":
      return `${input.operations.map(({ kind }) => kind).join(", ")} on job records from ${input.pod}`;
    case "setEligible":
      return input.eligible ? "eligible" : "ineligible";
    case "groupLease":
      return `group lease until ${input.end}`;
    case "setDemand":
      if (input.hasClientId) return "an identified client is active";
      return input.wantsLock ? "application active" : "application idle";
    case "setPreference":
      return `priority ${input.priority}${input.hasApiAccess === false ? ", without API access" : ""}`;
    case "setStandings":
      return `standings ${JSON.stringify([...input.standings])}`;
    case "planWritten":
      return `Lease written, revoking ${input.plan.revoke.length} tickets`;
    case "setTicketPolicy":
      return `ticket policy ${JSON.stringify(input.policy)}`;
    case "leave":
      return input.drainMs === undefined ? "leave" : "leave after the drain";
    case "close":
      return "close";
    case "change":
      return `change ${JSON.stringify(input.change)}`;
    default:
      return unreachable(input);
  }
}

export function formatEffects(effects: Effects): string {
  const { persist, snapshot, apply, send, events } = effects;
  const parts = events.map((event) => {
    const { kind, ...rest } = event;
    return `${kind}${JSON.stringify(rest)}`;
  });
  if (persist?.hardState !== undefined) {
    const { term, votedFor, largestPromiseMs } = persist.hardState;
    parts.push(`saves t${term} vote ${votedFor?.slice(-1) ?? "-"} D ${largestPromiseMs}`);
  }
  if (persist?.truncateAfter !== undefined) parts.push(`truncates after ${persist.truncateAfter}`);
  const appended = persist?.entries ?? [];
  if (appended.length > 0) parts.push(`appends ${appended.map(formatEntry).join(" ")}`);
  if (snapshot !== null) parts.push(`snapshot ${snapshot.index}/${snapshot.term}`);
  if (apply.length > 0) parts.push(`applies ${apply.map(formatEntry).join(" ")}`);
  if (send.length > 0) parts.push(`sends ${send[0]?.message.kind ?? ""} x${send.length}`);
  return parts.length === 0 ? "" : ` => ${parts.join("; ")}`;
}

function formatEntry({ kind, index, term }: Entry): string {
  return `${kind}@${index}/${term}`;
}

export function formatMessage(message: Message): string {
  const { kind, term } = message;
  switch (message.kind) {
    case "appendRequest": {
      const { round, prevIndex, prevTerm, entries, commitIndex, holding } = message;
      const entryList = entries.map(formatEntry).join(" ");
      const previous = `${prevIndex}/${prevTerm}`;
      return `append t${term} r${round} prev ${previous} commit ${commitIndex} holding ${holding} ${entryList}`;
    }
    case "appendReply":
      return `appendReply t${term} r${message.round} ${message.accepted ? "ok" : "no"} match ${message.matchIndex}`;
    case "voteReply": {
      const { granted, remainingMs } = message;
      return `voteReply t${term} ${granted ? "yes" : "no"} left ${remainingMs.toFixed(3)}`;
    }
    case "preVoteReply":
      return `preVoteReply t${term} ${message.granted ? "yes" : "no"}`;
    case "preVoteRequest":
    case "voteRequest":
      return `${kind} t${term} last ${message.lastIndex}/${message.lastTerm}`;
    case "installSnapshot":
      return `snapshot t${term} r${message.round} ${message.snapshot.index}/${message.snapshot.term}`;
    case "handover":
      return `handover t${term} r${message.round} last ${message.lastIndex} left ${message.leaseLeftMs.toFixed(3)}`;
    default:
      return unreachable(message);
  }
}

function shortName(name: string): string {
  return name.replace(/^app-(?:\w+-0{0,4})?/u, "n");
}
