/**
 * Renders the output of `status`.
 *
 * The output is this pod's view of the group, and does not present second-hand information as certain. It fits in 80
 * columns as long as names are short.
 */
import { styleText } from "node:util";
import type { ClusterMember, ClusterResponse, HistoryResponse, PastTenure, Reason } from "../ports/application.ts";
import type { LockListResponse } from "../features/locks/api.ts";
import { describePredecessor } from "../node/predecessor.ts";
import { type Holder, holderOf } from "./holder.ts";
import { LOCK_HEADERS, lockRows } from "./locks.ts";
import { formatElapsed, printable, renderTable, TERMINAL_WIDTH, wrapText } from "./format.ts";
import { diagnose, expectsConnection, isWitness } from "./diagnose.ts";
import { outcomeOf, programSummary } from "./program.ts";
import { describeTickets } from "./tickets.ts";

const LABEL_WIDTH = 10;
const INDENT = " ".repeat(LABEL_WIDTH);
/** `--json` shows all tenures. */
const SHOWN_TENURES = 5;

/** @param locks undefined if the list of named locks could not be read */
export function renderStatus(
  cluster: ClusterResponse,
  history: HistoryResponse,
  locks: LockListResponse | undefined,
): string {
  const holder = holderOf(cluster, history);
  const tickets = describeTickets(cluster);
  const lines = [
    `group     ${cluster.group}${cluster.waitingOutside === true ? "" : `, term ${cluster.term}`}`,
    `${INDENT}${groupLeaseLine(cluster)}`,
    ...(tickets === null ? [] : [`${INDENT}recovery tickets: ${tickets}`]),
    ...(cluster.predecessor ? wrapText(describePredecessor(cluster.predecessor), INDENT, TERMINAL_WIDTH) : []),
    `holder    ${holderLine(holder, cluster.self)}`,
    ...(cluster.program ? [`program   ${programSummary(cluster.program)}`] : []),
    `this pod  ${cluster.self}: ${podStatusLine(cluster)}`,
    ...stretchLines(cluster),
    ...memberLines(cluster),
    ...(locks === undefined ? [] : lockLines(locks)),
    ...tableBelow(
      TENURE_HEADERS,
      history.tenures.slice(0, SHOWN_TENURES).map((tenure) => tenureRow(tenure, holder !== null)),
    ),
  ].map(printable);

  for (const { kind, text, hints } of diagnose(cluster)) {
    const body = wrapText(printable(text), INDENT, TERMINAL_WIDTH).join("\n").slice(LABEL_WIDTH);
    lines.push("", styleText(kind === "trouble" ? "red" : "yellow", kind.padEnd(LABEL_WIDTH) + body));
    lines.push(...hints.map((hint, index) => `${index === 0 ? "try       " : INDENT}${printable(hint)}`));
  }
  return lines.join("\n");
}

/** Priorities, nodes and zones appear only in a group that has them. */
function memberLines(cluster: ClusterResponse): readonly string[] {
  const { members } = cluster;
  const hasPriorities = members.some(({ priority }) => (priority ?? 0) !== 0);
  const locations = (["node", "zone"] as const).filter((field) => members.some((member) => member[field]));
  const fields = [...(hasPriorities ? (["priority"] as const) : []), ...locations];
  const rows = members.map((member) => [
    ...memberRow(member, cluster),
    ...fields.map((field) => String(member[field] ?? "-")),
  ]);
  const table = tableBelow([...MEMBER_HEADERS, ...fields.map((field) => field.toUpperCase())], rows);
  return hasPriorities ? [...table, ...priorityNotes(cluster)] : table;
}

/** Explains why the pods that outrank the holder do not lead. */
function priorityNotes({ members, holder, leader, self }: ClusterResponse): readonly string[] {
  const holderPriority = members.findLast(({ name }) => name === holder)?.priority ?? null;
  if (holderPriority === null)
    return leader === null || leader === self ? [] : [`for the priorities of all pods, run status in ${leader}`];
  const preferred = members.filter(({ priority, connected }) => connected && (priority ?? 0) > holderPriority);
  const idle = preferred.filter(({ eligible, wantsLeadership }) => eligible === false || wantsLeadership === false);
  const note = (text: string, pods: readonly ClusterMember[]): readonly string[] =>
    pods.length === 0 ? [] : wrapText(`${text}: ${pods.map(({ name }) => name).join(", ")}`, "", TERMINAL_WIDTH);
  const waiting = preferred.filter((member) => !idle.includes(member));
  return [
    ...note("higher priority, but not requesting leadership", idle),
    ...note("higher priority; takes over only with TENURE_PRIORITY_TAKEOVER_DELAY", waiting),
  ];
}

function lockLines(response: LockListResponse): readonly string[] {
  const { locks, held, waiting, leader } = response;
  // Only the Raft leader has the complete list.
  const hasMore = locks === null && leader !== null && held.length + waiting.length > 0;
  const more = hasMore ? ["for all named locks of the group, run: tenure locks"] : [];
  return [...tableBelow(LOCK_HEADERS, lockRows(response)), ...more];
}

