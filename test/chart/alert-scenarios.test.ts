/** Replays whole histories of a group through every alert. The files in rules/ test one alert at a time. */
import { describe, expect, it } from "vitest";
import { HEALTHY_JOBS, type Run, stuckJobsAfter } from "../support/job-histories.ts";
import { missingPromtool, readRules, seriesIn } from "./support/monitoring.ts";
import { checkAlerts, group, type Pod, seriesOf, type State } from "./support/scrapes.ts";

const skipReason = missingPromtool();
/** Most histories begin with a steady period, and leave the slowest critical alert time to fire. */
const [CHANGE_S, END_S] = [600, 1_680];
const HOUR_S = 3_600;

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

const released = (at: Pod["at"]): Pod[] => [
  ...group("old", 3, 0, CHANGE_S),
  ...group("new", 3, CHANGE_S, Infinity, at),
];

const polling = (silentS: (second: number) => number, size = 3, more: State = {}): Pod[] =>
  group("app", size, 0, Infinity, (second) => ({ ...more, silentS: silentS(second) }));

const JOB_PODS = Array.from({ length: END_S / 60 }, (_, run) => ({
  name: `job-${run}`,
  fromS: run * 60,
  untilS: run * 60 + 30,
  at: () => ({ wants: false }),
}));

/** Each Job's pod leads, as with `tenure/locks-only=false`. It is scraped for `waitS` before that. */
const leadingRuns = (waitS: number): Pod[] =>
  Array.from({ length: END_S / 60 }, (_, run) => ({
    name: `report-x7k2p-${run}`,
    fromS: run * 60,
    untilS: run * 60 + 30 + waitS,
    at: (second) => {
      const leads = second >= run * 60 + waitS;
      return { leads, voters: 1, other: { tenure_in_job: 1, tenure_tenures_total: Number(leads) } };
    },
  }));

/** Polls from 09:00 to 17:00. The rules are loaded at `firstHour`. */
const officeHours = (firstHour: number): Pod[] =>
  polling((second) => Math.max(0, ((second + (firstHour + 15) * HOUR_S) % (24 * HOUR_S)) - 8 * HOUR_S));

/** Polls for 15 minutes, and then works for 10. */
const duringLongJobs = (second: number): number => Math.max(0, (second % 1_500) - 900);

/** Replaces ten of 50 pods every two minutes. Each old pod remains a member for a grace period of 31 minutes. */
function slowRollout(): Pod[] {
  const lives = Array.from({ length: 50 }, (_, n) => CHANGE_S + 120 * Math.floor(n / 10)).flatMap((replacedS, n) => [
    { name: `old-${n}`, fromS: 0, untilS: replacedS + 1_860 },
    { name: `new-${n}`, fromS: replacedS, untilS: Infinity },
  ]);
  const stateOf = (name: string, second: number): State => ({
    leads: name === (second < CHANGE_S ? "old-0" : "new-0"),
    voters: 5,
    learners: lives.filter(({ fromS, untilS }) => fromS <= second && second < untilS).length - 5,
  });
  return lives.map((life) => ({ ...life, at: (second) => stateOf(life.name, second) }));
}

/** The job's last run begins with the history, and outlasts it. */
const running = (runs: readonly Run[]): Pod[] =>
  group("app", 1, 0, Infinity, (second) => ({ other: { tenure_jobs_stuck: stuckJobsAfter(runs, second / 60) } }));

interface History {
  readonly pods: readonly Pod[];
  readonly endS?: number;
  /** Long histories have fewer scrapes, because promtool evaluates every rule after each. */
  readonly intervalS?: number;
  /** The warnings that the metrics cannot avoid, because a fault looks the same. */
  readonly warnings?: readonly string[];
}

const EXCLUDED: State = {
  leads: false,
  wants: false,
  other: { tenure_eligible: 0, tenure_excluded_by_label: 1, tenure_eligible_voters_connected: 0 },
};

const IDLE = ["TenureLeaderIdle"];
const GONE = ["TenureMetricsMissing"];

