/**
 * Renders the interactive screen: the pod table, the ledger, recent events and the keys. The layout fits 80 by 24
 * characters, and a larger terminal shows more events.
 */
import { formatTime, type Line, type LineKind } from "./journal.ts";
import { POD_KEYS } from "./keys.ts";
import { bar, type Cell, lineOf, type Display, type Style } from "./ansi.ts";

export interface PodRow {
  readonly name: string;
  readonly isSelected: boolean;
  /** The last known Raft role, or null if it is unknown or the pod is dead. */
  readonly role: string | null;
  readonly state: string;
  /** False if the sidecar is unresponsive, so that the role and term may be out of date. */
  readonly isFresh: boolean;
  readonly term: number | null;
  /** Null if the pod has no lease. */
  readonly token: number | null;
  readonly leaseLeftMs: number;
  readonly worker: string;
  readonly writes: number;
  readonly rejected: number;
}

export interface ScreenState {
  readonly sinceMs: number;
  /** The URL of the browser page. */
  readonly page: string;
  readonly leaseDurationMs: number;
  /** The duration that a full lease bar represents. */
  readonly usableLeaseMs: number;
  readonly members: readonly PodRow[];
  /** The pod with a valid lease. If this is null, the next field explains why. */
  readonly holder: string | null;
  readonly noHolderReason: string;
  readonly writes: number;
  readonly highestToken: number;
  readonly rejected: number;
  readonly tenures: number;
  readonly violations: readonly string[];
  /** Ordered oldest first. The screen shows as many recent events as fit. */
  readonly events: readonly Line[];
}

const KEYS = [
  [["1 2 3", "select"], ["Tab", "select holder"], ...POD_KEYS.slice(0, 3)],
  [...POD_KEYS.slice(3), ["q", "quit"]],
] as const;

const LINE_STYLES: Readonly<Record<LineKind, Style | null>> = {
  action: "cyan",
  event: null,
  rejection: "yellow",
  error: "red",
};
const MIN_BAR = 8;
const MAX_BAR = 32;
/** The width of the table with the shortest bar and without the "writes" column. */
const TABLE_COLUMNS = 80;
const WRITES_WIDTH = 9;
/** The width of the remaining time after a bar, such as " 1.23". */
const SECONDS_WIDTH = 5;

export function draw(screen: ScreenState, display: Display): readonly string[] {
  const rule = lineOf([{ text: (display.unicode ? "─" : "-").repeat(display.columns), style: "dim" }], display);
  const head = [
    titleLine(screen, display),
    "",
    headerLine(display),
    ...screen.members.map((member) => memberLine(member, screen, display)),
    "",
    lineOf([{ text: " holder   " }, { text: screen.holder ?? screen.noHolderReason, style: "bold" }], display),
    ledgerLine(screen, display),
    verdictLine(screen, display),
    rule,
  ];
  const foot = [rule, ...KEYS.map((keys) => keysLine(keys, display))];
  const freeRows = Math.max(0, display.rows - head.length - foot.length);
  const events = freeRows === 0 ? [] : screen.events.slice(-freeRows).map((event) => eventLine(event, display));
  const blank = Array.from({ length: freeRows - events.length }, () => "");
  return [...head, ...events, ...blank, ...foot].slice(0, display.rows);
}

function titleLine({ sinceMs, page, leaseDurationMs }: ScreenState, display: Display): string {
  const seconds = Math.floor(sinceMs / 1_000);
  const time = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
  const settings = `  lease ${leaseDurationMs} ms, in a browser: ${page}`;
  const width = Math.max(0, display.columns - " tenure demo".length - time.length - 1);
  return lineOf([{ text: " tenure demo", style: "bold" }, { text: settings, width }, { text: time }], display);
}

/** The widths of the columns that grow with the terminal. */
function widthsOf({ columns }: Display): { readonly bar: number; readonly writes: number } {
  const writes = columns >= TABLE_COLUMNS + WRITES_WIDTH ? WRITES_WIDTH : 0;
  return { bar: Math.min(MAX_BAR, Math.max(MIN_BAR, columns - TABLE_COLUMNS - writes + MIN_BAR)), writes };
}

