/** Replays whole stories of a group through the alerts. The files in rules/ test one alert at a time. */
import { describe, expect, it } from "vitest";
import { alertsOf, missingPromtool, readRules, rulesNeededBy, seriesIn } from "./support/monitoring.ts";
import { checkAlerts, type Pod, seriesOf, type State } from "./support/scrapes.ts";

const skipReason = missingPromtool();
const CRITICAL = /critical/u;
/** Each story begins with a healthy period, and leaves the slowest critical alert time to fire. */
const [CHANGE_S, END_S] = [600, 1_680];

/** Pods of which the first is the leader. */
function group(name: string, size: number, fromS: number, untilS: number, at: Pod["at"] = () => ({})): Pod[] {
  return Array.from({ length: size }, (_, ordinal) => ({
    name: `${name}-${ordinal}`,
    fromS,
    untilS,
    at: (second) => ({ leads: ordinal === 0, voters: size, ...at(second) }),
  }));
}

/** A group that stops, and is scraped in its last second, when real sidecars report this shortened group lease. */
function stopping(size: number, drainS: number, more: State = {}): Pod[] {
  const lastS = CHANGE_S + drainS;
  return group("old", size, 0, lastS + 30, (second) => ({
    ...more,
    drains: second >= CHANGE_S,
    ...(second === lastS && { groupLeaseS: 4, silentS: 1, connected: 1 }),
  }));
}

/** Pods that are scraped once before they have a group. */
function starting(name: string, size: number, fromS: number): Pod[] {
  const other = { tenure_ready: 0, tenure_group_lease_remaining_seconds: null, tenure_group_lease_renewed_seconds: 0 };
  const joining = { leads: false, wants: false, voters: 0, other };
  return group(name, size, fromS, Infinity, (second) => (second === fromS ? joining : {}));
}

describe("the critical alerts", () => {
  it("find every metric that they use in these stories", () => {
    const rules = readRules();
    const critical = alertsOf(rules).filter(({ labels }) => CRITICAL.test(labels["severity"] ?? ""));
    const needed = rulesNeededBy(critical.map(({ alert }) => alert).join(" "), rules);
    const scraped = seriesIn(Object.keys(seriesOf({}, { fromS: 0 }, 0)).join(" "));
    const used = needed.flatMap(({ expr }) => seriesIn(expr)).filter((name) => !name.includes(":"));
    expect(used.filter((name) => !scraped.includes(name))).toEqual([]);
  });

  // A removal looks like a scale to zero, because Prometheus scrapes no witness.
  it.for<readonly [string, readonly Pod[]]>([
    ["a restart of the only sidecar", [...stopping(1, 0), ...starting("old", 1, CHANGE_S + 30)]],
    ["a new pod that starts while the only one stops", [...stopping(1, 0), ...starting("new", 1, CHANGE_S)]],
    ["a scale to zero or a removal of one pod", stopping(1, 0)],
    ["a scale to zero or a removal of three pods", stopping(3, 0)],
    ["a removal and a reinstallation", [...stopping(3, 0), ...starting("new", 3, CHANGE_S + 180)]],
    ["a program that takes four minutes to stop", stopping(3, 240, { hasProgram: true })],
  ])("stay silent during %s", ([, pods], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { status, output } = checkAlerts(pods, END_S, [], CRITICAL);
    expect(status, output).toBe(0);
  });

  it.for<readonly [string, State, readonly string[]]>([
    ["a group lease that is running out", { groupLeaseS: 4 }, ["TenureGroupLeaseEnding"]],
    ["stopping pods that wait for a lost quorum", { leads: false, drains: true }, ["TenureNoHolder"]],
  ])("still report %s", ([, state, expected], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const pods = group("app", 3, 0, Infinity, (second) => (second < CHANGE_S ? {} : state));
    const { status, output } = checkAlerts(pods, CHANGE_S + 180, expected, CRITICAL);
    expect(status, output).toBe(0);
  });
});

describe("TenureLeaderIdle", () => {
  const released = (at: Pod["at"]): Pod[] => [
    ...group("old", 3, 0, CHANGE_S),
    ...group("new", 3, CHANGE_S, Infinity, at),
  ];
  const polling = (silentS: (second: number) => number): Pod[] =>
    group("app", 3, 0, Infinity, (second) => ({ silentS: silentS(second) }));
  const jobs = Array.from({ length: END_S / 60 }, (_, run) => ({
    name: `job-${run}`,
    fromS: run * 60,
    untilS: run * 60 + 30,
    at: () => ({ wants: false }),
  }));
  const neverPolls = (second: number): State => ({ silentS: second - CHANGE_S, wants: false });

  it.for<readonly [string, readonly Pod[]]>([
    ["a release never polls", released(neverPolls)],
    ["a release never polls, while the pods of Jobs come and go", [...released(neverPolls), ...jobs]],
    ["every application stops polling", polling((second) => Math.max(0, second - CHANGE_S))],
  ])("fires within three minutes if %s", ([, pods], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { status, output } = checkAlerts(pods, CHANGE_S + 180, ["TenureLeaderIdle"], CRITICAL);
    expect(status, output).toBe(0);
  });

  it.for<readonly [string, readonly Pod[]]>([
    ["only uses jobs or locks", [...polling((second) => second), ...jobs]],
    ["polls every five minutes, first just as the rules begin", polling((second) => (second + 270) % 300)],
    [
      "never polls, while its sidecars restart at first",
      polling((second) => (second < 240 ? (second + 30) % 60 : second - 210)),
    ],
    ["polls only in its first minute", polling((second) => Math.max(0, second - 60))],
    ["polls every five minutes", polling((second) => second % 300)],
    [
      "polls for a small part of the time",
      polling((second) => (second < CHANGE_S ? second : Math.max(0, second - 900))),
    ],
    // A new application without a client ID wants leadership only once it has polled for a whole timeout.
    ["has an application timeout of an hour", released(() => ({ wants: false }))],
  ])("stays silent for a group that %s", ([, pods], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { status, output } = checkAlerts(pods, END_S, [], CRITICAL);
    expect(status, output).toBe(0);
  });
});

describe("pods that wait outside the group", () => {
  const WAITING = {
    tenure_waiting_outside: 1,
    'tenure_raft_role{role="none"}': 1,
    tenure_group_lease_remaining_seconds: null,
    tenure_group_lease_renewed_seconds: 0,
    tenure_group_lease_failing_seconds: 0,
    tenure_lease_duration_seconds: 2,
  };
  const STALLED = { tenure_event_loop_delay_max_seconds: 1 };

  it.for<readonly [string, State, State["other"], readonly string[]]>([
    ["fire no alert, even if they stall", {}, STALLED, []],
    ["fire an alert if only they poll", { silentS: 600 }, {}, ["TenureLeaderIdle"]],
    ["fire an alert if they cannot take a free place", {}, { tenure_waiting_outside: 0 }, ["TenureMemberMissing"]],
    [
      "do not hide that the members have lost the API server",
      { other: { tenure_group_lease_failing_seconds: 30 } },
      {},
      ["TenureApiServerUnavailable"],
    ],
  ])("%s", ([, member, other, expected], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const waiting = { leads: false, voters: 0, other: { ...WAITING, ...other } };
    const pods = [...group("member", 3, 0, Infinity, () => member), ...group("web", 2, 0, Infinity, () => waiting)];
    const { status, output } = checkAlerts(pods, 960, expected);
    expect(status, output).toBe(0);
  });
});