/** Every history starts without recorded series, as after an installation or an upgrade of the rules. */
const HEALTHY: Readonly<Record<string, History>> = {
  "a restart of the only sidecar": { pods: [...stopping(1, 0), ...starting("old", 1, CHANGE_S + 30)] },
  "a new pod that starts while the only one stops": { pods: [...stopping(1, 0), ...starting("new", 1, CHANGE_S)] },
  // A removal looks like a scale to zero, because Prometheus scrapes no witness.
  "a scale to zero or a removal of one pod": { pods: stopping(1, 0), warnings: GONE },
  "a removal and a reinstallation": { pods: [...stopping(3, 0), ...starting("new", 3, CHANGE_S + 180)] },
  "a night at zero replicas": {
    pods: [...stopping(3, 0), ...starting("new", 3, HOUR_S)],
    endS: HOUR_S + 900,
    warnings: GONE,
  },
  "a program that takes four minutes to stop": { pods: stopping(3, 240, { hasProgram: true }) },
  "a slow rollout of 50 pods": { pods: slowRollout(), endS: 4_200, intervalS: 120 },
  "office hours": { pods: officeHours(0), endS: 24 * HOUR_S, intervalS: 240 },
  "office hours on the first day after an upgrade of the rules": {
    pods: officeHours(10),
    endS: 24 * HOUR_S,
    intervalS: 240,
    warnings: IDLE,
  },
  // Without a client ID, an application wants leadership only once it has polled for a whole application timeout.
  "long jobs of one replica without an application timeout": {
    pods: polling(duringLongJobs, 1, { wants: false }),
    warnings: IDLE,
  },
  "long jobs within the application timeout": { pods: polling(duringLongJobs, 3, { wants: true }) },
  "a release with an application timeout of an hour": { pods: released(() => ({ wants: false })) },
  "an excluded canary": { pods: [...polling(() => 0), ...group("canary", 1, CHANGE_S, Infinity, () => EXCLUDED)] },
  "a preview whose pods are all excluded": { pods: polling(() => 0, 3, EXCLUDED), warnings: ["TenureAllPodsExcluded"] },
  "a group that only uses jobs or locks": { pods: [...polling((second) => second), ...JOB_PODS] },
  "a Job in every minute, whose pod leads at once": { pods: leadingRuns(0) },
  "a Job in every minute, whose pod is scraped before it leads": { pods: leadingRuns(30) },
  "restarting sidecars of a group that never polls": {
    pods: polling((second) => (second < 240 ? (second + 30) % 60 : second - 210)),
  },
  "a poll every five minutes": { pods: polling((second) => second % 300) },
  "a poll every five minutes, first just as the rules begin": { pods: polling((second) => (second + 270) % 300) },
  "polling in the first minute only": { pods: polling((second) => Math.max(0, second - 60)) },
  ...Object.fromEntries(
    Object.entries(HEALTHY_JOBS).map(([name, runs]) => [name, { pods: running(runs), intervalS: 120 }]),
  ),
};

describe("a healthy group", () => {
  it("has every metric that a rule uses", () => {
    const scraped = seriesIn(Object.keys(seriesOf({}, { fromS: 0 }, 0)).join(" "));
    const used = readRules().flatMap(({ expr }) => seriesIn(expr));
    const missing = used.filter((name) => !name.includes(":") && !scraped.includes(name));
    expect(missing, "add a healthy value to seriesOf").toEqual([]);
  });

  it.for(Object.entries(HEALTHY))("raises no critical alert: %s", ([, history], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { pods, endS = END_S, intervalS, warnings = [] } = history;
    const expected = warnings.map((name) => `${name} warning`);
    const { status, output } = checkAlerts(pods, endS, expected, intervalS);
    expect(status, output).toBe(0);
  });
});

describe("a broken group", () => {
  const changing = (state: State): Pod[] => group("app", 3, 0, Infinity, (second) => (second < CHANGE_S ? {} : state));
  const neverPolls = released((second) => ({ silentS: second - CHANGE_S, wants: false }));

  it.for<readonly [string, string, readonly Pod[]]>([
    ["TenureGroupLeaseEnding critical", "its group lease is running out", changing({ groupLeaseS: 4 })],
    ["TenureNoHolder critical", "stopping pods wait for a lost quorum", changing({ leads: false, drains: true })],
    ["TenureNoHolder critical", "a release excludes every pod", released(() => EXCLUDED)],
    ["TenureJobStuck warning", "a run has outlasted its interval by five minutes", running([0, 5, 10])],
    ["TenureLeaderIdle warning", "a release never polls", neverPolls],
    ["TenureLeaderIdle warning", "a release never polls, while Jobs come and go", [...neverPolls, ...JOB_PODS]],
    ["TenureLeaderIdle warning", "every application stops polling", polling((s) => Math.max(0, s - CHANGE_S))],
  ])("raises %s within three minutes if %s", ([expected, , pods], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const { status, output } = checkAlerts(pods, CHANGE_S + 180, [expected]);
    expect(status, output).toBe(0);
  });
});