function tableBelow(headers: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  return rows.length === 0 ? [] : ["", ...renderTable([headers, ...rows])];
}

function groupLeaseLine({ groupLease, standing, wait, waitingOutside }: ClusterResponse): string {
  const { leftMs, trouble, bootstrap } = groupLease;
  // The validity that remains is shorter than the wait, which has a drift margin and starts at this pod's first read.
  if (bootstrap && wait?.leftMs !== null)
    return `new group in ${formatElapsed(bootstrap.leftMs)}, unless the old one renews its lease`;
  if (waitingOutside === true) return "for its members and leases, run status in the holder";
  if (leftMs === null && standing.reason === "joining") return "the group lease belongs to a group without this pod";
  if (leftMs === null) return "no group lease yet, so no pod can hold the lock";
  if (leftMs <= 0) return "group lease expired, so no pod can hold the lock";
  return `group lease valid for ${formatElapsed(leftMs)}${trouble === null ? "" : ", but not being renewed"}`;
}

function holderLine(holder: Holder | null, self: string): string {
  if (holder === null) return "none known";
  const isSelf = holder.name === self;
  const token = holder.token === null ? "" : `, token ${holder.token}`;
  // A pod that joined later does not know when another pod's tenure began.
  const time = holder.forMs === null ? "" : `, ${isSelf ? "held" : "known"} for ${formatElapsed(holder.forMs)}`;
  return `${holder.name}${isSelf ? " (this pod)" : ""}${token}${time}`;
}

function podStatusLine(cluster: ClusterResponse): string {
  if (cluster.waitingOutside === true) return "waiting outside the group, which is full";

  const { standing, leaseDurationMs, currentLeaseDurationMs, self } = cluster;
  const { reason, remainingMs, client, excludedBy } = standing;
  const ofLease = currentLeaseDurationMs > leaseDurationMs ? "" : ` of the ${leaseDurationMs} ms lease`;
  const forClient = client === null ? "" : ` for client ${client}`;
  const texts: Readonly<Record<Reason, string>> = {
    holder: `holds the lock${forClient}; ${remainingMs} ms${ofLease} remaining`,
    "other-process": "holds the lock for another client",
    follower: "following the Raft leader",
    waiting: "elected; waiting for the previous lease or for its claim",
    "no-quorum": "no contact with a Raft leader that has a quorum",
    "no-group-lease": "cannot hold the lock without a valid group lease",
    draining: "draining; holds the lock until its application has stopped",
    ineligible: isWitness(self, cluster)
      ? "a witness; never holds the lock"
      : excludedBy === undefined
        ? "ineligible; its application has opted out of leadership"
        : `ineligible; excluded by the label ${excludedBy}`,
    "locks-only": "uses only named locks, and never becomes the leader",
    joining: "waiting to join the group",
    starting: "starting; no contact with a Raft leader yet",
  };
  return texts[reason];
}

function stretchLines({ standing, leaseDurationMs, currentLeaseDurationMs }: ClusterResponse): readonly string[] {
  if (standing.reason !== "holder" || !(currentLeaseDurationMs > leaseDurationMs)) return [];
  return [`${INDENT}the lease is temporarily stretched from ${leaseDurationMs} ms to ${currentLeaseDurationMs} ms`];
}

export const MEMBER_HEADERS = ["NAME", "ROLE", "MEMBER", "CONTACT", "VERSION", "MATCH"];

export function memberRow(member: ClusterMember, cluster: ClusterResponse): readonly string[] {
  const { holder, members } = cluster;
  const { name, role, voter, self, connected, lastContactMs, version, matchIndex, eligible } = member;
  const labels = [
    role,
    ...(name === holder ? ["holder"] : []),
    ...(isWitness(name, cluster) ? ["witness"] : eligible === false ? ["ineligible"] : []),
    ...(member.locksOnly === true ? ["locks only"] : []),
  ];
  const lost = lastContactMs === null ? "never" : `lost, ${formatElapsed(lastContactMs)} ago`;
  const contact = self ? "this pod" : connected ? "connected" : expectsConnection(member, members) ? lost : "-";
  return [name, labels.join(", "), voter ? "voter" : "learner", contact, version ?? "-", String(matchIndex ?? "-")];
}

const TENURE_HEADERS = ["TOKEN", "HOLDER", "STATE", "FIRST SEEN", "SEEN FOR", "CAUSE"];

function tenureRow(tenure: PastTenure, isHeld: boolean): readonly string[] {
  const { token, name, end, lapsed, firstSeenMs, lastSeenMs } = tenure;
  const isSeen = firstSeenMs !== null && lastSeenMs !== null;
  // The Raft log does not record the expiry of a lease.
  const outcome = lapsed === true || (end === "current" && !isHeld) ? "lapsed" : end;
  const seen = isSeen ? [`${formatElapsed(firstSeenMs)} ago`, formatElapsed(firstSeenMs - lastSeenMs)] : ["-", "-"];
  return [String(token), name, outcomeOf(tenure) ?? outcome, ...seen, tenure.cause ?? "-"];
}
