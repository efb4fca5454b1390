/**
 * The status page of a sidecar: who holds the lock, for how long it still may, and what is wrong. It reads `/cluster`
 * and `/history`, and never `/leader`: that would count as a question of the application.
 */
import { holderOf } from "../cli/holder.ts";
import { lockRows } from "../cli/locks.ts";
import { formatElapsed } from "../cli/format.ts";
import { diagnose } from "../cli/diagnose.ts";
import type { ClusterResponse, ClusterMember, HistoryResponse } from "../ports/application.ts";
import type { LockListResponse } from "../ports/named-locks.ts";
import { byId, element, setAttributes, setChildren, setText } from "./dom.ts";
import { type Dial, Ring, ROLES } from "./ring.ts";
import { tenureRows } from "./tenures.ts";

const LOOK_EVERY_MS = 250;
const LOOK_AT_LOCKS_EVERY_MS = 2_000;
/** More do not fit in a circle; the table has all of them. */
const MAX_IN_RING = 7;

/** What was seen, and when, on this page's clock. */
interface Look {
  readonly seen: ClusterResponse;
  readonly atMs: number;
  readonly history: HistoryResponse;
  readonly historyAtMs: number;
}

let look: Look | null = null;
let ring: Ring | null = null;

async function read<T>(path: string): Promise<T> {
  const response = await fetch(path);
  if (!response.ok) throw new Error(`${path} answers ${response.status}`);
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- the page comes from the sidecar that answers
  return (await response.json()) as T;
}

async function lookAgain(): Promise<void> {
  try {
    if (!document.hidden) {
      const cluster = await read<ClusterResponse>("cluster");
      const atMs = performance.now();
      const seen = { ...cluster, members: cluster.members.toSorted((a, b) => (a.name < b.name ? -1 : 1)) };
      // Holders change when the answer for this pod's application does.
      const last = look;
      const isKnown = last?.seen.self === seen.self && last.seen.standing.index === seen.standing.index;
      const historyAtMs = isKnown ? last.historyAtMs : atMs;
      const history = isKnown ? last.history : await read<HistoryResponse>("history");
      look = { seen, atMs, history, historyAtMs };
      drawWords(look);
    }
    byId("lost").hidden = true;
  } catch {
    byId("lost").hidden = false;
  }
  setTimeout(() => void lookAgain(), LOOK_EVERY_MS);
}

function drawWords({ seen: cluster, atMs, history, historyAtMs }: Look): void {
  const holder = holderOf(cluster, history);
  document.title = `${cluster.group}: ${holder?.name ?? "nobody holds"}`;
  setText(byId("group"), cluster.group);
  setText(byId("self"), `as ${cluster.self} sees it, term ${cluster.term}`);
  setText(byId("holder"), `${holder?.name ?? "Nobody"} holds the lock`);
  setAttributes(byId("holder"), { class: holder === null ? "trouble" : "" });
  const since = typeof holder?.forMs === "number" ? [`for ${formatElapsed(holder.forMs)}`] : [];
  setText(
    byId("since"),
    [...since, ...(typeof holder?.token === "number" ? [`token ${holder.token}`] : [])].join(", "),
  );
  const troubles = diagnose(cluster).map(({ kind, text, hints }) =>
    element("li", kind, text, ...(hints.length === 0 ? [] : [element("pre", "", hints.join("\n"))])),
  );
  setChildren(byId("troubles"), troubles);
  setChildren(byId("tenures"), tenureRows(history, holder !== null, atMs - historyAtMs));
  setChildren(
    byId("members"),
    cluster.members.map((member) => memberRow(member, member.name === cluster.holder)),
  );
}

