/**
 * `status`: the group at a glance.
 *
 * Says what this pod sees, and nothing as certain that it only heard of; fits 80 columns as long as names are short.
 */
import { styleText } from "node:util";
import type { ClusterMember, ClusterResponse, HistoryResponse, PastTenure, Reason } from "../ports/application.ts";
import type { LockListResponse } from "../ports/named-locks.ts";
import { type Holder, holderOf } from "./holder.ts";
import { LOCK_TITLES, lockRows } from "./locks.ts";
import { formatElapsed, printable, renderTable, TERMINAL_WIDTH, wrapped } from "./format.ts";
import { diagnose } from "./diagnose.ts";

const LABEL_WIDTH = 10;
const INDENT = " ".repeat(LABEL_WIDTH);
/** All of them are in --json. */
const SHOWN_TENURES = 5;

/** @param locks undefined: the sidecar knows none */
export function renderStatus(
  cluster: ClusterResponse,
  history: HistoryResponse,
  locks: LockListResponse | undefined,
): string {
  const holder = holderOf(cluster, history);
  const lines = [
    `group     ${cluster.group}, term ${cluster.term}`,
    `${INDENT}${groupLeaseLine(cluster)}`,
    `holder    ${holderLine(holder, cluster.self)}`,
    `this pod  ${cluster.self}: ${standingLine(cluster)}`,
    ...tableBelow(
      MEMBER_TITLES,
      cluster.members.map((member) => memberRow(member, cluster.holder)),
    ),
    ...(locks === undefined ? [] : lockLines(locks)),
    ...tableBelow(
      TENURE_TITLES,
      history.tenures.slice(0, SHOWN_TENURES).map((tenure) => tenureRow(tenure, holder !== null)),
    ),
  ].map(printable);
  for (const { kind, text, hints } of diagnose(cluster)) {
    const words = wrapped(printable(text), INDENT, TERMINAL_WIDTH).join("\n").slice(LABEL_WIDTH);
    lines.push("", styleText(kind === "trouble" ? "red" : "yellow", kind.padEnd(LABEL_WIDTH) + words));
    lines.push(...hints.map((hint, at) => `${at === 0 ? "try       " : INDENT}${printable(hint)}`));
  }
  return lines.join("\n");
}

function lockLines(answer: LockListResponse): readonly string[] {
  const { locks, held, waiting, leader } = answer;
  // Another pod knows more than what this one has.
  const hasMore = locks === null && leader !== null && held.length + waiting.length > 0;
  const more = hasMore ? [`all named locks: ask the sidecar of ${leader}, which leads`] : [];
  return [...tableBelow(LOCK_TITLES, lockRows(answer)), ...more];
}

function tableBelow(titles: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  return rows.length === 0 ? [] : ["", ...renderTable([titles, ...rows])];
}

function groupLeaseLine({ groupLease: { leftMs, trouble } }: ClusterResponse): string {
  if (leftMs === null) return "has no group lease yet, so it can have no holder";
  if (leftMs <= 0) return "its group lease has ended, so it can have no holder";
  return `its group lease runs for ${formatElapsed(leftMs)}${trouble === null ? "" : ", and is not renewed"}`;
}

function holderLine(holder: Holder | null, self: string): string {
  if (holder === null) return "nobody is known to hold the lock";
  const isSelf = holder.name === self;
  const token = holder.token === null ? "" : `, token ${holder.token}`;
  // A pod that has joined since does not know when the other one began.
  const time = holder.forMs === null ? "" : `, ${isSelf ? "held" : "known"} for ${formatElapsed(holder.forMs)}`;
  return `${holder.name}${isSelf ? " (this pod)" : ""}${token}${time}`;
}

function standingLine({ standing: { reason, remainingMs, client }, leaseDurationMs }: ClusterResponse): string {
  const user = client === null ? "" : ` for its process ${client}`;
  const texts: Readonly<Record<Reason, string>> = {
    holder: `holds the lock${user}; ${remainingMs} ms of its lease of ${leaseDurationMs} ms are left`,
    "other-process": "holds the lock for another process",
    follower: "follows; another pod leads",
    waiting: "won; waits for older promises to run out, or for its claim",
    "no-quorum": "hears no leader with a majority",
    "no-group-lease": "could lead, but has no group lease that runs",
    draining: "drains; holds the lock until its application has stopped",
    ineligible: "ineligible: its application does not want the lock",
    joining: "waits to become a member of the group",
    starting: "starting; has not heard of a leader yet",
  };
  return texts[reason];
}

export const MEMBER_TITLES = ["NAME", "ROLE", "MEMBER", "CONTACT", "VERSION", "MATCH"];

export function memberRow(member: ClusterMember, holder: string | null): readonly string[] {
  const { name, role, voter, self, connected, lastContactMs, version, matchIndex, eligible } = member;
  const words = [role, ...(name === holder ? ["holder"] : []), ...(eligible === false ? ["ineligible"] : [])];
  const lost = lastContactMs === null ? "never" : `lost, ${formatElapsed(lastContactMs)} ago`;
  const contact = self ? "this pod" : connected ? "connected" : lost;
  return [name, words.join(", "), voter ? "voter" : "learner", contact, version ?? "-", String(matchIndex ?? "-")];
}

const TENURE_TITLES = ["TOKEN", "HOLDER", "END", "SEEN FROM HERE"];

function tenureRow({ token, name, end, firstSeenMs, lastSeenMs }: PastTenure, isHeld: boolean): readonly string[] {
  const isSeen = firstSeenMs !== null && lastSeenMs !== null;
  // The log does not know that a lease has run out.
  const how = end === "current" && !isHeld ? "lapsed" : end;
  return [
    String(token),
    name,
    how,
    isSeen ? `${formatElapsed(firstSeenMs)} ago, for ${formatElapsed(firstSeenMs - lastSeenMs)}` : "-",
  ];
}