function row(texts: readonly string[], styles: readonly (Style | null)[], display: Display): readonly Cell[] {
  const widths = widthsOf(display);
  // The columns are: marker, pod, role, state, term, gap, token, lease, gap, worker, rejected, writes.
  const columns = [2, 6, 11, 9, 4, 1, 16, widths.bar + SECONDS_WIDTH, 1, 8, 9, widths.writes];
  const right = new Set([4, 10, 11]);
  return columns.flatMap((width, column): Cell[] => {
    if (width === 0) return [];
    return [{ text: texts[column] ?? "", style: styles[column] ?? null, width, right: right.has(column) }];
  });
}

function headerLine(display: Display): string {
  const titles = ["", "pod", "role", "state", "term", "", "token", "lease", "", "worker", "rejected", "writes"];
  return lineOf(
    row(
      titles,
      titles.map(() => "dim"),
      display,
    ),
    display,
  );
}

function memberLine(member: PodRow, { usableLeaseMs }: ScreenState, display: Display): string {
  const { leaseLeftMs, isFresh, role } = member;
  const holds = leaseLeftMs > 0;
  const width = widthsOf(display).bar;
  const seconds = holds ? (leaseLeftMs / 1_000).toFixed(2).padStart(SECONDS_WIDTH) : "";
  const roleText = role === null ? "-" : isFresh ? role : `${role}?`;
  const texts = [
    member.isSelected ? (display.unicode ? "▸" : ">") : "",
    member.name,
    roleText,
    member.state,
    member.term === null ? "-" : String(member.term),
    "",
    holds ? String(member.token) : "-",
    bar(leaseLeftMs / usableLeaseMs, width, display.unicode) + seconds,
    "",
    member.worker,
    String(member.rejected),
    String(member.writes),
  ];
  const nameStyle: Style | null = member.isSelected ? "bold" : null;
  const roleStyle: Style | null = !isFresh ? "dim" : role === "leader" ? "bold" : null;
  const rejectedStyle: Style | null = member.rejected > 0 ? "yellow" : null;
  const leaseStyle: Style = !holds ? "dim" : isFresh && member.state === "running" ? "green" : "yellow";
  const stateStyle = styleOfState(member.state);
  const workerStyle = styleOfWorker(member.worker);
  const styles = [
    "bold",
    nameStyle,
    roleStyle,
    stateStyle,
    null,
    null,
    null,
    leaseStyle,
    null,
    workerStyle,
    rejectedStyle,
  ] as const;
  return lineOf(row(texts, styles, display), display);
}

function styleOfState(state: string): Style | null {
  if (state === "running") return null;
  return state === "dead" ? "red" : "yellow";
}

function styleOfWorker(worker: string): Style | null {
  if (worker === "writing") return "green";
  return worker === "rejected" ? "red" : null;
}

function ledgerLine({ writes, highestToken, rejected }: ScreenState, display: Display): string {
  const token = highestToken === 0 ? "-" : String(highestToken);
  const text = ` ledger   ${writes} writes, highest token ${token}, ${rejected} rejected as stale`;
  return lineOf([{ text }], display);
}

function verdictLine({ tenures, violations }: ScreenState, display: Display): string {
  const [violation] = violations;
  if (violation !== undefined) return lineOf([{ text: ` FAILED   ${violation}`, style: "red" }], display);
  const count = `${tenures} tenure${tenures === 1 ? "" : "s"}`;
  const text = ` check    ${count}: no overlap, tokens strictly increasing`;
  return lineOf([{ text, style: "green" }], display);
}

function eventLine({ atMs, kind, text }: Line, display: Display): string {
  return lineOf(
    [
      { text: `${formatTime(atMs)}  `, style: "dim" },
      { text, style: LINE_STYLES[kind] },
    ],
    display,
  );
}

function keysLine(keys: readonly (readonly [string, string])[], display: Display): string {
  const cells = keys.flatMap(([key, label]): readonly Cell[] => [
    { text: ` ${key}`, style: "bold" },
    { text: ` ${label} ` },
  ]);
  return lineOf(cells, display);
}