function memberRow(member: ClusterMember, isHolder: boolean): HTMLElement {
  const { self, connected, lastContactMs, voter, version, eligible } = member;
  const lost = lastContactMs === null ? "never heard" : `lost for ${formatElapsed(lastContactMs)}`;
  const role = ROLES[member.role] ?? "unknown";
  const cells = [
    member.name,
    isHolder ? `${role}, holds the lock` : eligible === false ? `${role}, ineligible` : role,
    self ? "this pod" : connected ? "connected" : lost,
    voter ? "voter" : "learner",
    version ?? "",
  ];
  return element("tr", connected ? "" : "trouble", ...cells.map((text) => element("td", "", text)));
}

/** What runs down is drawn between two looks, too. */
function drawLeases({ seen, atMs }: Look): void {
  const { leaseDurationMs, holder, members, standing } = seen;
  const passedMs = performance.now() - atMs;
  const leader = members.find(({ role }) => role === "leader");
  /** Of a promise that was made when a member was heard, at the latest. */
  const leftMs = (heardMs: number | null = null): number =>
    heardMs === null ? 0 : Math.max(0, leaseDurationMs - heardMs - passedMs);
  const heardOfHolderMs = holder === null ? 0 : leftMs(leader?.lastContactMs);
  const lockMs = standing.isLeader ? Math.max(0, standing.remainingMs - passedMs) : heardOfHolderMs;
  const groupMs = Math.max(0, (seen.groupLease.leftMs ?? 0) - passedMs);
  const [lockPart, groupPart] = [
    lockMs / leaseDurationMs,
    Math.min(1, groupMs / (seen.groupLease.wholeMs ?? Infinity)),
  ];
  const groupLeft = groupMs === 0 ? "ended" : formatElapsed(groupMs);
  byId("lock").style.width = `${100 * lockPart}%`;
  byId("group-lease").style.width = `${100 * groupPart}%`;
  setText(byId("lock-left"), lockMs === 0 ? "ended" : `${(lockMs / 1_000).toFixed(1)} s`);
  setText(byId("group-left"), groupLeft);
  const voters = members.filter(({ voter }) => voter).slice(0, MAX_IN_RING);
  if (ring?.pods.length !== voters.length) ring = new Ring(byId("ring"), voters.length);
  const dials = voters.map(({ name, role, self, connected, lastContactMs }): Dial => {
    const isHolder = name === holder;
    // A leader knows the promises of all, a follower its own.
    const heardMs = leader?.self === true ? lastContactMs : self ? leader?.lastContactMs : null;
    return {
      // A generated name is told from others by its end.
      name: name.length > 14 ? `…${name.slice(name.lastIndexOf("-"))}` : name,
      note: connected ? (ROLES[role] ?? "unknown") : "not connected",
      detail: isHolder ? "holds" : self ? "this pod" : "",
      tone: isHolder ? "acts" : connected ? "calm" : "off",
      lease: isHolder ? lockPart : 0,
      promise: leftMs(heardMs) / leaseDurationMs,
    };
  });
  const tone = groupMs === 0 ? "trouble" : "calm";
  ring.draw(dials, { name: "group lease", note: "", detail: groupLeft, tone, lease: 0, promise: groupPart });
  const isCut = (position: number): boolean => voters[position]?.connected === false;
  ring.drawLinks((from, to) => (to >= 0 && (isCut(from) || isCut(to)) ? "cut" : "open"));
}

function frame(): void {
  if (look !== null) drawLeases(look);
  if (matchMedia("(prefers-reduced-motion: reduce)").matches) setTimeout(frame, LOOK_EVERY_MS);
  else requestAnimationFrame(frame);
}

/** They may be thousands, and do without a dial. */
async function lookAtLocks(): Promise<void> {
  try {
    const rows = document.hidden ? [] : lockRows(await read<LockListResponse>("locks"));
    if (!document.hidden) {
      byId("locks-title").hidden = rows.length === 0;
      const cells = rows.map((row) => element("tr", "", ...row.map((text) => element("td", "", text))));
      setChildren(byId("locks"), cells);
    }
  } catch {
    // The other questions say so.
  }
  setTimeout(() => void lookAtLocks(), LOOK_AT_LOCKS_EVERY_MS);
}

void lookAgain();
void lookAtLocks();
frame();