describe("the last samples of a dead leader, if they get no staleness marker", () => {
  const witnesses = (connected: number): Record<string, number> => ({
    tenure_witnesses: 1,
    tenure_witness_voters_connected: connected,
  });

  it.for<readonly [alert: string, forS: number, last: State, survivors: State]>([
    ["TenureNoHolder critical", 60, {}, { leads: false, leaderlessFromS: CHANGE_S }],
    ["TenureNoHolder critical", 60, { drains: true }, { leads: false }],
    ["TenureGroupLeaseEnding critical", 0, {}, { groupLeaseS: 4 }],
    ["TenureQuorumAtRisk critical", 300, {}, { connected: 2 }],
    ["TenureProgramDown critical", 120, { hasProgram: true }, { other: { 'tenure_program_state{state="ready"}': 0 } }],
    ["TenureApiServerUnavailable warning", 0, {}, { other: { tenure_group_lease_failing_seconds: 30 } }],
    ["TenureLeaderIdle warning", 120, {}, { silentS: 600 }],
    ["TenureMemberMissing warning", 600, {}, { other: { 'tenure_peer_connected{peer="other"}': 0 } }],
    ["TenureNoRecoveryTickets warning", 600, {}, { other: { tenure_recovery_tickets: 0 } }],
    ["TenureWitnessMissing warning", 600, { other: witnesses(1) }, { other: witnesses(0) }],
  ])("delay %s by at most 90 s (%#)", ([expected, forS, last, survivors], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const at = (second: number): State => ({ leads: true, ...(second === CHANGE_S - 30 && last) });
    const dead = { name: "dead", fromS: 0, untilS: CHANGE_S, lingers: true, at };
    // Pods that start later have a higher token.
    const others = group("app", 2, 30, Infinity, (second) => ({
      voters: 3,
      ...(second < CHANGE_S ? { leads: false } : survivors),
    }));
    const { status, output } = checkAlerts([dead, ...others], CHANGE_S + 60 + forS, [expected]);
    expect(status, output).toBe(0);
  });
});

describe("a leader whose samples alone stop arriving for four minutes", () => {
  it.for<readonly [what: string, others: State, expected: readonly string[]]>([
    ["raises nothing while the other pods know of a leader", {}, []],
    ["raises TenureNoHolder if they know of none", { leaderlessFromS: CHANGE_S }, ["TenureNoHolder critical"]],
    ["is not vouched for by pods outside", { other: { tenure_waiting_outside: 1 } }, ["TenureNoHolder critical"]],
  ])("%s", ([, state, expected], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const leader = { name: "late", fromS: 0, untilS: CHANGE_S, lingers: true, at: () => ({ leads: true }) };
    const others = group("app", 2, 0, Infinity, () => ({ leads: false, voters: 3, ...state }));
    const { status, output } = checkAlerts([leader, ...others], CHANGE_S + 240, expected);
    expect(status, output).toBe(0);
  });
});

describe("pods that wait outside the group", () => {
  const WAITING = {
    tenure_waiting_outside: 1,
    'tenure_raft_role{role="none"}': 1,
    tenure_group_lease_remaining_seconds: null,
    tenure_group_lease_renewed_seconds: 0,
  };
  const STALLED = { tenure_event_loop_delay_max_seconds: 1 };

  it.for<readonly [string, State, State["other"], readonly string[]]>([
    ["fire no alert, even if they stall", {}, STALLED, []],
    ["fire an alert if only they poll", { silentS: 600 }, {}, ["TenureLeaderIdle critical"]],
    [
      "fire an alert if they cannot take a free place",
      {},
      { tenure_waiting_outside: 0 },
      ["TenureMemberMissing warning"],
    ],
    [
      "do not hide that the members have lost the API server",
      { other: { tenure_group_lease_failing_seconds: 30 } },
      {},
      ["TenureApiServerUnavailable warning"],
    ],
  ])("%s", ([, member, other, expected], context) => {
    context.skip(skipReason !== null, skipReason ?? undefined);
    const waiting = { leads: false, voters: 0, other: { ...WAITING, ...other } };
    const pods = [...group("member", 3, 0, Infinity, () => member), ...group("web", 2, 0, Infinity, () => waiting)];
    const { status, output } = checkAlerts(pods, 960, expected);
    expect(status, output).toBe(0);
  });
});
